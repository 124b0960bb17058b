// A secret's page for different people and regions; creating, changing and deleting a secret.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { dirname } from "node:path";
import { assertNoDenials, COMPANY, EAST, EUROPE, eventually, go, MARKUP, secretArn, slowTest, test, view, WEST } from "../harness.mjs";
import { actions, button, edit, field, finish, link, PEM, routeOf, save, secretWith, typePair } from "../support/secret_page.mjs";

const opening = (name) => ({ route: routeOf("payments/prod/stripe"), open: (page) => button(page, name).click() });

view("new", { route: "new-secret?folder=payments/prod/", open: (page) => button(page, "Add tag").click() });
view("replica", { route: `${routeOf(COMPANY.longName)}?region=${EUROPE}` });
view("member", { route: `${routeOf("checkout/prod/db")}?region=${WEST}` });
view("failed replica", { route: routeOf(COMPANY.failedReplica) });
view("deleted", { route: routeOf(COMPANY.deleted) });
view("missing", { route: routeOf("payments/prod/typo"), allow: /ResourceNotFound/ });
view("forbidden", { route: routeOf(COMPANY.busy), as: "dmitri" });
view("tags", opening("Edit the tags"));
view("key", opening("Change the KMS key"));
view("delete", opening("Delete"));

const inSync = (secret) =>
  eventually(
    async () => (await secret.call("DescribeSecret")).ReplicationStatus.every(({ Status }) => Status === "InSync"),
    "the replicas",
  );

test("a secret is created with all that was typed", async (t) => {
  const page = await t.signIn({ route: "new-secret?folder=tests/" });
  const name = t.unique("created");
  const create = button(page, "Create secret");
  await page.keyboard.type(name);
  await field(page, "Description").fill(MARKUP);
  await field(page, "Key").fill("user");
  await field(page, "Value of user").fill("app");
  await button(page, "Add key").click();
  await field(page, "Value of the new key").focus();
  await page.keyboard.insertText(PEM);
  for (const key of ["", "user"]) {
    await field(page, "Key").last().fill(key);
    assert.equal(await create.isEnabled(), false, `a value with the key "${key}" would be lost`);
  }
  await field(page, "Key").last().fill("certificate");
  await field(page, "KMS key").selectOption("alias/payments");
  await page.getByRole("checkbox", { name: WEST }).check();
  await button(page, "Add tag").click();
  await typePair(page, "team", "a=b");
  await create.click();
  await page.getByRole("heading", { name: `tests/${name}` }).waitFor();
  await page.getByText(MARKUP).waitFor();
  assert.equal(await page.locator("main img, main script").count(), 0);
  assert.equal(await link(page.getByLabel("Breadcrumbs"), "tests").getAttribute("href"), "#secrets?folder=tests%2F");

  const SecretId = `tests/${name}`;
  const { Description, Tags, KmsKeyId, ReplicationStatus } = await t.api.secrets("DescribeSecret", { SecretId });
  assert.deepEqual([Description, Tags, ReplicationStatus.map(({ Region }) => Region)], [MARKUP, [{ Key: "team", Value: "a=b" }], [WEST]]);
  assert.match(KmsKeyId, /alias\/payments$/);
  assert.deepEqual(JSON.parse((await t.api.secrets("GetSecretValue", { SecretId })).SecretString), { user: "app", certificate: PEM });
});

slowTest("a person with one permission gets a useful page", async (t) => {
  const secret = await secretWith(t, ["hunter2"], { Description: "For the test" });
  const reader = await t.user({ Action: actions("GetSecretValue") });
  const page = await t.signIn({ user: reader, route: routeOf(secret.arn) });
  await page.getByRole("heading", { name: secret.name, exact: true }).waitFor();
  await button(page, "Open value").click();
  await button(page, "Show Text").click();
  await page.getByText("hunter2").waitFor();
  assert.equal(await page.getByRole("button", { name: /Edit|Delete/ }).count(), 0);

  const viewer = await t.user({ Action: actions("DescribeSecret") });
  const other = await t.signIn({ user: viewer, route: routeOf(secret.name) });
  await other.getByText("For the test").waitFor();
  await other.getByText("You need the permission secretsmanager:GetSecretValue").waitFor();
  assert.equal(await other.getByRole("button", { name: /Open value|Edit|Replace|Delete/ }).count(), 0);
  await go(other, routeOf(secret.name, "versions"));
  await other.getByText("AWSCURRENT").waitFor();
  await go(other, "new-secret");
  await other.getByText("You need the permission secretsmanager:CreateSecret").waitFor();

  const creator = await t.user({ Action: actions("CreateSecret") });
  const third = await t.signIn({ user: creator, route: "new-secret" });
  await third.keyboard.type(t.unique("tests/blind"));
  await field(third, "Key").fill("a");
  await button(third, "Create secret").click();
  await third.getByText("You have no access to this secret").waitFor();
  for (const user of [reader, viewer, creator]) await assertNoDenials(t.regions, user);
});

