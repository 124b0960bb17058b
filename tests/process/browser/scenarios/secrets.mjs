// The list of secrets, the actions on several of them, and the search in the header.
import assert from "node:assert/strict";
import { assertNoDenials, COMPANY, EUROPE, eventually, go, MARKUP, operationOf, secretArn, settle } from "../harness.mjs";
import { slowTask, slowTest, task, test, view, WEST } from "../harness.mjs";

const BROWSE = ["redoubt:BrowseSecrets", "secretsmanager:DescribeSecret"];

const names = (page) => page.locator(".secret-name").allTextContents();
const filter = (page, name) => page.getByRole("navigation", { name: "Filters" }).getByRole("link", { name });
const button = (page, name) => page.getByRole("button", { name, exact: true });
const describe = (t, SecretId) => t.api.secrets("DescribeSecret", { SecretId });

async function click(page, locator) {
  await locator.click();
  await settle(page);
}

async function createFolder(t, leaves, more = {}) {
  const folder = `${t.unique("zz")}/`;
  await Promise.all(leaves.map((leaf) => t.api.secrets("CreateSecret", { Name: folder + leaf, SecretString: "1", ...more })));
  return folder;
}

/** Selects the page's secrets, and starts an action. */
async function act(page, action) {
  await page.getByLabel("Select this page").check();
  if (action !== undefined) await button(page, action).click();
}

view("list", { route: "secrets?folder=payments/" });
view("all", { route: "secrets" });
view("one group", { route: "secrets?folder=checkout/" });
view("failing", { route: "secrets?state=Failing" });
view("replicas", { route: `secrets?region=${EUROPE}&state=Replica` });
view("nothing found", { route: "secrets?search=nothing" });
view("no failures", { route: "secrets?folder=ci/&state=Failing" });
view("empty region", { route: "secrets", regions: {} });
view("many folders", { route: "secrets?folder=fleet/", regions: { company: true, many: 10000 } });
view("without a list", { route: "secrets", as: "reporting-job" });
view("selection", { route: "secrets?folder=identity/", open: (page) => act(page) });
view("tag dialog", { route: "secrets?folder=legacy/", open: (page) => act(page, "Tag") });
view("delete dialog", { route: "secrets?folder=ci/", open: (page) => act(page, "Delete") });
view("failed action", {
  route: "secrets?folder=notifications/prod/",
  allow: /DeleteSecret 400/,
  open: async (page) => {
    await act(page, "Delete"); // the server refuses, because these secrets have replicas
    await button(page, "Delete 3 secrets").click();
    await button(page, "Close").waitFor();
  },
});
view("header search", {
  route: "secrets?folder=legacy/",
  open: async (page) => {
    await page.getByRole("combobox", { name: "Find a secret" }).fill("pay");
    await page.getByRole("option", { name: "Show all" }).waitFor();
  },
});

const findFailedReplica = {
  rights: [{ Action: BROWSE, Resource: [secretArn("payments/*"), secretArn("fleet/*")] }],
  act: async (page) => {
    await page.getByRole("link", { name: "Secrets", exact: true }).click();
    await filter(page, /^Failing \d/).click();
  },
  check: async (page) => {
    await settle(page);
    const row = page.getByRole("row").filter({ hasText: COMPANY.failedReplica });
    assert.match(await row.textContent(), /already exists.*eu-west-1 failed/);
    assert.equal(await page.locator("tbody tr:not(.bad)").count(), 0);
    await page.getByRole("navigation", { name: "Folders" }).getByRole("link", { name: "payments 1 failing of" }).waitFor();
  },
};

task("find the failed replica", findFailedReplica);
slowTask("find the failed replica among 10,000 secrets", { ...findFailedReplica, regions: { company: true, many: 10000 } });

