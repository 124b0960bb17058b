// The page Overview.
import assert from "node:assert/strict";
import { assertFits, assertNoDenials, COMPANY, eventually, go, MARKUP, operationOf, slowTest, test, view } from "../harness.mjs";
import { inventDeployment, rewriteStatus } from "../support/invented_status.mjs";

const [EAST, WEST, EU] = ["us-east-1", "us-west-2", "eu-west-1"];
const EIGHT = ["ap-northeast-1", "ap-southeast-2", "ca-central-1", "eu-central-1", EU, "sa-east-1", EAST, WEST];

const verdict = (page) => page.getByRole("region", { name: "Health" });
const headline = (page, name) => verdict(page).getByRole("heading", { name, exact: true });
const card = (page, name) => page.getByRole("region", { name, exact: true });
const chart = (page, title) => card(page, "Activity").getByRole("img", { name: new RegExp(`^${title}\\.`) });
const link = (page, from, to) => card(page, "Links").getByRole("row", { name: new RegExp(`^${from} to ${to}`) });

/** Shows the page anew, with an invented deployment that `change` may edit further. */
async function showInvented(page, names, change = () => undefined) {
  await go(page, "secrets");
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await rewriteStatus(page, (status, input) => {
    inventDeployment(status, input, names);
    change(status);
  });
  await go(page, "overview");
}

function breakSomething(status) {
  const find = (from, to) => status.links.find((one) => one.from === from && one.to === to);
  Object.assign(find(EAST, EU), { state: "unreachable", error: "no connection in time", round_trip_ms: undefined });
  Object.assign(find(EU, EAST), { evidence: "arrival", unanswered: true, round_trip_ms: undefined });
  const node = Object.assign(status.regions.at(-1).nodes[2], { answers: false, version: undefined, disk_free: undefined });
  status.problems = [
    { urgent: true, region: EU, what: `${EU} and ${EAST} cannot reach each other.`, fix: "Repair the connection." },
    { region: WEST, node: node.id, what: "The node does not answer.", fix: `If it is lost for good: redoubt node remove ${node.id}` },
  ];
}

view("company", { route: "overview" });
view("one region", { open: (page) => showInvented(page, [EAST]) });
view("two regions", { open: (page) => showInvented(page, [EU, EAST]) });
view("three regions", { open: (page) => showInvented(page, [EU, EAST, WEST], breakSomething) });
view("eight regions", { open: (page) => showInvented(page, EIGHT, breakSomething) });
view("lost region", {
  regions: { company: true },
  route: "overview",
  prepare: (t) => t.regions.control("faults", { kill: WEST }),
  open: (page) => link(page, EAST, WEST).getByText("Unreachable").waitFor(),
});

test("a user with only ReadStatus sees nodes, links and the primary", async (t) => {
  const user = await t.user({ Action: "redoubt:ReadStatus" });
  const page = await t.signIn({ user, route: "overview" });
  await link(page, WEST, EU).getByText("Reachable", { exact: true }).waitFor();
  await card(page, EAST)
    .getByText(/^localhost:\d+$/)
    .waitFor();
  await card(page, "Regions")
    .getByTitle(`${EAST}: `)
    .getByTitle(new RegExp(`^Primary of .*${COMPANY.group}`))
    .waitFor();
  await chart(page, "Requests").waitFor();
  await assertNoDenials(t.regions, user);
});

test("a primary whose leader is stuck takes no writes, whatever it reports", async (t) => {
  const page = await t.signIn();
  await showInvented(page, [EAST, WEST], ({ regions: [east, west] }) => {
    const group = { name: "apps", primary: EAST, epoch: 1, acks: "majority", has_majority: true };
    east.failover_groups = [{ ...group, role: "primary", writable: true }];
    west.failover_groups = [{ ...group, role: "follower", writable: true }];
    east.nodes[0].checks = { stuck: true, not_ready: "a write to this node's disk does not finish" };
  });
  await page.getByText("No writes", { exact: true }).first().waitFor();
  assert.equal(await page.getByText("Takes writes", { exact: true }).count(), 0);
});

