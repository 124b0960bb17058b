// The pages Overview and Failover after a reload, while a region is lost but the node that serves the page is alive.
import assert from "node:assert/strict";
import { EAST, enterKey, EUROPE, eventually, operationOf, REGIONS, slowTest, WEST } from "../harness.mjs";

const LOST_REGION = /ServiceUnavailable|net::ERR_/;

const button = (page, name) => page.getByRole("button", { name, exact: true });
const card = (page, name) => page.getByRole("region", { name, exact: true });
const open = (page, name) => page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name }).click();

async function createGroup(t, primary) {
  const regions = [primary, ...REGIONS.filter((region) => region !== primary)].join(",");
  await t.api.admin("CreateFailoverGroup", { group: "orders", prefix: "orders/", regions });
  await t.api.in(primary).secrets("CreateSecret", { Name: "orders/db", SecretString: "first" });
  await eventually(async () => (await t.api.admin("DescribeFailoverGroup", { group: "orders" })).is_settled, "the members to be in sync");
}

async function failOver(t, page, target) {
  await open(page, "Failover");
  await page.getByText("No primary", { exact: true }).waitFor();
  await button(page, "Fail over").click();
  await page.getByRole("radio", { name: target }).check();
  await page.getByLabel("Type orders to confirm").fill("orders");
  await button(page, `Fail over to ${target}`).click();
  await page.getByText(`${target} is now the primary`).waitFor();
  await t.api.in(target).secrets("PutSecretValue", { SecretId: "orders/db", SecretString: "second" });
}

async function loseRegionOfSignIn(t, fault) {
  t.allow(LOST_REGION);
  await createGroup(t, EUROPE);
  const user = await t.user({ Action: ["redoubt:*", "secretsmanager:*"] });
  const page = await t.newPage();
  await page.goto(`${t.regions.origin}/console/`);
  await page.getByText("Temporary credentials or another region").click();
  await page.getByLabel("Region").fill(EUROPE);
  await enterKey(page, user);
  await card(page, "Links").waitFor();
  await t.regions.control("faults", { [fault]: EUROPE });
  await page.reload();
  await page.getByText(`${EUROPE} did not answer, so this page sends its requests to`).waitFor();
  await card(page, EUROPE).getByText("Unreachable").waitFor();
  await failOver(t, page, WEST);
  await page.keyboard.press("Escape");
  await open(page, "Secrets");
  await page.getByText(`${EUROPE} did not answer, so this page shows ${EAST}`).waitFor();
  await page.getByRole("link", { name: "orders/db" }).click();
  await page.locator(".code-block pre").getByText(`--region ${EAST}`).waitFor();
}

slowTest("the region of the sign-in is gone", { regions: {} }, (t) => loseRegionOfSignIn(t, "kill"));
slowTest("the region of the sign-in hangs", { regions: {} }, (t) => loseRegionOfSignIn(t, "pause"));

slowTest("the command for a secret names the nodes of all regions", { regions: { isTestMode: false } }, async (t) => {
  await t.api.secrets("CreateSecret", { Name: "orders/db", SecretString: "first" });
  const page = await t.signIn({ route: "secrets" });
  await page.getByRole("link", { name: "orders/db" }).click();
  const command = await page.locator(".code-block pre").getByText(`--endpoint ${t.regions.origin},http`).textContent();
  assert.deepEqual(/--endpoint (\S+)/.exec(command)[1].split(",").sort(), Object.values(t.regions.address.endpoints).sort());
});

slowTest("the list of secrets offers another region while the chosen one hangs", { regions: { isTestMode: false } }, async (t) => {
  t.allow(LOST_REGION);
  await createGroup(t, EAST);
  const page = await t.signIn({ route: "secrets" });
  await t.api.admin("InjectFault", { how: `pause ${EUROPE}` });
  await page.evaluate((hash) => (location.hash = hash), `secrets?region=${EUROPE}`);
  await page.getByRole("link", { name: `Continue in ${EAST}` }).click();
  await page.getByRole("link", { name: "orders/db" }).waitFor();
});

slowTest("the page's own region, which is the home of the identities, has no quorum", { regions: { nodes: 3 } }, async (t) => {
  t.allow(LOST_REGION);
  await createGroup(t, EAST);
  const page = await t.signIn({ route: "overview" });
  for (const node of [1, 2]) await t.regions.control("faults", { kill: `${EAST}/${node}` });
  await page.reload();
  await card(page, EAST).getByText("No leader").waitFor();
  await failOver(t, page, WEST);
});

slowTest("a group is not called healthy while its requests hang", { regions: {} }, async (t) => {
  await createGroup(t, EAST);
  const page = await t.signIn({ route: "failover/orders" });
  await page.getByText("Healthy", { exact: true }).waitFor();
  await page.route("**/", (route) => (operationOf(route.request()) === "redoubt.DescribeFailoverGroup" ? undefined : route.fallback()));
  await page.getByText("The server did not answer in time.").waitFor();
  assert.equal(await page.getByText("Healthy", { exact: true }).count(), 0);
});