test("a laptop shows more than ten rows, and a row shows only what differs", async (t) => {
  const page = await t.signIn({ route: "secrets" });
  await page.setViewportSize({ width: 1280, height: 720 });
  await settle(page);
  const bottoms = await page.locator("tbody tr").evaluateAll((rows) => rows.map((row) => row.getBoundingClientRect().bottom));
  assert.ok(bottoms[10] <= 720, `The eleventh row ends at ${bottoms[10]} px.`);
  await page.getByRole("row", { name: /analytics.prod.clickhouse.*eu-west-1 in sync/ }).waitFor();
  assert.equal(await page.getByText("All on this page").count(), 0);

  await go(page, "secrets?folder=checkout/");
  const shared = page.getByText("All on this page: Group checkout, 2 replicas in sync");
  await shared.getByRole("link", { name: "team=checkout" }).waitFor();
  assert.equal(await page.locator("tbody :is(.badge, .status)").count(), 0);

  await go(page, "secrets?folder=payments/");
  await page.getByRole("row", { name: /webhook-secret.*compliance=pci-dss.*eu-west-1 failed/ }).waitFor();
  assert.deepEqual([...new Set(await page.locator("tbody .badge").allTextContents())], ["compliance=pci-dss"]);
});

test("a grant for a prefix lists that prefix and nothing else", async (t) => {
  const folder = await createFolder(t, ["a", "__proto__/b"], { Description: MARKUP, Tags: [{ Key: "k", Value: "a/b" }] });
  const user = await t.user({ Action: BROWSE, Resource: secretArn(`${folder}*`) });
  const page = await t.signIn({ user, route: "secrets" });
  assert.deepEqual(await names(page), [`${folder}__proto__/b`, `${folder}a`]);
  assert.equal(await page.getByText(MARKUP).count(), 2);
  assert.doesNotMatch(await page.locator("main").textContent(), /payments|New secret/);
  assert.equal(await page.getByRole("checkbox").count(), 0);

  await page.keyboard.press("/");
  await page.keyboard.type("PROTO");
  await page.keyboard.press("Enter"); // before the answer has arrived
  await page.waitForURL((url) => url.hash === `#secrets/${encodeURIComponent(`${folder}__proto__/b`)}`);
  await page.getByText(MARKUP).first().waitFor();
  await settle(page);
  await assertNoDenials(t.regions, user);
});

test("an action on several secrets reports each failure", async (t) => {
  const folder = await createFolder(t, ["a", "b", "kept"]);
  await t.api.secrets("ReplicateSecretToRegions", { SecretId: `${folder}kept`, AddReplicaRegions: [{ Region: WEST }] });
  t.allow(/DeleteSecret 400/);
  const page = await t.signIn({ route: `secrets?folder=${folder}` });
  await act(page, "Delete");
  assert.equal((await describe(t, `${folder}a`)).DeletedDate, undefined);
  await button(page, "Delete 3 secrets").click();
  await page.getByText("2 succeeded, 1 failed").waitFor();
  assert.match(await page.getByRole("list", { name: "Failures" }).textContent(), /kept.*replica/);
  await click(page, button(page, "Close"));
  await page.getByText("1 selected").waitFor();
  assert.ok((await describe(t, `${folder}a`)).DeletedDate);

  await act(page, "Restore");
  await page.getByText("Restored 2 secrets.").waitFor();
  assert.equal((await describe(t, `${folder}a`)).DeletedDate, undefined);
});

