// The page Failover, and the summary of the groups on the Overview.
import assert from "node:assert/strict";
import {
  assertNoDenials,
  COMPANY,
  EAST,
  EUROPE,
  eventually,
  go,
  MARKUP,
  operationOf,
  REGIONS,
  slowTest,
  task,
  test,
  view,
  WEST,
} from "../harness.mjs";

const LOST_REGION = /ServiceUnavailable|net::ERR_/;

const WITNESS = "eu-north-1";
const TWO_SITES = { names: [EAST, WEST], witness: WITNESS };

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const dialog = (page) => page.getByRole("dialog");
const describe = (t, group, region = EAST) => t.api.in(region).admin("DescribeFailoverGroup", { group });
const settled = (t, group, region) => eventually(async () => (await describe(t, group, region)).is_settled, "the members to be in sync");

async function createGroup(t, options = {}, group = t.unique("apps")) {
  await t.api.admin("CreateFailoverGroup", { group, prefix: `${group}/`, regions: REGIONS.join(","), ...options });
  await settled(t, group);
  return group;
}

/** Returns a list that collects the bodies of the page's requests for one operation. */
function requestsOf(page, operation) {
  const bodies = [];
  page.on("request", (request) => operationOf(request) === `redoubt.${operation}` && bodies.push(request.postDataJSON()));
  return bodies;
}

/** Lets `respond(route, body)` handle the page's requests for one operation. */
function intercept(page, operation, respond) {
  return page.route("**/", (route) =>
    operationOf(route.request()) === `redoubt.${operation}` ? respond(route, route.request().postDataJSON()) : route.fallback(),
  );
}

const KEPT = { host: "orders-2.internal.example.com", username: "orders", password: "only-in-the-east", sslmode: MARKUP };
const CURRENT = { host: "orders-1.internal.example.com", username: "orders", password: "after-the-failover", pool_size: 20 };

/** Leaves a changed secret and a deleted one as conflicts in us-east-1, whose writes a failover has lost. */
async function loseChanges(t) {
  for (const Name of ["orders/db", "orders/old-token"]) await t.api.secrets("CreateSecret", { Name, SecretString: "first" });
  await createGroup(t, {}, "orders");
  for (const region of [WEST, EUROPE]) await t.regions.control("faults", { kill: region });
  await t.api.secrets("PutSecretValue", { SecretId: "orders/db", SecretString: JSON.stringify(KEPT) });
  await t.api.secrets("DeleteSecret", { SecretId: "orders/old-token", ForceDeleteWithoutRecovery: true });
  await eventually(() =>
    t.api.secrets("DescribeSecret", { SecretId: "orders/old-token" }).then(
      () => false,
      () => true,
    ),
  );
  await t.regions.control("faults", { kill: EAST });
  for (const region of [WEST, EUROPE]) await t.regions.control("faults", { start: region });
  const west = t.api.in(WEST);
  await eventually(async () => (await west.admin("FailoverGroup", { group: "orders", region: WEST, how: "accept-data-loss" })).is_moved);
  await west.secrets("PutSecretValue", { SecretId: "orders/db", SecretString: JSON.stringify(CURRENT) });
  await t.regions.control("faults", { start: EAST });
  await settled(t, "orders");
  await eventually(async () => (await t.api.admin("ListGroupConflicts")).conflicts.length === 2, "the conflicts");
}

async function losePrimary(t) {
  await createGroup(t, { regions: [EUROPE, EAST, WEST].join(",") }, "orders");
  await t.api.secrets("CreateSecret", { Name: "orders/db", SecretString: "first" });
  await settled(t, "orders");
  await t.regions.control("faults", { kill: EUROPE });
}

async function runTest(page) {
  await button(page, "Run test").click();
  await page.getByText(/members were ready/).waitFor();
}

async function openDialog(page, name, text) {
  await button(page, name).first().click();
  await dialog(page).getByText(text).first().waitFor();
}

async function fillCreation(page, name, prefix) {
  await button(page, "Create group").click();
  await dialog(page).getByLabel("Name", { exact: true }).fill(name);
  await dialog(page).getByLabel("Prefix of the secrets").fill(prefix);
}

