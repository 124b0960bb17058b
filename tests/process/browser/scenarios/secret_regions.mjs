// A secret's tabs Replication and Rotation.
import assert from "node:assert/strict";
import {
  ACCOUNT,
  assertNoDenials,
  COMPANY,
  EAST,
  EUROPE,
  eventually,
  go,
  operationOf,
  policy,
  slowTest,
  test,
  view,
  WEST,
} from "../harness.mjs";
import { button, routeOf } from "../support/secret_page.mjs";

const card = (page, name) => page.getByRole("region", { name, exact: true });
const row = (within, text) => within.getByRole("row").filter({ hasText: text });
const inRegion = (name, region) => `${routeOf(name, "replication")}?region=${region}`;
const opening = (name) => (page) => button(page, name).click();

view("failed replica", { route: routeOf(COMPANY.failedReplica, "replication") });
view("failing rotation", { route: routeOf(COMPANY.failingRotation, "rotation") });
view("group", { route: routeOf("checkout/prod/db", "replication") });
view("no replicas", { route: routeOf(COMPANY.plain, "replication") });
view("add replica", { route: routeOf(COMPANY.plain, "replication"), open: opening("Add replica") });
view("replica", { route: inRegion(COMPANY.busy, WEST) });
view("promote", { route: inRegion(COMPANY.busy, WEST), open: opening("Promote") });
view("rotation", { route: routeOf(COMPANY.rotating, "rotation") });
view("rotation off", { route: routeOf(COMPANY.plain, "rotation") });
view("set up rotation", { route: routeOf(COMPANY.plain, "rotation"), open: opening("Set up rotation") });

async function create(t, members = {}) {
  const { ARN: SecretId, Name: name } = await t.api.secrets("CreateSecret", { Name: t.unique("click/s"), SecretString: "1", ...members });
  return { name, SecretId, describe: () => t.api.secrets("DescribeSecret", { SecretId }) };
}

async function choose(page, menu, item) {
  await button(page, menu).click();
  await button(page, item).click();
}

/** Shows that Enter alone does not confirm what `open` asks, and that the button `label` then changes the result of `state`. */
async function confirms(page, open, label, state) {
  const dialog = page.getByRole("dialog");
  const before = await state();
  await open();
  await dialog.waitFor();
  await page.keyboard.press("Enter");
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await state(), before);
  await open();
  await button(dialog, label).click();
  await dialog.waitFor({ state: "detached" });
  assert.notDeepEqual(await state(), before);
}

test("a replica is added, and removed after a confirmation", async (t) => {
  const secret = await create(t);
  const page = await t.signIn({ route: routeOf(secret.name, "replication") });
  await button(page, "Add replica").click();
  await page.getByRole("dialog").getByLabel("Region").selectOption(WEST);
  await button(page.getByRole("dialog"), "Add replica").click();
  await row(page, WEST).getByText("In sync").waitFor();
  const remove = () => choose(page, `Actions for the replica in ${WEST}`, "Remove replica");
  await confirms(page, remove, "Remove", async () => (await secret.describe()).ReplicationStatus?.length);
});

test("a failing rotation shows its step, and only what is known without the right", async (t) => {
  const page = await t.signIn({ route: routeOf(COMPANY.failingRotation) });
  await page.getByRole("link", { name: "Rotation failing" }).click();
  const steps = card(page, "The rotation is failing").getByRole("listitem");
  await steps.first().waitFor();
  const expected = ["createSecretPassed", "setSecretFailed", "testSecretNot reached", "finishSecretNot reached"];
  assert.deepEqual(await steps.allTextContents(), expected);
  await row(card(page, "History"), "Failing").getByText("ConnectionError").waitFor();

  const user = await t.user({ Action: "secretsmanager:DescribeSecret" });
  const limited = await t.signIn({ user, route: routeOf(COMPANY.failingRotation, "rotation") });
  await limited.getByText("It is not known whether it is running or failing.").waitFor();
  await assertNoDenials(t.regions, user);
});