slowTest("a replica points to its primary, and a member of a failover group takes changes", async (t) => {
  const replicated = await secretWith(t, ["first"], { AddReplicaRegions: [{ Region: WEST }] });
  await inSync(replicated);
  const page = await t.signIn({ route: `${routeOf(replicated.arn)}?region=${WEST}` });
  await page.getByText("This is a read-only replica.").waitFor();
  assert.equal(await page.getByRole("button", { name: /Edit|Delete/ }).count(), 0);
  await link(page, `Open in ${EAST}`).click();
  await button(page, "Delete").click();
  await page.getByText(`First remove or promote the secret's replicas in ${WEST}.`).waitFor();
  assert.equal(await button(page, "Schedule deletion").isEnabled(), false);
  await finish(page, "Cancel");

  const grouped = await secretWith(t, ['{"a":"1"}'], { Name: t.unique(`${COMPANY.group}/tests/secret`) });
  await inSync(grouped);
  await go(page, `${routeOf(grouped.name)}?region=${WEST}`);
  await page.getByText(`Primary: ${EAST}`).waitFor();
  await button(page, "Edit").click();
  await field(page, "Value of a").fill("2");
  await save(page);
  assert.equal(await grouped.text(), '{"a":"2"}');
  assert.deepEqual(await grouped.labels(), ["AWSCURRENT", "AWSPREVIOUS"]);
  await button(page, "Delete").click();
  await page.getByText("in the other members of its failover group").waitFor();
  await finish(page, "Schedule deletion");
  assert.ok((await grouped.call("DescribeSecret")).DeletedDate > 0);
});

slowTest("the description, the tags and the KMS key are changed", async (t) => {
  const secret = await secretWith(t, ["first"], { Description: "old", Tags: ["a", "b"].map((Key) => ({ Key, Value: "1" })) });
  const described = () => secret.call("DescribeSecret");
  const page = await t.signIn({ route: routeOf(secret.name) });
  await button(page, "Edit the description").click();
  await field(page, "Description").fill("");
  await finish(page, "Save");
  assert.ok(!(await described()).Description);

  await button(page, "Edit the tags").click();
  await field(page, "Key of tag 2").fill("a");
  await page.getByText("Two tags have the key a.").waitFor();
  assert.equal(await button(page, "Save").isEnabled(), false);
  await button(page, "Remove tag 2").click();
  await field(page, "Value of tag 1").fill("2");
  await secret.call("TagResource", { Tags: [{ Key: "theirs", Value: "3" }] });
  await finish(page, "Save");
  assert.deepEqual((await described()).Tags.map(({ Key, Value }) => Key + Value).sort(), ["a2", "theirs3"]);

  for (const [choice, shown] of [
    ["alias/payments", /alias\/payments$/],
    ["Default key", /^Default key$/],
  ]) {
    await button(page, "Change the KMS key").click();
    await field(page, "KMS key").selectOption(choice);
    await finish(page, "Save");
    await page.getByRole("region", { name: "Details" }).getByText(shown).waitFor();
    assert.match((await described()).KmsKeyId ?? "Default key", shown);
  }
});

slowTest("a secret is deleted, restored and deleted for good", async (t) => {
  t.allow(/DescribeSecret 400 ResourceNotFound/);
  const secret = await secretWith(t, ["first"]);
  const page = await t.signIn({ route: routeOf(secret.name) });
  await button(page, "Delete").click();
  await page.keyboard.press("Enter");
  await finish(page, "Cancel");
  assert.equal(await secret.text(), "first");
  await button(page, "Delete").click();
  await field(page, "Recovery window in days").fill("7");
  await finish(page, "Schedule deletion");
  assert.equal(Math.round(((await secret.call("DescribeSecret")).DeletedDate - Date.now() / 1000) / 86_400), 7);
  await button(page, "Restore").click();
  await edit(page, secret.name);
  await button(page, "Cancel").click();

  await button(page, "Delete").click();
  await page.getByRole("radio", { name: /^Now/ }).check();
  assert.equal(await button(page, "Delete now").isEnabled(), false);
  await page.getByLabel("to confirm").fill(secret.name);
  await finish(page, "Delete now");
  await assert.rejects(secret.call("DescribeSecret"), { code: "ResourceNotFoundException" });
  await go(page, routeOf(secret.name));
  await page.getByText(`There is no such secret in ${EAST}`).waitFor();
});