view("groups", { route: "failover" });
view("group", {
  route: `failover/${COMPANY.group}`,
  open: async (page) => {
    await runTest(page);
    await page.locator("summary", { hasText: WEST }).click();
  },
});
view("switchover", { route: "failover", open: (page) => openDialog(page, "Switch over", "The dry run found no obstacle") });
view("settings", {
  route: `failover/${COMPANY.group}`,
  open: async (page) => {
    await openDialog(page, "Edit settings", "Mode");
    await dialog(page).getByText("More options").click();
  },
});
view("create", {
  route: "failover",
  open: async (page) => {
    await fillCreation(page, "search", "search/");
    await button(page, "Review").click();
    await dialog(page)
      .getByText(/obstacle/)
      .waitFor();
  },
});
view("none", { route: "failover", regions: {} });
view("lost primary", { route: "failover/orders", regions: {}, prepare: losePrimary, allow: LOST_REGION, open: runTest });
view("failover", {
  route: "failover/orders",
  regions: {},
  prepare: losePrimary,
  allow: LOST_REGION,
  open: (page) => openDialog(page, "Fail over", "This failover can lose data"),
});
const createWitnessed = (t) => createGroup(t, { regions: `${EAST},${WEST}`, witness: WITNESS, acks: "majority", automatic: true }, "orders");
view("witness", { route: "failover/orders", regions: TWO_SITES, prepare: createWitnessed, open: runTest });
view("overview with a witness", { route: "overview", regions: TWO_SITES, prepare: createWitnessed });
view("conflicts", { route: "failover", regions: {}, prepare: loseChanges });
view("conflict", {
  route: "failover/orders",
  regions: {},
  prepare: loseChanges,
  open: async (page) => {
    await page.getByRole("link", { name: "Resolve orders/db" }).click();
    await dialog(page).getByRole("button", { name: "Show host" }).click();
  },
});

task("switch over", {
  regions: {},
  prepare: createGroup,
  rights: [{ Action: ["redoubt:ListFailoverGroups", "redoubt:SwitchoverGroup"] }],
  act: async (page, group) => {
    await page.getByRole("link", { name: "Failover", exact: true }).click();
    await button(page.getByRole("region", { name: `Group ${group}` }), "Switch over").click();
    await dialog(page).getByText("The dry run found no obstacle").waitFor();
    await button(page, `Switch over to ${WEST}`).click();
    await dialog(page).getByText(`${WEST} is now the primary, in epoch 2`).waitFor();
    await dialog(page).getByText("Nothing was lost.").waitFor();
  },
  check: async (page, group, t) => assert.equal((await describe(t, group)).primary, WEST),
});

test("a failover needs no primary, states the loss and asks for the name", { regions: {} }, async (t) => {
  t.allow(LOST_REGION);
  const page = await t.signIn({ route: "failover" });
  await losePrimary(t);
  const requests = requestsOf(page, "FailoverGroup");
  await go(page, `failover/orders?region=${EUROPE}`);
  await page.getByText(`${EUROPE} did not answer, so this page sends its requests to ${EAST}.`).waitFor();
  await page.getByText(`The list is incomplete, because it lacks ${EUROPE}`).waitFor();
  assert.equal(await page.getByText("No conflicts").count(), 0);

  await openDialog(page, "Switch over", `The primary ${EUROPE} does not answer`);
  assert.ok(await button(page, `Switch over to ${EAST}`).isDisabled());
  await button(page, "Cancel").click();

  await openDialog(page, "Fail over", /may be missing/);
  await dialog(page).getByLabel("Type orders to confirm").fill("order");
  await page.keyboard.press("Enter");
  assert.ok(await button(page, `Fail over to ${EAST}`).isDisabled());
  await page.keyboard.type("s\n");
  await dialog(page).getByText(`${EAST} is now the primary`).waitFor();
  assert.match(await dialog(page).innerText(), /may be missing/);
  assert.deepEqual(
    requests.map(({ how }) => how).filter((how) => how !== "wait"),
    ["dry-run", "accept-data-loss"],
  );
  await t.api.secrets("PutSecretValue", { SecretId: "orders/db", SecretString: "second" });
});

slowTest("a majority fails over while the selected region hangs", { regions: { isTestMode: false } }, async (t) => {
  t.allow(LOST_REGION);
  await createGroup(t, { regions: [EUROPE, EAST, WEST].join(","), acks: "majority" }, "orders");
  const page = await t.signIn({ route: "failover" });
  const requests = requestsOf(page, "FailoverGroup");
  await t.api.admin("InjectFault", { how: `pause ${EUROPE}` });
  await page.evaluate((hash) => (location.hash = hash), `failover/orders?region=${EUROPE}`);
  await openDialog(page, "Fail over", "no acknowledged write is lost");
  await dialog(page).getByLabel("Type orders to confirm").fill("orders");
  await button(page, `Fail over to ${EAST}`).click();
  await dialog(page).getByText(`${EAST} is now the primary`).waitFor();
  await page.getByText(`The list is incomplete, because it lacks ${EUROPE}`).waitFor();
  assert.ok(requests.every(({ how }) => how !== "accept-data-loss"));
  await t.api.admin("InjectFault", { how: `resume ${EUROPE}` });
});

