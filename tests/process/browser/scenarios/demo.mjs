// The demonstration of `redoubt dev`, and its controls for single faults.
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  assertAccessible,
  assertFits,
  assertNoDenials,
  countClicks,
  EAST,
  enterKey,
  EUROPE,
  eventually,
  operationOf,
  picture,
  slowTest,
  test,
  view,
  WEST,
} from "../harness.mjs";

const PLAIN_DEV = { isTestMode: false }; // each region has its own port, as for a person who runs `redoubt dev`
const DURING_A_TAKEOVER = /ServiceUnavailable/;

const panel = (page) => page.getByRole("region", { name: "Failover demonstration" });
const button = (page, name) => panel(page).getByRole("button", { name, exact: true });
const figure = async (page, label) =>
  panel(page)
    .locator(".stat", { hasText: new RegExp(`^${label}`) })
    .locator("strong")
    .innerText();
const faultsOf = async (t) => (await t.api.admin("InjectFault", { how: "list" })).answer;
const secretsIn = async (t, region) => (await t.api.in(region).secrets("ListSecrets", { IncludePlannedDeletion: true })).SecretList;

async function awaitWrites(page, more) {
  const before = Number(await figure(page, "Writes"));
  await eventually(async () => Number(await figure(page, "Writes")) >= before + more, "more writes");
}

/** Takes the first two steps. The first primary acknowledges at least `writes` writes. */
async function startAndKill(page, { start = "Start a writer", victim = EUROPE, writes = 1, writingMs = 0 } = {}) {
  await button(page, start).click();
  await button(page, `Kill ${victim}`).waitFor();
  await awaitWrites(page, writes);
  await page.waitForTimeout(writingMs);
  await button(page, `Kill ${victim}`).click();
  await button(page, "Verify the writes").waitFor();
}

async function verify(page, primary = EAST) {
  await button(page, "Verify the writes").click();
  await panel(page).getByText(`${primary} took over, and nothing was lost`).waitFor();
  assert.equal(await figure(page, "Lost"), "0");
}

view("faults", { route: "overview?faults=open" });
view("two regions", { route: "overview", regions: { names: [EAST, EUROPE] } });

test("three clicks show a takeover with nothing lost", { regions: PLAIN_DEV }, async (t) => {
  t.allow(DURING_A_TAKEOVER);
  const page = await t.signIn();
  const reads = new Set();
  page.on("request", (request) => operationOf(request) === "secretsmanager.GetSecretValue" && reads.add(request.postDataJSON().VersionId));
  const clicks = await countClicks(page, async () => {
    await startAndKill(page);
    await verify(page);
  });
  assert.equal(clicks.length, 3);
  assert.match(await faultsOf(t), new RegExp(`^${EUROPE} killed`, "m"));
  const group = await t.api.admin("DescribeFailoverGroup", { group: "redoubt-demo" });
  assert.deepEqual([group.primary, group.former_primary, group.takeover_cause], [EAST, EUROPE, "automatic"]);
  assert.equal(reads.size, Number(await figure(page, "Writes")));
});

slowTest("the picture of the README", { regions: PLAIN_DEV }, async (t) => {
  t.allow(DURING_A_TAKEOVER);
  const page = await t.signIn({ viewport: { width: 1440, height: 1200 } });
  await startAndKill(page, { writingMs: 25_000 }); // this also gives the charts a few points
  await page.waitForTimeout(7000); // only the look of the timeline depends on this
  await verify(page);
  await page.getByRole("region", { name: "Failover groups" }).getByText(`from ${EUROPE} after an automatic failover`).waitFor();
  const verdict = page.getByRole("region", { name: "Health" });
  await verdict.getByRole("heading", { name: `${EUROPE} is down` }).waitFor();
  assert.match(await verdict.innerText(), /has failed over to /);
  assert.doesNotMatch(await verdict.innerText(), /does not answer the primary|cannot reach/);
  await page.mouse.move(0, 0);
  const diagram = await page.getByRole("region", { name: "Regions", exact: true }).boundingBox();
  await page.setViewportSize({ width: 1440, height: Math.ceil(diagram.y + diagram.height + 15) });
  await page.screenshot({ path: join(process.env.PICTURES, "demo.png") });
  for (const [width, colorScheme] of [
    [390, "light"],
    [390, "dark"],
    [1440, "dark"],
  ]) {
    await page.setViewportSize({ width, height: 900 });
    await page.emulateMedia({ colorScheme });
    await assertAccessible(page);
    await assertFits(page);
    await picture(page, `demo-takeover-${width}-${colorScheme}`);
  }
});