slowTest("folders, filters, orders and pages cover all secrets and have addresses", { regions: { many: 250 } }, async (t) => {
  await t.api.secrets("TagResource", { SecretId: "fleet/store-001/terminal-077", Tags: [{ Key: "a=b", Value: "1 + 1" }] });
  const page = await t.signIn({ route: "secrets" });
  await click(page, button(page, "Next"));
  await click(page, button(page, "Next"));
  await page.getByText("101–150 of 250 secrets").waitFor();
  await click(page, button(page, "Previous"));
  assert.equal((await names(page))[0], "fleet/store-000/terminal-050");
  const secondPage = new URL(page.url()).hash;

  await click(page, button(page, "Name"));
  assert.equal((await names(page))[0], "fleet/store-002/terminal-049");
  await click(page, button(page, "Last change"));
  assert.equal((await names(page))[0], "fleet/store-001/terminal-077");
  await click(page, page.getByRole("link", { name: "a=b=1 + 1" }));
  assert.deepEqual(await names(page), ["fleet/store-001/terminal-077"]);
  assert.equal(await page.getByRole("searchbox", { name: "Tag", exact: true }).inputValue(), "a=b=1 + 1");

  await go(page, "secrets");
  await page.getByRole("button", { name: "Folders in fleet/" }).click();
  await click(page, page.getByRole("link", { name: "store-002 50" }));
  await page.getByLabel("Select this page").check();
  await page.getByLabel("Filter by name").fill("terminal-04");
  await page.getByText("10 secrets", { exact: true }).waitFor();
  await page.getByLabel("Filter by name").fill("");
  await page.getByText("50 secrets", { exact: true }).waitFor();
  assert.equal(await page.getByRole("checkbox", { checked: true }).count(), 0);

  await go(page, secondPage);
  await page.getByText("51–100 of 250 secrets").waitFor();
  t.allow(/InvalidNextTokenException/);
  await page.getByLabel("Region", { exact: true }).selectOption(WEST);
  await page.getByText("1–50 of 250 secrets").waitFor();
  await page.getByText("All on this page: Replica of us-east-1").waitFor();
});

slowTest("an action covers all pages, four requests at a time, and can be stopped", { regions: { many: 120 } }, async (t) => {
  const page = await t.signIn({ route: "secrets" });
  const held = [];
  let isHolding = true;
  await page.route(`${t.regions.origin}/`, (route) =>
    isHolding && operationOf(route.request()).endsWith("TagResource") ? held.push(route) : route.fallback(),
  );
  const tag = async (count) => {
    await button(page, "Tag").click();
    await page.getByLabel("Key").fill("owner");
    await button(page, `Tag ${count} secrets`).click();
  };
  await act(page, "Select all 120");
  await page.getByText("120 selected").waitFor();
  await tag(120);
  await page.getByText("0 of 120 done").waitFor();
  await eventually(() => held.length === 4);
  await button(page, "Stop").click();
  isHolding = false;
  await Promise.all(held.map((route) => route.fallback()));
  await page.getByText("4 succeeded, 0 failed, 116 not attempted").waitFor();
  await click(page, button(page, "Close"));

  t.allow(/ThrottlingException/);
  await t.regions.control("errors", { code: "ThrottlingException", operation: "TagResource", count: 3 });
  await tag(116);
  await page.getByText("Tagged 116 secrets.").waitFor();
  assert.equal((await t.api.secrets("BrowseSecrets", { Tag: "owner" })).MatchCount, 120);
});

slowTest("secrets are replicated, rotated and deleted together", { regions: { company: true } }, async (t) => {
  const page = await t.signIn({ route: "secrets?folder=ci/github/" });
  await act(page, "Replicate");
  await page.getByLabel("Replicate to").selectOption(WEST);
  await button(page, "Replicate 2 secrets").click();
  await page.getByText("All on this page: us-west-2 in sync").waitFor();

  const { VersionIdsToStages: before } = await describe(t, COMPANY.rotating);
  await go(page, "secrets?search=identity/ db");
  await act(page, "Rotate now");
  await page.getByText("Skipped: 1 (rotation is off).").waitFor();
  await button(page, "Rotate 1 secret").click();
  await eventually(async () => Object.keys((await describe(t, COMPANY.rotating)).VersionIdsToStages).some((id) => !(id in before)));

  const folder = await createFolder(t, [..."abcdef"]);
  await go(page, `secrets?folder=${folder}`);
  await act(page, "Delete");
  assert.ok(await button(page, "Delete 6 secrets").isDisabled());
  await page.getByLabel("to confirm").fill("delete 6");
  await button(page, "Delete 6 secrets").click();
  await filter(page, "Scheduled for deletion 6").waitFor();
});