slowTest("a long name wraps after its slashes", async (t) => {
  const { name } = await secretWith(t, ["1"], { Name: t.unique("tests/reconciliation/production/credentials") });
  const page = await t.signIn({ route: routeOf(name), viewport: { width: 390, height: 800 } });
  const firstLine = await page.getByRole("heading", { name, level: 1 }).evaluate((heading) => {
    const selection = window.getSelection();
    selection.collapse(heading, 0);
    selection.modify("extend", "forward", "lineboundary");
    return selection.toString();
  });
  assert.match(firstLine, /\/$/);
});

slowTest("a person with a grant on a prefix creates, changes and rolls back secrets with awkward names", async (t) => {
  const prefix = `/${t.unique("odd")}/`;
  const Resource = secretArn(`${prefix}*-??????`);
  const reading = [...actions("GetSecretValue", "DescribeSecret", "ListSecretVersionIds"), "redoubt:BrowseSecrets"];
  const writer = await t.user({ Action: [...reading, ...actions("PutSecretValue", "UpdateSecretVersionStage", "CreateSecret")], Resource });
  const reader = await t.user({ Action: reading, Resource });
  const page = await t.signIn({ user: writer });
  const names = ["a//b/", "+=.@-", "../versions", "db-AbCdEf"].map((leaf) => prefix + leaf);
  for (const name of names) {
    await go(page, "new-secret");
    await field(page, "Name").fill(name);
    await field(page, "Key").fill("a");
    await button(page, "Create secret").click();
    await button(page, "Edit").click();
    await field(page, "Value of a").fill("2");
    await button(page, "Save changes").click();
    await button(page, "Edit").waitFor();
    await link(page, "Versions").click();
    await button(page, "Roll back").click();
    await finish(page, "Roll back");
    const previous = await t.api.secrets("GetSecretValue", { SecretId: name, VersionStage: "AWSPREVIOUS" });
    assert.equal(previous.SecretString, '{"a":"2"}');
    await page.getByRole("navigation", { name: "Breadcrumbs" }).getByRole("link").last().click();
    await link(page, name).click();
    await page.getByRole("heading", { name, level: 1 }).waitFor();
  }
  const looking = await t.signIn({ user: reader });
  for (const tab of ["value", "versions", "replication", "rotation", "access"]) await go(looking, routeOf(names[3], tab));
  await assertNoDenials(t.regions, writer);
  await assertNoDenials(t.regions, reader);
});

slowTest("the links of a secret that was opened by its ARN keep the ARN", async (t) => {
  const { arn } = await secretWith(t, ["1"], { AddReplicaRegions: [{ Region: EUROPE }] });
  const page = await t.signIn({ route: routeOf(arn, "replication") });
  const address = await link(page, EUROPE).getAttribute("href");
  assert.equal(address, `#${routeOf(arn.replace(EAST, EUROPE), "replication")}?region=${EUROPE}`);
});

slowTest("a viewer and the manual's reader look at every tab without a denial", async (t) => {
  const viewer = await t.user();
  await t.api.iam("AttachUserPolicy", { UserName: viewer.name, PolicyArn: "arn:aws:iam::aws:policy/RedoubtViewer" });
  const reading = [...actions("GetSecretValue", "DescribeSecret"), "redoubt:BrowseSecrets"];
  const reader = await t.user({ Action: reading, Resource: secretArn("payments/*") });
  for (const user of [viewer, reader]) {
    const page = await t.signIn({ user, route: "secrets" });
    for (const tab of ["value", "versions", "replication", "rotation", "access"]) {
      await go(page, routeOf(COMPANY.busy, tab));
      await go(page, `${routeOf(COMPANY.busy, tab)}?region=${WEST}`);
    }
    await go(page, routeOf(COMPANY.pem));
    await go(page, "new-secret");
    await assertNoDenials(t.regions, user);
  }
});

slowTest("the commands on the page read the secret", async (t) => {
  const user = await t.user({ Action: actions("GetSecretValue") });
  const env = { PATH: `${dirname(process.env.REDOUBT)}:/usr/bin:/bin`, AWS_ACCESS_KEY_ID: user.id, AWS_SECRET_ACCESS_KEY: user.secret };
  const page = await t.signIn();
  for (const stem of ["tests/a=b@c+d", "-dash", "=equals"]) {
    const { name } = await secretWith(t, ["hunter2"], { Name: t.unique(stem) });
    await go(page, routeOf(name));
    for (const kind of ["redoubt run", "redoubt secret"]) {
      await button(page, kind).click();
      const command = (await page.locator(".code-block pre").textContent()).replace("./program", "printenv SECRET");
      assert.equal(execFileSync("/bin/sh", ["-c", command], { env, encoding: "utf8" }).trim(), "hunter2", command);
    }
  }
});
