// The page Audit.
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
  settle,
  slowTest,
  test,
  view,
  WEST,
} from "../harness.mjs";

const rows = (page) => page.getByRole("table", { name: "Audit records" }).locator("tbody tr");
const paramsOf = (page) => Object.fromEntries(new URLSearchParams(page.url().split("?")[1]));
const click = (page, name) => page.getByRole("button", { name, exact: true }).first().click();

/** Replaces the responses to LookupEvents by what `answer` returns for the request. */
const answerWith = (page, answer) =>
  page.route("**/", (route) =>
    operationOf(route.request()) === "redoubt.LookupEvents"
      ? route.fulfill({ json: answer(route.request().postDataJSON()) })
      : route.fallback(),
  );

view("records", { route: "audit" });
view("all regions", { route: `audit?secret=${COMPANY.busy}&event=GetSecretValue&scope=all&range=24h` });
view("record", { route: "audit?user=dmitri", open: (page) => click(page, "GetSecretValue") });
view("nothing found", { route: "audit?since=2020-01-01&until=2020-01-31" });
view("no permission", { route: "audit", as: "alice" });
view("missing region", {
  regions: { company: true },
  prepare: (t) => t.regions.control("faults", { kill: EUROPE }),
  route: `audit?secret=${COMPANY.failingRotation}&scope=all`,
  allow: /net::ERR/,
});

test("the filters are in the URL, and records lead to their secrets", async (t) => {
  const user = await t.user({ Action: ["redoubt:LookupEvents", "redoubt:ListRegions"] });
  const page = await t.signIn({ user, route: "audit?user=dmitri&error=AccessDenied" });
  assert.match(await rows(page).innerText(), /GetSecretValue\s+payments\/prod\/db\s+dmitri\s+Access denied/);
  await click(page, "GetSecretValue");
  await page.getByRole("dialog").getByText("Full record").click();
  await page.getByRole("dialog").getByText(`"secretId": "${COMPANY.busy}"`).waitFor();
  await click(page, "Close");

  await click(page, "Clear");
  await page.getByLabel("User", { exact: true }).fill("reporting-job");
  await page.getByLabel("Event", { exact: true }).fill("GetSecretValue");
  await page.keyboard.press("Enter");
  await page.getByText("No records match").waitFor();
  await page.getByRole("link", { name: "All regions" }).click();
  const link = rows(page).filter({ hasText: EUROPE }).getByRole("link", { name: COMPANY.busy }).first();
  assert.equal(await link.getAttribute("href"), `#secrets/${encodeURIComponent(COMPANY.busy)}?region=${EUROPE}`);
  assert.deepEqual(paramsOf(page), { user: "reporting-job", event: "GetSecretValue", scope: "all" });
  await assertNoDenials(t.regions, user);
});

slowTest("the regions' records are merged in order, and none is lost between pages", { regions: {} }, async (t) => {
  const expected = [];
  for (const [region, count] of [
    [EAST, 130],
    [WEST, 20],
    [EAST, 5],
    [EUROPE, 110],
  ]) {
    await t.regions.control("clock", { advance: "2s" });
    for (let i = 0; i < count; i++) {
      expected.unshift(`paged/${expected.length}`);
      await t.api.in(region).secrets("CreateSecret", { Name: expected[0] });
    }
  }
  const page = await t.signIn({ route: "audit?event=CreateSecret&scope=all" });
  for (let shown = 50; shown < expected.length; shown += 50) {
    await page.getByText(`${shown} records so far`).waitFor();
    assert.deepEqual(await rows(page).getByRole("link").allInnerTexts(), expected.slice(0, shown));
    await click(page, "Show older records");
  }
  await page.getByText(`${expected.length} records in `).waitFor();
  assert.deepEqual(await rows(page).getByRole("link").allInnerTexts(), expected);
});

