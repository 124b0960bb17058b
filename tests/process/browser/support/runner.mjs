// Loads the scenario files, and runs their tests and views.
import { readdirSync } from "node:fs";
import { declared } from "../harness.mjs";
import { closeBrowser, settle } from "./browser.mjs";
import { assertAccessible, assertFits, assertKeyboardReaches } from "./checks.mjs";
import { go, picture, TestContext } from "./context.mjs";
import { startRegions } from "./regions.mjs";

const SCENARIOS = new URL("../scenarios/", import.meta.url);

export const LOOKS = [
  [1440, "light"],
  [390, "dark"],
  [1440, "dark"],
  [390, "light"],
].map(([width, theme]) => ({ width, theme }));

/** Returns all tests and views. Each has the `id` FILE/NAME. */
export async function loadScenarios() {
  const all = { tests: [], views: [] };
  for (const file of readdirSync(SCENARIOS)
    .filter((name) => name.endsWith(".mjs"))
    .sort()) {
    await import(new URL(file, SCENARIOS));
    const part = file.replace(/\.mjs$/, "");
    for (const kind of ["tests", "views"]) {
      all[kind].push(...declared[kind].splice(0).map((entry) => ({ ...entry, part, id: `${part}/${entry.name}` })));
    }
  }
  return all;
}

async function show(page, t, view, { width, theme }) {
  await page.setViewportSize({ width, height: width < 600 ? 844 : 900 });
  await page.emulateMedia({ colorScheme: theme });
  if (view.as === null) {
    await page.goto("about:blank");
    await page.goto(`${t.regions.origin}/console/${view.route ? `#${view.route}` : ""}`);
    await settle(page);
  } else if (view.route !== undefined) {
    // Another route in between discards the dialogs and forms of the previous view.
    await page.evaluate(
      () =>
        new Promise((resolve) => {
          location.hash = "no-such-page";
          window.requestAnimationFrame(() => setTimeout(resolve));
        }),
    );
    const question = page.getByRole("dialog", { name: "Discard your changes?" });
    if (await question.isVisible()) await question.getByRole("button", { name: "Discard" }).click();
    await go(page, view.route);
  }
  if (view.open !== undefined) {
    await view.open(page, t);
    await settle(page);
  }
}

export class Runner {
  #shared;
  #ownsShared = false;

  /** `shared` are running regions with the company's data. Without them, the runner starts such regions when a test needs them. */
  constructor(shared) {
    this.#shared = shared;
  }

  /** Runs a test, and throws if it fails. */
  async runTest({ id, regions: options, run }) {
    if (options === undefined && this.#shared === undefined) {
      this.#shared = await startRegions({ company: true });
      this.#ownsShared = true;
    }
    const regions = options === undefined ? this.#shared : await startRegions(options);
    const t = new TestContext(regions);
    const errors = [];
    const attempt = (step) => step().catch((error) => errors.push(error));
    await attempt(async () => run(t));
    await attempt(() => t.finish(errors.length > 0 ? `failed-${id}` : undefined));
    if (options !== undefined) await attempt(regions.stop);
    if (errors.length > 0) throw new Error(errors.map((error) => error.stack).join("\n\n"));
  }

  /** Shows each view in each of `looksOf(view)`, and calls `visit(page, view, look)`. Throws at the end if any of that has failed. */
  async visitViews(views, looksOf, visit) {
    const errors = [];
    // Views share a page unless they need other regions or another user. A failure discards the page.
    const groups = new Map();
    for (const view of views) {
      const key = view.regions === undefined ? view.as : view;
      groups.set(key, [...(groups.get(key) ?? []), view]);
    }
    for (const group of groups.values()) {
      const run = async (t) => {
        const open = ({ as }) => (as === null ? t.newPage() : t.signIn({ user: as === undefined ? undefined : t.people[as] }));
        let page;
        for (const view of group) {
          if (view.allow !== undefined) t.allow(view.allow);
          await view.prepare?.(t);
          for (const look of looksOf(view)) {
            page ??= await open(view);
            try {
              await show(page, t, view, look);
              await visit(page, view, look);
              await page.unrouteAll({ behavior: "ignoreErrors" });
              if (view.open !== undefined) await page.keyboard.press("Escape");
            } catch (error) {
              errors.push(`${view.id} at ${look.width} px, ${look.theme}: ${error.message}`);
              await picture(page, `failed-${view.id}`);
              await page.close();
              page = undefined;
              break;
            }
          }
        }
      };
      await this.runTest({ id: group[0].id, regions: group[0].regions, run }).catch((error) => errors.push(error.message));
    }
    if (errors.length > 0) throw new Error(errors.join("\n\n"));
  }

  /** Checks views with axe, for overflow and for the keyboard. With `inAllLooks`, it also leaves pictures. Otherwise each view gets one look. */
  checkViews(views, inAllLooks) {
    const looksOf = (view) => (inAllLooks ? LOOKS : [LOOKS[views.indexOf(view) % LOOKS.length]]);
    return this.visitViews(views, looksOf, async (page, view, look) => {
      if (inAllLooks) await pictureOfView(page, view, look);
      await assertFits(page);
      await assertAccessible(page);
      await assertKeyboardReaches(page, { pressesTab: look.theme === "light" });
    });
  }

  async close() {
    await closeBrowser();
    if (this.#ownsShared) await this.#shared.stop();
  }
}

export const pictureOfView = (page, view, look) => picture(page, `${view.id}-${look.width}-${look.theme}`);