test("the cost of losing a site leads to the secrets at risk", async (t) => {
  const page = await t.signIn();
  await showInvented(page, [EU, EAST], (status) => {
    status.losses = [
      { kind: "loss_of_audit", region: EU, what: "The audit trail would be lost." },
      { kind: "loss_of_secrets", region: EAST, what: "2 secrets would be lost.", fix: "Run in us-east-1: redoubt protect" },
    ];
  });
  await card(page, "Loss of a site").getByText(`If ${EAST} were lost now: 2 secrets would be lost.`).click();
  await card(page, "Loss of a site").getByRole("link", { name: "Show secrets" }).click();
  await page.getByText("In this region only").waitFor();
  assert.match(page.url(), /state=AtRisk/);
});

test("a cure with several commands has a line for each step", async (t) => {
  const page = await t.signIn();
  await showInvented(page, [EU, EAST, WEST], (status) => {
    const steps = [
      { answer: "yes", text: "Check the nodes." },
      { answer: "no", text: "If the region is lost", command: "redoubt invite NEW_REGION=HOST" },
      { answer: "no", text: MARKUP },
      { answer: "no", text: "Then", command: `redoubt protect --without ${EAST}` },
    ];
    status.problems = [{ urgent: true, region: EAST, what: "The region does not answer.", fix: "This text is not shown.", cure: { steps } }];
  });
  await verdict(page).getByRole("button", { name: `Copy redoubt protect --without ${EAST}`, exact: true }).waitFor();
  const continued = await verdict(page).locator(".fix-continued").allInnerTexts();
  assert.deepEqual(continued.map((text) => text.trim().replace(/\s+/g, " ")), [MARKUP, `Then: redoubt protect --without ${EAST}`]);
  assert.equal(await verdict(page).getByText("This text is not shown.").count(), 0);
});

test("findings are merged, stay text, and their commands can be copied", async (t) => {
  const page = await t.signIn({ permissions: ["clipboard-read", "clipboard-write"] });
  await showInvented(page, [EU, EAST, WEST], (status) => {
    const fix = `Check it. If it is lost: redoubt failover --to ${EU}, and then: redoubt region cert ...`;
    status.problems = [{ urgent: true, region: EAST, node: status.regions[1].nodes[0].id, what: MARKUP, fix }];
    status.notices = status.regions.map(({ region }) => ({ region, what: "The region has no backups.", fix: "Run `redoubt status`." }));
    status.regions[0].nodes.forEach((node, i) => Object.assign(node, { address: `10.0.0.1:1,10.0.0.1:${7000 + i}`, host: MARKUP }));
    status.regions[2].history?.points.splice(-3);
  });
  await headline(page, "1 problem").waitFor();
  await verdict(page).getByText(`redoubt-1.${EAST}.example.net in ${EAST}: ${MARKUP}`).waitFor();
  await card(page, EU).getByText(`${MARKUP}:7001`).waitFor();
  assert.equal(await page.locator("main img, main script").count(), 0);

  await verdict(page).getByRole("button", { name: "Copy redoubt failover" }).click();
  await eventually(async () => (await page.evaluate(() => window.navigator.clipboard.readText())) === `redoubt failover --to ${EU}`);
  await verdict(page).getByRole("button", { name: "Copy redoubt region cert ...", exact: true }).waitFor();
  const notice = verdict(page).getByText("The region has no backups.");
  assert.equal(await notice.isVisible(), false);
  await verdict(page).getByText("1 notice").click();
  assert.equal(await notice.innerText(), `${EU}, ${EAST} and ${WEST}: The region has no backups.`);

  assert.match(await chart(page, "Requests").getAttribute("aria-label"), new RegExp(`${EAST}: now \\d+/s.* ${WEST}: no current value`));
  await chart(page, "Latency").hover();
  await page.locator(".chart-readout").getByText(`${EU} p99`).waitFor();
  await card(page, "Activity").getByRole("link", { name: EU }).click();
  await card(page, "Activity").getByRole("link", { name: "15m" }).click();
  assert.match(page.url(), /chart=eu-west-1&range=15m$/);
  await eventually(async () => !(await chart(page, "Latency").getAttribute("aria-label")).includes(EAST));
});