slowTest("a run survives a reload, is repeated and leaves nothing behind", { regions: PLAIN_DEV }, async (t) => {
  t.allow(DURING_A_TAKEOVER);
  const page = await t.signIn();
  await button(page, "Start a writer").click();
  await awaitWrites(page, 2);
  await t.api.secrets("CreateSecret", { Name: "redoubt-demo/mine", SecretString: "not the writer's" });
  await page.reload();
  await awaitWrites(page, 2);
  await button(page, `Kill ${EUROPE}`).click();
  await eventually(async () => (await faultsOf(t)).includes("killed"), "the kill");
  await page.reload();
  await verify(page);

  await button(page, `Bring back ${EUROPE}`).click();
  await startAndKill(page, { start: "Run again" });
  await verify(page);
  await button(page, "Clean up").click();
  await button(page, "Start a writer").waitFor();
  await button(page, "Clean up").waitFor({ state: "detached" });
  assert.doesNotMatch(await faultsOf(t), /killed/);
  for (const region of t.regions.names) {
    await eventually(async () => (await t.api.in(region).admin("ListFailoverGroups")).groups.length === 0, "the group's deletion");
    await eventually(
      async () => (await secretsIn(t, region)).map(({ Name }) => Name).join() === "redoubt-demo/mine",
      "the secret's deletion",
    );
  }
});

slowTest("the page survives when the victim is the home of the identities", { regions: PLAIN_DEV }, async (t) => {
  t.allow(DURING_A_TAKEOVER);
  const user = await t.user({ Action: "*" });
  const page = await t.newPage();
  await page.goto(`${t.regions.address.endpoints[WEST]}/console/#overview?region=${EUROPE}`);
  await enterKey(page, user);
  await startAndKill(page, { victim: EAST });
  await verify(page, WEST);
  await button(page, "Clean up").click();
  await button(page, "Start a writer").waitFor();
  await startAndKill(page, { victim: EAST }); // a new group follows the deleted one at once
});

slowTest("the verification reports a write that is missing or different", { regions: {} }, async (t) => {
  t.allow(/ServiceUnavailable|ResourceNotFound|net::ERR_/);
  const page = await t.signIn();
  await startAndKill(page, { writes: 2 });
  const answers = { 0: { status: 400, json: { __type: "ResourceNotFoundException" } }, 1: { json: { SecretString: "another value" } } };
  let isDown = true;
  await page.route("**/", (route) => {
    if (operationOf(route.request()) !== "secretsmanager.GetSecretValue") return route.fallback();
    const answer = isDown ? { status: 503, json: {} } : answers[route.request().postDataJSON().VersionId.split("-")[1]];
    return answer === undefined ? route.fallback() : route.fulfill(answer);
  });
  t.allow(/GetSecretValue 503/);
  await button(page, "Verify the writes").click();
  await panel(page).getByRole("alert").waitFor();
  assert.equal(await figure(page, "Lost"), "–");
  isDown = false;
  await button(page, "Verify the writes").click();
  await panel(page).getByText(`${EAST} lacks 2 of`).waitFor();
  assert.equal(await figure(page, "Lost"), "2");
});

slowTest("the writer ends by itself", { regions: {} }, async (t) => {
  const page = await t.signIn();
  await page.clock.install();
  await button(page, "Start a writer").click();
  await awaitWrites(page, 1);
  await page.clock.setSystemTime(Date.now() + 91_000);
  await panel(page)
    .getByText(/The writer ended after/)
    .waitFor();
  const [{ Name }] = await secretsIn(t, EAST);
  const { Versions } = await t.api.secrets("ListSecretVersionIds", { SecretId: Name, IncludeDeprecated: true, MaxResults: 100 });
  assert.equal(Versions.length, Number(await figure(page, "Writes")));
});

slowTest("the panel explains that two regions are too few", { regions: { names: [EAST, EUROPE] } }, async (t) => {
  const page = await t.signIn();
  await panel(page).getByText("The demonstration needs three regions").waitFor();
  assert.equal(await button(page, "Start a writer").count(), 0);
});

slowTest("the panel names a missing permission", async (t) => {
  const user = await t.user({ Action: ["redoubt:ReadStatus", "redoubt:InjectFault"] });
  const page = await t.signIn({ user });
  await panel(page).getByText("redoubt:CreateFailoverGroup").waitFor();
  await assertNoDenials(t.regions, user);
});

slowTest("single faults are caused and repaired", { regions: PLAIN_DEV }, async (t) => {
  const page = await t.signIn({ route: "overview?faults=open" });
  await panel(page).getByLabel("Link from").selectOption(WEST);
  await panel(page).getByLabel("Link to").selectOption(EUROPE);
  const shows = (text) => panel(page).getByText(text).waitFor();
  for (const [name, text] of [
    ["Delay 500 ms", /<-> .*500 ?ms/],
    ["Drop 30%", /<-> .*30 ?%/],
  ]) {
    await button(page, name).click();
    await shows(text);
  }
  await button(page, "Heal all links").click();
  await panel(page).getByText("in force").waitFor({ state: "detached" });
  await panel(page).getByLabel("Only in this direction").check();
  await button(page, "Cut").click();
  await shows(`${WEST} -> ${EUROPE}: cut`);

  for (const verb of ["Pause", "Resume", "Kill"]) await button(page, `${verb} ${WEST}`).click();
  await button(page, `Start ${WEST}`).waitFor();
  await button(page, `Kill ${EAST}`).click();
  await page.getByRole("dialog").getByText(`redoubt fault start ${EAST}`).waitFor();
  await page.keyboard.press("Escape");
  await button(page, "Repair all faults").click();
  await button(page, "Start a writer").waitFor();
  assert.doesNotMatch(await faultsOf(t), /killed|paused|link/);
});