slowTest("a failed replica keeps its key on a retry, and overwrites only after its region is typed", async (t) => {
  const Name = t.unique("click/taken");
  const there = t.api.in(EUROPE);
  const KmsKeyId = (await there.kms("CreateKey")).KeyMetadata.Arn;
  await there.secrets("CreateSecret", { Name, SecretString: "theirs" });
  const secret = await create(t, { Name, AddReplicaRegions: [{ Region: EUROPE, KmsKeyId }] });
  const page = await t.signIn({ route: routeOf(Name) });
  await page.getByRole("link", { name: `Replica failed in ${EUROPE}` }).click();
  const sent = page.waitForRequest((request) => operationOf(request) === "secretsmanager.ReplicateSecretToRegions");
  await button(page, "Retry").click();
  assert.deepEqual((await sent).postDataJSON().AddReplicaRegions, [{ Region: EUROPE, KmsKeyId }]);
  await eventually(async () => (await secret.describe()).ReplicationStatus[0].Status === "Failed");
  await go(page, "secrets");
  await go(page, routeOf(Name, "replication"));
  await choose(page, `Actions for the replica in ${EUROPE}`, "Overwrite");
  assert.equal(await button(page.getByRole("dialog"), "Overwrite").isEnabled(), false);
  assert.equal((await there.secrets("GetSecretValue", { SecretId: Name })).SecretString, "theirs");
  await page.keyboard.type(`${EUROPE}\n`);
  await row(page, EUROPE).getByText("In sync").waitFor();
  assert.equal((await there.secrets("GetSecretValue", { SecretId: Name })).SecretString, "1");
});

slowTest("a replica that is cut off says why it is behind", { regions: {} }, async (t) => {
  const secret = await create(t, { AddReplicaRegions: [{ Region: WEST }] });
  const page = await t.signIn({ route: routeOf(secret.name, "replication") });
  await row(page, WEST).getByText("In sync").waitFor();
  await t.regions.control("faults", { kill: WEST });
  await t.api.secrets("PutSecretValue", { SecretId: secret.SecretId, SecretString: "2" });
  await row(page, WEST)
    .filter({ hasText: /Behind · .* lag.*does not answer/ })
    .waitFor();
});

slowTest("a promotion warns and needs the region's name, and a paused rotation says why", async (t) => {
  const secret = await create(t, { AddReplicaRegions: [{ Region: WEST }] });
  await t.api.secrets("RotateSecret", {
    SecretId: secret.SecretId,
    RotationLambdaARN: "rotate",
    RotationRules: { AutomaticallyAfterDays: 9 },
  });
  await eventually(
    async () => (await secret.describe()).LastRotatedDate && (await secret.describe()).ReplicationStatus[0].Status === "InSync",
  );
  const page = await t.signIn({ route: inRegion(secret.name, WEST) });
  const dialog = page.getByRole("dialog");
  await card(page, "Replica").getByText("In sync").waitFor();
  await button(page, "Promote").click();
  await dialog.getByText(`${EAST} is not lost`).waitFor();
  await button(dialog, "Cancel").click();

  // No region of this deployment is AWS, so the answer that test_cloud_lag.py gets from such a region is given here.
  const json = {
    answers: false,
    secrets: [],
    unreadable: { count: 1, secrets: [{ name: secret.name, reason: "Access to KMS is not allowed" }] },
  };
  await page.route("**/*", (route) =>
    operationOf(route.request()) === "redoubt.ListLostSecrets" ? route.fulfill({ json }) : route.fallback(),
  );
  await button(page, "Promote").click();
  await dialog.getByText("Redoubt cannot read the secret from AWS. Access to KMS is not allowed").waitFor();
  assert.equal(await button(dialog, "Promote").isEnabled(), false);
  await page.keyboard.type(`${WEST}\n`);
  await page.getByText("No replicas").waitFor();

  // Only the promotion of a whole region pauses a rotation, and the scenarios share their regions.
  await page.route("**/*", async (route) => {
    if (operationOf(route.request()) !== "redoubt.ListRotations") {
      return route.fallback();
    }
    const answer = await (await route.fetch()).json();
    return route.fulfill({ json: { ...answer, secrets: answer.secrets.map((listed) => ({ ...listed, promoted_in: WEST })) } });
  });
  await go(page, `${routeOf(secret.name, "rotation")}?region=${EAST}`);
  await page.getByText(`A replica was promoted in ${WEST}`).waitFor();
});