test("nothing is called healthy while polling fails", async (t) => {
  t.allow(/ERR_FAILED/);
  const page = await t.signIn();
  await showInvented(page, [EU, EAST]);
  await headline(page, "Healthy").waitFor();
  const fail = (route) => (operationOf(route.request()) === "redoubt.ReadStatus" ? route.abort() : route.fallback());
  await page.route("**/*", fail);
  await headline(page, "Status unknown").waitFor();
  assert.equal(await page.locator("main .good:not(.legend *)").count(), 0);
  assert.doesNotMatch(await card(page, "Links").innerText(), /In sync|Reachable/);
  // The button is pressed during the failure, because the first poll that succeeds removes it.
  await verdict(page).getByRole("button", { name: "Try again" }).click();
  await page.unroute("**/*", fail);
  await headline(page, "Healthy").waitFor();
});

slowTest("a request that hangs ends the verdict", async (t) => {
  const page = await t.signIn();
  await showInvented(page, [EU, EAST]);
  await headline(page, "Healthy").waitFor();
  await page.route("**/*", (route) => (operationOf(route.request()) === "redoubt.ReadStatus" ? undefined : route.fallback()));
  await headline(page, "Status unknown").waitFor();
});

slowTest("a former release is only partly checked", async (t) => {
  const page = await t.signIn();
  await showInvented(page, [EU, EAST], (status) => {
    Object.assign(status, { links: undefined, notices: undefined });
    status.regions.forEach((region) => delete region.history);
  });
  await headline(page, "Partly checked").waitFor();
  await link(page, EU, EAST).getByText("Unknown").waitFor();
  await card(page, "Activity").getByText("The history is unknown").waitFor();
});

slowTest("no two regions overlap in the diagram", async (t) => {
  const page = await t.signIn();
  for (let n = 1; n <= EIGHT.length; n++) {
    await showInvented(page, EIGHT.slice(0, n));
    for (const width of [390, 1120, 1440]) {
      await page.setViewportSize({ width, height: 900 });
      await page.evaluate(() => new Promise((resolve) => window.requestAnimationFrame(() => window.requestAnimationFrame(resolve))));
      const boxes = await page.locator(".region-box").evaluateAll((all) => all.map((box) => box.getBoundingClientRect().toJSON()));
      const overlap = (a, b) => a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
      assert.equal(boxes.length, n);
      assert.ok(!boxes.some((a) => boxes.some((b) => overlap(a, b))), `${n} regions at ${width} px`);
      await assertFits(page);
    }
  }
});

slowTest("an idle link is cut in one direction, and requests reach the charts", { regions: {} }, async (t) => {
  const page = await t.signIn();
  await headline(page, "Healthy").waitFor();
  await t.api.in(WEST).secrets("ListSecrets");
  await card(page, "Activity")
    .getByRole("img", { name: new RegExp(`^Latency\\..* ${WEST} p99: [^:]*at most`) })
    .waitFor();

  await t.regions.control("faults", { partition: [EAST, EU], one_way: true });
  await link(page, EAST, EU).getByText("Unreachable").waitFor();
  await link(page, EU, EAST).getByText("No replies").waitFor();
  await link(page, EU, WEST).getByText("In sync").waitFor();
  await card(page, EU).getByText(`This report came through ${WEST}.`).waitFor();
  assert.doesNotMatch(await link(page, EAST, EU).innerText(), /In sync/);
  await t.regions.control("faults", { heal: true });
  await headline(page, "Healthy").waitFor();
});
