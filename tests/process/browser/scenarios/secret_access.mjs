// A secret's Access tab, and the writers of its versions.
import assert from "node:assert/strict";
import { ACCOUNT, COMPANY, EAST, EUROPE, MARKUP, policy, secretArn, slowTest, task, test, view, WEST } from "../harness.mjs";
import { button, routeOf } from "../support/secret_page.mjs";

const card = (page, name) => page.getByRole("region", { name, exact: true });
const row = (within, text) => within.getByRole("row").filter({ hasText: text });
const DESCRIBE = { Action: "secretsmanager:DescribeSecret" };

view("access", { route: routeOf(COMPANY.busy, "access") });
view("reads", { route: `${routeOf(COMPANY.busy, "access")}?show=reads` });
view("without rights", { route: routeOf(COMPANY.busy, "access"), as: "alice" });
view("policy editor", {
  route: routeOf(COMPANY.busy, "access"),
  async open(page) {
    await button(page, "Edit policy").click();
    await page.getByText("The policy is valid.").waitFor();
  },
});

task("find who read a secret", {
  rights: [{ Action: ["secretsmanager:DescribeSecret", "redoubt:AuditSecretUse"], Resource: secretArn("payments/*") }],
  async act(page) {
    await page.getByRole("region", { name: "Search and region" }).locator("input").fill(COMPANY.busy);
    await page.getByRole("option", { name: COMPANY.busy }).first().click(); // the exact match comes first
    await page.getByRole("navigation", { name: "Secret" }).getByRole("link", { name: "Access" }).click();
  },
  async check(page) {
    const readers = card(page, "Who read it");
    await row(readers, "payments-api/payments-7f9c4").getByRole("cell", { name: "10", exact: true }).waitFor();
    await row(readers, "reporting-job").getByRole("cell", { name: EUROPE, exact: true }).waitFor();
    await row(readers, "dmitri").getByText("1 denied").waitFor();
    assert.equal(await readers.getByText("incomplete").count(), 0);
  },
});

test("the policy editor spares a newer policy", async (t) => {
  t.allow(/ValidateResourcePolicy 400/);
  const SecretId = t.unique("click/policy");
  const { ARN } = await t.api.secrets("CreateSecret", { Name: SecretId, SecretString: "1" });
  const stored = async () => (await t.api.secrets("GetResourcePolicy", { SecretId })).ResourcePolicy;
  const page = await t.signIn({ route: routeOf(SecretId, "access") });
  const dialog = page.getByRole("dialog");
  await button(page, "Add policy").click();
  const template = await dialog.getByRole("textbox").inputValue();
  assert.equal(JSON.parse(template).Statement[0].Resource, ARN.replace(EAST, "*"));
  assert.equal(await button(dialog, "Save").isEnabled(), false);
  await dialog.getByRole("textbox").fill(template.replace("USER-NAME", "dmitri"));
  const Condition = { StringEquals: { "aws:UserAgent": MARKUP } };
  const Principal = { AWS: `arn:aws:iam::${ACCOUNT}:user/erin` };
  const theirs = JSON.stringify(policy({ Principal, Action: "secretsmanager:GetSecretValue", Condition }));
  await t.api.secrets("PutResourcePolicy", { SecretId, ResourcePolicy: theirs });
  await button(dialog, "Save").click();
  await dialog.getByText("Somebody else changed the policy").waitFor();
  assert.equal(await stored(), theirs);

  await button(dialog, "Cancel").click();
  await row(card(page, "Who may read it"), "erin").getByText("Depends on conditions").waitFor();
  await card(page, "Resource policy").getByText("onerror").waitFor();
  assert.notEqual(await page.title(), "owned");
  await button(page, "More actions for the policy").click();
  await button(page, "Remove policy").click();
  assert.equal(await button(dialog, "Remove").isEnabled(), false);
  await page.keyboard.type(`${SecretId}\n`);
  await page.getByText("The secret has no policy.").waitFor();
  assert.equal(await stored(), undefined);
});

slowTest("a saved policy admits its principal, and groups are named", async (t) => {
  t.allow(/ValidateResourcePolicy 400/);
  const Name = t.unique("payments/granted");
  await t.api.secrets("CreateSecret", { Name, SecretString: "1" });
  const page = await t.signIn({ route: routeOf(Name, "access") });
  const permitted = card(page, "Who may read it");
  await row(permitted, "alice").getByRole("cell", { name: "Policy payments-write of group payments-team" }).waitFor();
  assert.equal(await row(permitted, "dmitri").count(), 0);
  assert.equal(
    await permitted.getByRole("link", { name: "Grant access" }).getAttribute("href"),
    `#access?grant=${encodeURIComponent(Name)}`,
  );
  await button(page, "Add policy").click();
  const text = page.getByRole("dialog").getByRole("textbox");
  await text.fill((await text.inputValue()).replace("USER-NAME", "dmitri"));
  await button(page, "Save").click();
  await row(permitted, "dmitri").getByRole("cell", { name: "The secret's policy" }).waitFor();
});

slowTest("a caller's single reads have an address", async (t) => {
  const page = await t.signIn({ route: routeOf(COMPANY.busy, "access") });
  await card(page, "Who read it").getByRole("link", { name: "reporting-job" }).click();
  await page.reload();
  const reads = row(page.getByRole("table", { name: "Reads" }), "GetSecretValue");
  await reads.nth(1).waitFor();
  assert.equal(await reads.filter({ hasNotText: new RegExp(`reporting-job.*${EUROPE}127.0.0.1`) }).count(), 0);
});

slowTest("regions that are silent or forbidden are named", { regions: { company: true } }, async (t) => {
  t.allow(/ 50\d |ERR_/);
  const user = await t.user(DESCRIBE, { Action: "redoubt:AuditSecretUse", NotResource: `arn:aws:secretsmanager:${WEST}:*` });
  await t.regions.control("faults", { kill: EUROPE });
  const page = await t.signIn({ user, route: routeOf(COMPANY.busy, "access") });
  const readers = card(page, "Who read it");
  await readers.getByText(`${EUROPE} did not answer.`).waitFor();
  await readers.getByText(`You need the permission redoubt:AuditSecretUse in ${WEST}.`).waitFor();
  await row(readers, "payments-7f9c4").getByRole("cell", { name: "5", exact: true }).waitFor();
});

slowTest("versions name their writers, also in a replica", async (t) => {
  const replica = await t.signIn({ route: `${routeOf(COMPANY.busy, "versions")}?region=${WEST}` });
  await row(replica, "AWSCURRENT").getByText("bob").waitFor();
  await row(replica, "AWSPREVIOUS").getByText("deploy/release-4812").waitFor();
  const rotated = await t.signIn({ route: routeOf(COMPANY.rotating, "versions") });
  await row(rotated, "AWSCURRENT").getByText("Started by root").waitFor();
  const limited = await t.signIn({ user: t.people.alice, route: routeOf(COMPANY.busy, "versions") });
  await row(limited, "AWSCURRENT").getByText("Unknown").waitFor();
  await limited.getByText("Some writers are unknown. You need the permission redoubt:AuditSecretUse").waitFor();
});