slowTest("a group's secret links to the group, and no member can be removed or promoted", async (t) => {
  const page = await t.signIn({ route: inRegion("checkout/prod/db", WEST) });
  assert.match(await page.getByRole("link", { name: "Open group" }).getAttribute("href"), /^#failover\/checkout\b/);
  await row(page, EAST).getByText("Primary").waitFor();
  assert.equal(await page.getByRole("button", { name: /Promote|Actions for the replica/ }).count(), 0);
});

slowTest("a copy in another account is listed and detached", { regions: {} }, async (t) => {
  const account = "210987654321";
  await t.regions.redoubt(["account", "create", account, "--endpoint", t.regions.origin]);
  const { AccessKey } = await t.api.admin("ChangeIdentities", { how: "CreateAccessKey", account, document: "{}" });
  const theirs = t.api.as({ id: AccessKey.AccessKeyId, secret: AccessKey.SecretAccessKey });
  const Policy = JSON.stringify(policy({ Action: "kms:*", Principal: { AWS: [account, ACCOUNT].map((id) => `arn:aws:iam::${id}:root`) } }));
  const secret = await create(t, { KmsKeyId: (await t.api.kms("CreateKey")).KeyMetadata.Arn });
  const KmsKeyId = (await theirs.kms("CreateKey", { Policy })).KeyMetadata.Arn;
  const copy = await theirs.secrets("CreateSecret", { Name: "partner/copy", CrossAccountPrimaryARN: secret.SecretId, KmsKeyId });
  await t.api.secrets("AssociateCrossAccountReplica", { SecretId: secret.SecretId, CrossAccountReplicaARN: copy.ARN });
  const page = await t.signIn({ route: routeOf(secret.name, "replication") });
  await row(page, `${account}partner/copy`).getByText("In sync").waitFor();
  const detach = () => button(row(page, account), "Detach").click();
  await confirms(page, detach, "Detach", async () => (await secret.describe()).CrossAccountReplicas);
});

slowTest("a rotation is set up, keeps its schedule, and changes only after a confirmation", async (t) => {
  const secret = await create(t);
  const page = await t.signIn({ route: routeOf(secret.name, "rotation") });
  const dialog = page.getByRole("dialog");
  const RotationRules = { ScheduleExpression: "rate(10 days)", Duration: "3h" };
  await button(page, "Set up rotation").click();
  await dialog.getByLabel("Method").selectOption("function");
  await dialog.getByLabel("Function").fill("rotate");
  await dialog.getByLabel("Schedule").selectOption("expression");
  await dialog.getByLabel("Expression").fill(RotationRules.ScheduleExpression);
  await dialog.getByLabel("Window").fill(RotationRules.Duration);
  await button(dialog, "Save and rotate").click();
  await row(page, "Succeeded").waitFor();
  const versions = async () => Object.keys((await secret.describe()).VersionIdsToStages).sort();
  await confirms(page, () => button(page, "Rotate now").click(), "Rotate", versions);
  await row(page, "Succeeded").nth(1).waitFor();

  await button(page, "Change").click();
  const sent = page.waitForRequest((request) => operationOf(request) === "secretsmanager.RotateSecret");
  await button(dialog, "Save").click();
  assert.deepEqual((await sent).postDataJSON().RotationRules, RotationRules);
  await row(page, "Test succeeded").waitFor();
  const turnOff = () => choose(page, "More actions for the rotation", "Turn off");
  await confirms(page, turnOff, "Turn off", async () => (await secret.describe()).RotationEnabled);
});

slowTest("a failing rotation is tried again, and abandoned after the name is typed", async (t) => {
  const secret = await create(t);
  await t.api.secrets("RotateSecret", {
    SecretId: secret.SecretId,
    RotationLambdaARN: "rotate-ldap",
    RotationRules: { AutomaticallyAfterDays: 9 },
  });
  const page = await t.signIn({ route: routeOf(secret.name, "rotation") });
  await button(page, "Try again").click();
  await button(page.getByRole("dialog"), "Try again").click();
  await page.getByText("The attempt has begun.").waitFor();
  await button(page, "Abandon").click();
  assert.equal(await button(page.getByRole("dialog"), "Abandon").isEnabled(), false);
  await page.keyboard.type(`${secret.name}\n`);
  await card(page, "The rotation is failing").waitFor({ state: "detached" });
  assert.deepEqual(Object.values((await secret.describe()).VersionIdsToStages), [["AWSCURRENT"]]);
});