slowTest("a switchover is tried only to a region that the person's policy names", async (t) => {
  const user = await t.user(
    { Action: "redoubt:ListFailoverGroups" },
    { Action: "redoubt:SwitchoverGroup", Resource: `arn:aws:redoubt:*:*:region/${EUROPE}` },
  );
  const page = await t.signIn({ user, route: "failover" });
  await openDialog(page, "Switch over", `redoubt:SwitchoverGroup for ${WEST}`);
  await dialog(page).getByRole("radio", { name: EUROPE }).check();
  await dialog(page).getByText("The dry run found no obstacle").waitFor();
  await assertNoDenials(t.regions, user);
});

slowTest("a failover accepts no loss that its dry run has not stated", { regions: {} }, async (t) => {
  t.allow(LOST_REGION);
  t.allow(/FailoverGroup 4\d\d InvalidRequest/);
  await createGroup(t, { regions: [EUROPE, EAST, WEST].join(",") }, "orders");
  const page = await t.signIn({ route: "failover/orders" });
  await openDialog(page, "Fail over", "this will be a switchover");
  await t.regions.control("faults", { kill: EUROPE });
  await dialog(page).getByLabel("Type orders to confirm").fill("orders");
  await button(page, `Fail over to ${EAST}`).click();
  await dialog(page).getByText("This failover can lose data").waitFor();
  assert.ok(await button(page, `Fail over to ${EAST}`).isDisabled());
  assert.equal((await describe(t, "orders")).primary, EUROPE);
});

slowTest("a switchover shows its progress, and an unknown outcome as unknown", { regions: {} }, async (t) => {
  t.allow(LOST_REGION);
  await createGroup(t, {}, "orders");
  const page = await t.signIn({ route: "failover/orders" });
  const unknown = { __type: "ServiceUnavailable", message: "The primary has not answered.", error: "outcome_unknown" };
  const faults = [(route) => route.fulfill({ status: 503, json: unknown }), (route) => route.abort()];
  await intercept(page, "SwitchoverGroup", (route, { how }) =>
    how === "" && faults.length > 0 ? faults.shift()(route) : route.fallback(),
  );
  await openDialog(page, "Switch over", "The dry run found no obstacle");
  for (const text of [unknown.message, "The server's answer did not arrive."]) {
    await button(page, `Switch over to ${WEST}`).click();
    await dialog(page).getByRole("alert").filter({ hasText: "The outcome is unknown" }).getByText(text).waitFor();
    await dialog(page).getByText("The dry run found no obstacle").waitFor();
  }

  // The move is real, but the page learns of its end only when the test lets the second request through.
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await intercept(page, "SwitchoverGroup", async (route, { how }) => {
    if (how !== "") return released.then(() => route.fallback());
    const json = await (await route.fetch()).json();
    return route.fulfill({ json: { ...json, primary: EAST, epoch: 1, is_moved: false, is_pending: true } });
  });
  await button(page, `Switch over to ${WEST}`).click();
  await dialog(page).getByRole("listitem").filter({ hasText: WEST }).getByText("Active").waitFor();
  await dialog(page).getByText(`Waiting for ${WEST} to catch up`).waitFor();
  release();
  await dialog(page).getByText(`${WEST} is now the primary, in epoch 2`).waitFor();
  await dialog(page).getByText("Nothing was lost.").waitFor();
  await page.keyboard.press("Enter");
  await dialog(page).waitFor({ state: "detached" });
});

