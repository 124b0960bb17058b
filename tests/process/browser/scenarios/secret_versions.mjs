// Listing, comparing and restoring a secret's versions.
import assert from "node:assert/strict";
import { assertNoDenials, COMPANY, operationOf, secretArn, settle, slowTest, task, test, view } from "../harness.mjs";
import { actions, button, changesIn, field, finish, link, openFromFirstPage, routeOf, secretWith } from "../support/secret_page.mjs";

const OLD = '{"host":"db","password":"hunter2","id":12345678901234567890,"old":"x"}';
const NEW = '{"host": "db", "password": "swordfish", "id": 12345678901234567891, "new": "y"}';
const route = routeOf(COMPANY.busy, "versions");

const rightsFor =
  (...names) =>
  ({ name }) => [{ Action: "secretsmanager:ListSecrets" }, { Action: actions(...names), Resource: secretArn(`${name}-*`) }];

view("list", { route });
view("one", { route, open: (page) => page.locator(".version-link").last().click() });
view("comparison", {
  route,
  open: (page) =>
    link(page, "Compare")
      .last()
      .click()
      .then(() => button(page, "Show password").click()),
});
view("roll back", { route, open: (page) => button(page, "Roll back").last().click() });

task("compare two versions", {
  prepare: (t) => secretWith(t, [OLD, NEW]),
  rights: rightsFor("ListSecretVersionIds", "GetSecretValue"),
  async act(page, { name }) {
    await openFromFirstPage(page, name);
    await link(page, "Versions").click();
    await link(page, "Compare").first().click();
  },
  async check(page, { versions }) {
    assert.deepEqual(await changesIn(page), ["host Unchanged", "password Changed", "id Changed", "new Added", "old Removed"]);
    assert.ok(page.url().endsWith(`/versions?from=${versions[0]}&to=${versions[1]}`));
    assert.doesNotMatch(await page.content(), /hunter2|swordfish/);
    await button(page, "Show password").click();
    await page
      .getByRole("row")
      .filter({ hasText: /hunter2.*swordfish/ })
      .waitFor();
  },
});

task("roll back", {
  prepare: (t) => secretWith(t, [OLD, NEW]),
  rights: rightsFor("DescribeSecret", "UpdateSecretVersionStage"),
  async act(page, { name }) {
    await openFromFirstPage(page, name);
    await link(page, "Versions").click();
    await button(page, "Roll back").click();
    await finish(page, "Roll back");
  },
  check: async (page, secret) => assert.deepEqual([await secret.text(), await secret.text("AWSPREVIOUS")], [OLD, NEW]),
});

test("the buttons stay in place when the writers arrive", async (t) => {
  const page = await t.signIn({ route: routeOf(COMPANY.busy) });
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await page.route(`${t.regions.origin}/`, async (request) => {
    if (operationOf(request.request()).endsWith("AuditSecretUse")) await released;
    await request.fallback();
  });
  const positions = async () => {
    const boxes = [];
    for (const width of [390, 1440]) {
      await page.setViewportSize({ width, height: 900 });
      boxes.push(await button(page, "Roll back").last().boundingBox());
    }
    return boxes;
  };
  await link(page, "Versions").click();
  const before = await positions();
  release();
  await page.getByText("deploy/release-4812").waitFor();
  await settle(page);
  assert.deepEqual(await positions(), before);
});

slowTest("a rollback names its keys, needs a confirmation and spares a newer version", async (t) => {
  t.allow(/UpdateSecretVersionStage 400 InvalidParameter/);
  const secret = await secretWith(t, [OLD, NEW]);
  const page = await t.signIn({ route: routeOf(secret.name, "versions") });
  const dialog = page.getByRole("dialog");
  await button(page, "Roll back").click();
  await dialog.getByRole("list").waitFor();
  assert.deepEqual(await dialog.getByRole("listitem").allTextContents(), ["password Changed", "id Changed", "old Added", "new Removed"]);
  await page.keyboard.press("Enter"); // the focus is on Cancel
  await dialog.waitFor({ state: "detached" });
  assert.equal(await secret.text(), NEW);

  await button(page, "Roll back").click();
  await secret.put("third");
  await button(dialog, "Roll back").click();
  await dialog.getByText("Somebody else changed the current value").waitFor();
  assert.equal(await secret.text(), "third");
});

slowTest("all versions are listed, and any two are compared and forgotten", async (t) => {
  const secret = await secretWith(
    t,
    Array.from({ length: 103 }, (_, i) => `{"n":"value ${i}"}`),
  );
  const user = await t.user({ Action: actions("ListSecretVersionIds", "GetSecretValue") });
  const page = await t.signIn({ user, route: routeOf(secret.name, "versions") });
  const listed = [];
  for (let number = 1; number <= 5; number++) {
    await page.getByText(`103 versions, page ${number} of 5`).waitFor();
    listed.push(...(await page.locator(".version-link code").evaluateAll((codes) => codes.map((code) => code.title))));
    if (number < 5) await link(page, "Older").click();
  }
  assert.deepEqual(listed.sort(), [...secret.versions].sort());
  assert.equal(await button(page, "Roll back").count(), 0);

  await page.clock.install();
  await link(page, "Compare").first().click();
  await field(page, "From").selectOption(secret.versions[7]);
  await field(page, "To").selectOption(secret.versions[50]);
  await button(page, "Show n").click();
  await page
    .getByRole("row")
    .filter({ hasText: /value 7.*value 50/ })
    .waitFor();
  await page.clock.fastForward(61_000);
  await page.getByText("Closed after a minute").waitFor();
  assert.doesNotMatch(await page.content(), /value 50/);

  await link(page, "All versions").click();
  await page.locator(`[title="${secret.versions[100]}"]`).click();
  await button(page, "Show n").click();
  await page.getByText("value 100").waitFor();
  await assertNoDenials(t.regions, user);
});