slowTest("routine lookups are hidden unless they fail or are asked for", { regions: {} }, async (t) => {
  await t.api.secrets("CreateSecret", { Name: "db", SecretString: "1" });
  await t.api.secrets("GetSecretValue", { SecretId: "db" });
  await assert.rejects(t.api.secrets("DescribeSecret", { SecretId: "missing" }));
  for (let i = 0; i < 250; i++) await t.api.secrets("DescribeSecret", { SecretId: "db" });
  const page = await t.signIn({ route: "audit" });
  const events = () => rows(page).getByRole("button", { name: "Secret" }).allInnerTexts();
  assert.deepEqual(await events(), ["DescribeSecret", "GetSecretValue", "CreateSecret"]);

  await page.getByRole("link", { name: "Show all records" }).click();
  await rows(page).getByText("CheckAccess").first().waitFor();
  await go(page, "audit?secret=db");
  assert.deepEqual(await events(), Array(50).fill("DescribeSecret"));
});

slowTest("an incomplete search never says that nothing matches", { regions: { nodes: 3, names: [EAST, WEST] } }, async (t) => {
  t.allow(/net::ERR/);
  const page = await t.signIn({ route: "audit?user=nobody&scope=all" });
  const nothing = page.getByText("No records match");
  const searchShows = async (text) => {
    await click(page, "Search");
    await page.getByText(text).waitFor();
    assert.equal(await nothing.count(), 0);
  };
  await nothing.waitFor();
  await t.regions.control("faults", { kill: WEST });
  await searchShows(`Records of ${WEST} are missing`);
  await t.regions.control("faults", { start: WEST });
  await click(page, "Try again");
  await nothing.waitFor();

  await t.regions.control("faults", { kill: `${EAST}/2` });
  await t.regions.control("wait", { until: "ready" });
  await searchShows(`Records of 1 node in ${EAST} are missing`);
  await answerWith(page, () => ({ events: [] }));
  await searchShows(`Records of ${EAST} may be missing`);
  await answerWith(page, ({ after }) => ({ events: [], missing: [], next: after === undefined ? "more" : undefined }));
  await searchShows(`has not reached the oldest records of ${EAST}`);
  await click(page, "Continue searching");
  await nothing.waitFor();
});

slowTest("a region that the user may not search is named and not asked", async (t) => {
  const user = await t.user(
    { Action: "redoubt:ListRegions" },
    { Action: "redoubt:LookupEvents", Resource: `arn:aws:redoubt:*:*:region/${EAST}` },
  );
  const page = await t.signIn({ user, route: "audit?user=nobody&scope=all" });
  for (const region of REGIONS.filter((name) => name !== EAST)) {
    await page.getByText(`${region} is left out`).waitFor();
  }
  assert.equal(await page.getByText("No records match").count(), 0);
  await assertNoDenials(t.regions, user);
});

slowTest("times are checked, and what a caller sent stays text", async (t) => {
  t.allow(/"yesterday" does not conform/);
  const user = await t.user({ Action: "secretsmanager:*" });
  await t.api.as(user).secrets("CreateSecret", { Name: t.unique("audit/markup"), Description: MARKUP });
  await assert.rejects(t.api.as(user).secrets("CreateSecret", { Name: { not: "a text" } }));
  const page = await t.signIn({ route: `audit?user=${user.name}&event=CreateSecret&range=1h` });
  assert.equal(await rows(page).count(), 2);
  await rows(page).filter({ hasText: "Success" }).getByRole("button").click();
  await page.getByRole("dialog").getByText("Full record").click();
  await page.getByRole("dialog").getByText(JSON.stringify(MARKUP)).waitFor();
  assert.equal(await page.title(), "Audit · Redoubt");

  // The request's ID leads to a search for it.
  await page.getByRole("dialog").getByRole("link").last().click();
  await eventually(async () => (await rows(page).count()) === 1);
  assert.deepEqual(Object.keys(paramsOf(page)), ["request"]);
  await page.goBack();
  await settle(page);
  assert.equal(await page.getByLabel("User", { exact: true }).inputValue(), user.name);

  await page.getByLabel("Time", { exact: true }).selectOption("Custom range");
  await page.getByLabel("To (UTC)").fill("2020-01-01T10:00");
  await click(page, "Search");
  await page.getByText("No records match").waitFor();
  for (const [query, problem] of [
    ["since=yesterday", "is not a time."],
    ["range=1y", "is not a time range"],
    ["since=2026-02-01&until=2026-01-01", "ends before"],
  ]) {
    await go(page, `audit?${query}`);
    await page.getByRole("alert").getByText(problem).waitFor();
    assert.equal(await page.getByText("No records match").count(), 0);
  }
});