slowTest("a group is created, changed and deleted", { regions: {} }, async (t) => {
  for (const region of [EAST, WEST]) await t.api.in(region).secrets("CreateSecret", { Name: "clash/db", SecretString: region });
  await t.api.secrets("CreateSecret", { Name: "shop/db", SecretString: "first" });
  const page = await t.signIn({ route: "failover" });
  await fillCreation(page, "shop", "clash/*");
  assert.ok(await button(page, "Review").isDisabled());
  await dialog(page).getByLabel("Prefix of the secrets").fill("clash/");
  await button(page, "Review").click();
  await dialog(page)
    .getByRole("alert")
    .filter({ hasText: "because of 1 obstacle" })
    .getByText(/clash\/db/)
    .waitFor();
  await dialog(page).getByLabel("Prefix of the secrets").fill("shop/");
  await dialog(page).getByRole("checkbox", { name: EUROPE }).uncheck();
  assert.ok(
    await dialog(page)
      .getByRole("radio", { name: /automatic/ })
      .isDisabled(),
  );
  await button(page, "Review").click();
  await dialog(page).getByText("It found 1 secret to copy.").waitFor();
  assert.deepEqual((await t.api.admin("ListFailoverGroups")).groups, []);
  await button(dialog(page), "Create group").click();
  await page.getByRole("heading", { name: "shop", level: 1 }).waitFor();
  await page.getByText("Healthy").waitFor();

  await openDialog(page, "Add member", "Region");
  await button(page, "Review").click();
  await button(dialog(page), "Add member").click();
  await page.getByRole("row", { name: new RegExp(`${EUROPE} In sync`) }).waitFor();

  const save = async (change) => {
    await openDialog(page, "Edit settings", "Mode");
    await dialog(page).getByText("More options").click();
    await change(dialog(page));
    await button(page, "Save").click();
    await dialog(page).waitFor({ state: "detached" });
    return describe(t, "shop");
  };
  const mapping = `${EAST}=alias/a,${WEST}=alias/b`;
  let group = await save(async (form) => {
    await form.getByRole("radio", { name: /^Majority, automatic/ }).check();
    await form.getByLabel("KMS key mappings").fill(mapping);
    await t.api.admin("UpdateFailoverGroup", { group: "shop", preferred: WEST }); // the form must not undo this
  });
  assert.deepEqual([group.acks, group.automatic, group.preferred, group.keys], ["majority", true, [WEST], mapping]);
  await page.getByText(mapping).waitFor();
  group = await save(async (form) => {
    await form.getByRole("radio", { name: /^Asynchronous/ }).check();
    await form.getByText("A failover can then lose the latest writes").waitFor();
    await form.getByLabel("KMS key mappings").fill("");
  });
  assert.deepEqual([group.acks, group.automatic, group.keys], ["1", false, ""]);

  await openDialog(page, `Remove ${EUROPE}`, "nothing updates them");
  await button(page, "Remove member").click();
  await page.getByRole("row", { name: new RegExp(EUROPE) }).waitFor({ state: "detached" });
  await button(page, "More actions").click();
  await button(page, "Delete group").click();
  assert.ok(await button(dialog(page), "Delete group").isDisabled());
  await dialog(page).getByLabel("Type shop to confirm").fill("shop");
  t.allow(/DescribeFailoverGroup 4\d\d/);
  await button(dialog(page), "Delete group").click();
  await page.getByText("No failover groups yet").waitFor();
  assert.equal((await t.api.secrets("GetSecretValue", { SecretId: "shop/db" })).SecretString, "first");
  await go(page, `failover/${encodeURIComponent("gone")}`);
  await page.getByText("There is no such failover group").waitFor();
});

slowTest("a witness is chosen, removed and added again, and is no candidate for the primary", { regions: TWO_SITES }, async (t) => {
  const page = await t.signIn({ route: "failover" });
  await fillCreation(page, "shop", "shop/");
  await dialog(page).getByLabel("Witness").selectOption(WITNESS);
  assert.ok(await dialog(page).getByRole("radio", { name: /automatic/ }).isChecked());
  await dialog(page).getByRole("radio", { name: /^Majority, manual/ }).check();
  await button(page, "Review").click();
  await button(dialog(page), "Create group").click();
  const row = page.getByRole("row", { name: new RegExp(`${WITNESS} Witness In sync`) });
  await row.waitFor();
  assert.equal(await button(page, `Remove ${WEST}`).count(), 0);

  await openDialog(page, "Switch over", "The dry run found no obstacle");
  assert.equal(await dialog(page).getByText(WITNESS).count(), 0);
  await button(dialog(page), "Cancel").click();

  await openDialog(page, `Remove ${WITNESS}`, "deletes its sealed copy");
  await button(dialog(page), "Remove member").click();
  await row.waitFor({ state: "detached" });
  await settled(t, "shop");
  await openDialog(page, "Add member", "A witness votes");
  await button(page, "Review").click();
  await button(dialog(page), "Add member").click();
  await row.waitFor();
  assert.deepEqual((await describe(t, "shop")).witnesses, [WITNESS]);
});