slowTest("an action sends nothing that would be denied", async (t) => {
  const folder = await createFolder(t, ["mine", "other"]);
  const user = await t.user(
    { Action: BROWSE, Resource: secretArn(`${folder}*`) },
    { Action: "secretsmanager:TagResource", Resource: secretArn(`${folder}mine-*`) },
  );
  const page = await t.signIn({ user, route: "secrets" });
  await act(page, "Tag");
  assert.equal(await button(page, "Delete").count(), 0);
  await page.getByLabel("Key").fill("owner");
  await button(page, "Tag 2 secrets").click();
  await page.getByText("1 succeeded, 1 failed").waitFor();
  await page.getByText("You need the permission secretsmanager:TagResource on this secret.").waitFor();
  await assertNoDenials(t.regions, user);
});

slowTest("a person who may list nothing opens a secret by its name", async (t) => {
  const user = t.people["reporting-job"];
  const page = await t.signIn({ user, route: "secrets" });
  await page.getByLabel("Name or ARN").fill(COMPANY.busy);
  assert.match(await page.locator("main pre").textContent(), /redoubt:BrowseSecrets.*secret:payments\/prod\/\*/s);
  await button(page, "Open").click();
  await page.getByText("Ledger database, primary cluster").first().waitFor();
});

slowTest("failures that a person may not see are not reported as none", async (t) => {
  const user = await t.user({ Action: "secretsmanager:ListSecrets" });
  const page = await t.signIn({ user, route: "secrets?folder=payments/&state=Failing" });
  await page.getByText(/\d secrets could not be checked/).waitFor();
  assert.equal(await page.getByText("No failures").count(), 0);
});

slowTest("a region of a former release is listed without states", async (t) => {
  const page = await t.signIn({ route: "audit" });
  t.allow(/UnknownOperationException/);
  await page.route(`${t.regions.origin}/`, (route) =>
    operationOf(route.request()).endsWith("BrowseSecrets")
      ? route.fulfill({ status: 400, json: { __type: "UnknownOperationException" } })
      : route.fallback(),
  );
  await go(page, "secrets?folder=payments/prod/&search=webhook");
  await page.getByText("runs an earlier release").waitFor();
  assert.deepEqual(await names(page), [COMPANY.failedReplica]);
  await page.getByText("Replicated, state unknown").waitFor();
});

slowTest("a selected secret that no longer matches the filter leaves the selection", async (t) => {
  const folder = await createFolder(t, ["kept", "obsolete"], { Tags: [{ Key: "unused", Value: "" }] });
  const page = await t.signIn({ route: `secrets?folder=${encodeURIComponent(folder)}&tag=unused` });
  await page.getByLabel("Select this page").check();
  await page.getByText("2 selected").waitFor();
  await t.api.secrets("UntagResource", { SecretId: `${folder}kept`, TagKeys: ["unused"] });
  await click(page, button(page, "Refresh"));
  await page.getByText("1 selected").waitFor();
  await button(page, "Delete").click();
  assert.deepEqual(await page.getByRole("dialog").getByRole("listitem").allTextContents(), [`${folder}obsolete`]);
});

slowTest("a secret that vanishes from one of several pages leaves the selection", { regions: {} }, async (t) => {
  const leaves = Array.from({ length: 60 }, (_, i) => String(100 + i));
  const folder = await createFolder(t, leaves, { Tags: [{ Key: "unused", Value: "" }] });
  const page = await t.signIn({ route: "secrets?tag=unused" });
  await page.getByLabel(`Select ${folder}100`).check();
  await page.getByLabel(`Select ${folder}101`).check();
  await click(page, button(page, "Next"));
  await page.getByLabel(`Select ${folder}159`).check();
  await page.getByText("3 selected").waitFor();
  await t.api.secrets("UntagResource", { SecretId: `${folder}100`, TagKeys: ["unused"] });
  await click(page, button(page, "Previous"));
  await button(page, "Delete").click();
  assert.deepEqual(await page.getByRole("dialog").getByRole("listitem").allTextContents(), [`${folder}101`, `${folder}159`]);
});
