// Everything that a file in scenarios/ imports. README.md in this folder shows how to write one.
import assert from "node:assert/strict";
import { assertNoDenials } from "./support/checks.mjs";
import { countClicks } from "./support/clicks.mjs";

export { operationOf, settle } from "./support/browser.mjs";
export { assertAccessible, assertFits, assertKeyboardReaches, assertNoDenials } from "./support/checks.mjs";
export { countClicks } from "./support/clicks.mjs";
export { policy } from "./support/client.mjs";
export { COMPANY } from "./support/company.mjs";
export { enterKey, go, picture } from "./support/context.mjs";
export * from "./support/names.mjs";
export { eventually } from "./support/wait.mjs";

const CLICKS_MAX = 5;

/** A text that changes the page's title if it is ever treated as HTML. */
export const MARKUP = `"><img src=x onerror="document.title='owned'"><script>document.title='owned'</script>`;

/** The runner takes the tests and views from these lists after it has imported a scenario file. */
export const declared = { tests: [], views: [] };

/** Declares a test: test(name, run) or test(name, { regions }, run). `regions` has the options of startRegions, for regions of its own. */
export function test(name, ...rest) {
  const run = rest.pop();
  declared.tests.push({ name, run, regions: rest[0]?.regions });
}

/** Declares a slow test (tests/pytest.ini). test_console.py recognizes it by the function's name. */
export const slowTest = test;

/** Declares an everyday task, which runs as the root and as a user with only the statements of `rights`.
 * `prepare(t)` returns the data that the other functions get. `act(page, data, t)` starts on the first page after sign-in, and may take
 * five clicks. `check(page, data, t)` looks at the result. The user must not cause a denial. */
export function task(name, { regions, prepare = () => undefined, rights, act, check }) {
  test(name, { regions }, async (t) => {
    for (const isRoot of [true, false]) {
      const data = await prepare(t);
      const user = isRoot ? undefined : await t.user(...(typeof rights === "function" ? rights(data) : rights));
      const page = await t.signIn({ user });
      const clicks = await countClicks(page, () => act(page, data, t));
      assert.ok(clicks.length <= CLICKS_MAX, `${user?.name ?? "The root"} needed ${clicks.length} clicks:\n${clicks.join("\n")}`);
      await check?.(page, data, t);
      await page.close();
      if (!isRoot) await assertNoDenials(t.regions, user);
    }
  });
}

/** Declares a slow task. */
export const slowTask = task;

/** Declares a view or dialog for the pictures and for the checks of all views. The members of `options`:
 *  - route: the part of the address after "#";
 *  - open(page, t): opens a dialog or fills in a form. It runs for each size and theme, so it must be repeatable;
 *  - as: the name of one of the company's users, or null for a page that is not signed in. The default is the root;
 *  - regions, prepare(t): regions of its own, and what is done once before the view is shown;
 *  - allow: a pattern for t.allow(). */
export function view(name, options) {
  declared.views.push({ name, ...options });
}