slowTest("the test of a group names the check that fails", { regions: {} }, async (t) => {
  const { KeyId } = (await t.api.kms("CreateKey")).KeyMetadata;
  await createGroup(t, {}, "orders");
  await t.api.secrets("CreateSecret", { Name: "orders/db", SecretString: "first", KmsKeyId: KeyId });
  const page = await t.signIn({ route: "failover/orders" });
  await page.getByText(`${WEST} cannot store 1 of the secrets`).waitFor();
  await page.getByText("Degraded").waitFor();
  await runTest(page);
  await page.getByText("1 of 3 members were ready").waitFor();
  const west = page.locator("details", { has: page.locator("summary", { hasText: WEST }) });
  await west.getByText("Not ready").waitFor();
  await west.getByRole("listitem").filter({ hasText: "replication: Failed" }).first().waitFor();
});

slowTest("a conflict is compared with masked values, restored and discarded", { regions: {} }, async (t) => {
  await loseChanges(t);
  const viewer = await t.user({ Action: ["redoubt:List*", "redoubt:DescribeFailoverGroup", "secretsmanager:GetSecretValue"] });
  const restricted = await t.signIn({ user: viewer, route: "failover/orders" });
  await restricted.getByRole("link", { name: "Resolve orders/db" }).click();
  await dialog(restricted).getByText("redoubt:RevealGroupConflict").waitFor();
  assert.equal(
    await restricted.getByRole("button", { name: /^(Restore|Discard|Fail over|Switch over|Run test|Edit settings)$/ }).count(),
    0,
  );
  await restricted.close();
  await assertNoDenials(t.regions, viewer);

  const page = await t.signIn({ route: "failover" });
  await page.clock.install();
  await page.getByRole("link", { name: "Resolve orders/db" }).click();
  await dialog(page).getByText("1 added, 2 changed, 1 removed, 1 unchanged").waitFor();
  await dialog(page).getByRole("button", { name: "Show sslmode" }).click();
  await dialog(page).getByText(MARKUP).waitFor();
  assert.doesNotMatch(await page.content(), /only-in-the-east|after-the-failover/);
  await dialog(page).getByRole("button", { name: "Show password" }).click();
  await dialog(page)
    .getByRole("row", { name: /after-the-failover.*only-in-the-east/ })
    .waitFor();
  await page.clock.fastForward(61_000);
  await dialog(page).getByText("Closed after a minute").waitFor();
  assert.ok(await button(page, "Discard").isDisabled());

  await button(page, "Restore").click();
  await button(page, "Restore value").click();
  await page.getByText("No value missing").waitFor();
  assert.deepEqual(JSON.parse((await t.api.in(WEST).secrets("GetSecretValue", { SecretId: "orders/db" })).SecretString), KEPT);
  for (const name of ["orders/db", "orders/old-token"]) {
    await page.getByRole("link", { name: `Resolve ${name}` }).click();
    await button(page, "Discard").click();
    assert.ok(await button(page, "Discard conflict").isDisabled());
    await dialog(page).getByLabel(`Type ${name} to confirm`).fill(name);
    await button(page, "Discard conflict").click();
    await dialog(page).waitFor({ state: "detached" });
  }
  await page.getByText("No conflicts").waitFor();
  assert.deepEqual((await t.api.admin("ListGroupConflicts")).conflicts, []);
});

slowTest("the summary follows a switchover and a cut, and shows a report as text", { regions: {} }, async (t) => {
  await createGroup(t, {}, "orders");
  const page = await t.signIn();
  const row = page.getByRole("region", { name: "Failover groups" }).getByRole("row").nth(1);
  const shows = (...parts) => row.filter({ hasText: new RegExp(parts.join(".*")) }).waitFor();
  await shows("orders", `${EAST} Takes writes`, "In sync", "In sync", "Asynchronous");
  await t.api.admin("UpdateFailoverGroup", { group: "orders", acks: "majority", automatic: true });
  await t.api.admin("SwitchoverGroup", { group: "orders", region: EUROPE });
  await shows(`${EUROPE} Takes writes`, `from ${EAST} after a switchover`, "In sync", "In sync", "automatic failover", "Survives a loss$");
  await t.regions.control("faults", { partition: [EUROPE, WEST] });
  await shows(`${WEST} Unreachable`, "No member to spare", "No failover possible now");

  // The server refuses markup in a group's name, so the test puts it into the response.
  await intercept(page, "ReadStatus", async (route) => {
    const json = await (await route.fetch()).json();
    for (const group of json.regions.flatMap((region) => region.failover_groups ?? [])) {
      group.name = MARKUP;
      for (const member of group.members ?? []) member.refusal = MARKUP;
    }
    await route.fulfill({ json });
  });
  await row.getByRole("cell", { name: MARKUP, exact: true }).waitFor();
  assert.equal(await row.getByRole("listitem").first().getAttribute("title"), MARKUP);
  assert.equal(await row.locator("img, script").count(), 0);
});
