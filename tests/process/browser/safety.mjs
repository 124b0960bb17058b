// The console loses nothing that was typed or stored, and no single click or key destroys anything. Each step gets a page that is signed in.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { iam, secrets } from "./api.mjs";

const PEM = "-----BEGIN CERTIFICATE-----\nAAAA\nBBBB\n-----END CERTIFICATE-----\n";
const policyOf = (statement) => JSON.stringify({ Version: "2012-10-17", Statement: [{ Resource: "*", ...statement }] });

const create = (Name, SecretString, more = {}) => secrets("CreateSecret", { Name, SecretString, ClientRequestToken: randomUUID(), ...more });
const put = (SecretId, SecretString, more = {}) => secrets("PutSecretValue", { SecretId, SecretString, ClientRequestToken: randomUUID(), ...more });
const valueOf = async (SecretId, VersionStage) => (await secrets("GetSecretValue", { SecretId, VersionStage })).SecretString;
const labelsOf = async (SecretId) => Object.values((await secrets("DescribeSecret", { SecretId })).VersionIdsToStages).flat().sort();

const button = (part, name) => part.getByRole("button", { name });
const card = (page, title) => page.getByRole("region", { name: title, exact: true });
const picture = (page, name) => page.screenshot({ path: join(process.env.PICTURES, `${name}.png`) });

async function show(page, name) {
  await page.evaluate((hash) => { location.hash = hash; }, `secrets/${encodeURIComponent(name)}`);
  await page.getByRole("heading", { name, exact: true }).waitFor();
}

async function edit(page, name) {
  await show(page, name);
  await button(page, "New value").click();
  return page.getByRole("dialog");
}

async function finish(dialog, label) {
  await dialog.getByRole("button", { name: label, exact: true }).click();
  await dialog.waitFor({ state: "detached" });
}

/** Runs `act` when the page has sent its next PutSecretValue, before the server gets it. */
async function raceWith(page, act) {
  let isDone = false;
  await page.route("**/", async (route) => {
    if (!isDone && route.request().headers()["x-amz-target"] === "secretsmanager.PutSecretValue") {
      isDone = true;
      await act();
    }
    await route.continue();
  });
}

/** The click only opens a question. The state changes when that is confirmed. */
async function confirms(page, opener, label, state) {
  const before = await state();
  const dialog = page.getByRole("dialog");
  await opener.click();
  await dialog.waitFor();
  await page.keyboard.press("Enter"); // the focus is on Cancel
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await state(), before);
  await opener.click();
  await finish(dialog, label);
  assert.notDeepEqual(await state(), before);
}

export const editing = {
  async typedPairsAreSaved(page) {
    await page.evaluate(() => { location.hash = "secrets"; });
    await button(page, "New secret").click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Name").fill("edit/typed");
    await dialog.getByLabel("Key", { exact: true }).fill("user");
    await dialog.getByLabel("Its value").fill("app");
    await button(dialog, "Add").click();
    await dialog.getByLabel("Its value").focus();
    await page.keyboard.insertText(PEM);
    for (const key of ["", "user"]) {
      await dialog.getByLabel("Key", { exact: true }).fill(key);
      assert.equal(await button(dialog, "Create").isEnabled(), false, `a value with the key "${key}" would be lost`);
    }
    await dialog.getByLabel("Key", { exact: true }).fill("certificate");
    await finish(dialog, "Create");
    assert.deepEqual(JSON.parse(await valueOf("edit/typed")), { user: "app", certificate: PEM });
  },

  async whatIsNotEditedStays(page) {
    const value = { password: "first", port: 5432, nested: { list: [1, null] }, pem: PEM.replaceAll("\n", "\r\n"), old: "x" };
    const { VersionId } = await create("edit/kept", JSON.stringify(value));
    await secrets("UpdateSecretVersionStage", { SecretId: "edit/kept", VersionStage: "AWSPENDING", MoveToVersionId: VersionId }); // as a rotation leaves it
    const dialog = await edit(page, "edit/kept");
    await dialog.getByLabel("Value of password").fill("second");
    await dialog.getByLabel("Value of pem").press("Control+End");
    await page.keyboard.type("#");
    await button(dialog, "Remove old").click();
    await dialog.getByText("Saving removes these keys: old").waitFor();
    await picture(page, "editor");
    await finish(dialog, "Save");
    assert.equal(await valueOf("edit/kept"), JSON.stringify({ ...value, password: "second", pem: `${value.pem}#`, old: undefined }));
    assert.deepEqual(await labelsOf("edit/kept"), ["AWSCURRENT", "AWSPREVIOUS"]);

    await create("edit/twice", '{"a": "1", "a": "2"}');
    assert.equal(await (await edit(page, "edit/twice")).getByLabel("Value", { exact: true }).inputValue(), '{"a": "1", "a": "2"}');
    await finish(dialog, "Cancel");

    await create("edit/empty", undefined);
    await (await edit(page, "edit/empty")).getByLabel("Key", { exact: true }).fill("a");
    await finish(dialog, "Save");
    assert.equal(await valueOf("edit/empty"), '{"a":""}');
    assert.deepEqual(await labelsOf("edit/empty"), ["AWSCURRENT"]);
  },

  async aNewerVersionIsNotOverwritten(page) {
    await create("edit/shared", '{"a":"1"}');
    const dialog = await edit(page, "edit/shared");
    await dialog.getByLabel("Value of a").fill("mine");
    await put("edit/shared", '{"a":"1","b":"theirs"}');
    await button(dialog, "Save").click();
    await button(dialog, "load the newer value").click();
    await dialog.getByLabel("Value of b").fill("mine");

    await raceWith(page, () => put("edit/shared", '{"c":"faster"}'));
    await button(dialog, "Save").click();
    await dialog.getByText("Somebody else changed the current value").waitFor();
    await picture(page, "conflict");
    assert.equal(await valueOf("edit/shared"), '{"c":"faster"}');
    assert.deepEqual(await labelsOf("edit/shared"), ["AWSCURRENT", "AWSPREVIOUS"]);
    await dialog.getByLabel("Replace the newer value with mine").check();
    await finish(dialog, "Save");
    assert.deepEqual([await valueOf("edit/shared"), await valueOf("edit/shared", "AWSPREVIOUS")], ['{"a":"1","b":"mine"}', '{"c":"faster"}']);
  },

  async aWriterWhoMayNeitherReadNorMoveLabels(page) {
    await iam("CreateUser", { UserName: "writer" });
    const Action = ["secretsmanager:PutSecretValue", "secretsmanager:DescribeSecret"];
    await iam("PutUserPolicy", { UserName: "writer", PolicyName: "write", PolicyDocument: policyOf({ Effect: "Allow", Action }) });
    const { AccessKey } = await iam("CreateAccessKey", { UserName: "writer" });
    await create("edit/blind", "first");
    await button(page, "Sign out").click();
    await page.getByLabel("Access key ID").fill(AccessKey.AccessKeyId);
    await page.getByLabel("Secret access key").fill(AccessKey.SecretAccessKey);
    await page.getByRole("button", { name: "Sign in", exact: true }).click();
    await button(page, "Sign out").waitFor();
    const dialog = await edit(page, "edit/blind");
    await dialog.getByText("Saving replaces all of it").waitFor();
    await dialog.getByLabel("Key", { exact: true }).fill("a");
    await finish(dialog, "Save");
    assert.equal(await valueOf("edit/blind"), '{"a":""}');

    await (await edit(page, "edit/blind")).getByLabel("Key", { exact: true }).fill("b");
    await raceWith(page, () => put("edit/blind", "faster"));
    await button(dialog, "Save").click();
    await dialog.getByText("which somebody wrote at the same moment").waitFor();
    assert.deepEqual(await labelsOf("edit/blind"), ["AWSCURRENT", "AWSPREVIOUS"]);
  },
};

export const clicking = {
  async aSecret(page) {
    const SecretId = "click/secret";
    await create(SecretId, "first", { AddReplicaRegions: [{ Region: "us-west-2" }], Tags: [{ Key: "team", Value: "blue" }] });
    await put(SecretId, "second");
    const described = (member) => async () => (await secrets("DescribeSecret", { SecretId }))[member];
    await show(page, SecretId);
    await card(page, "Replicas").getByText("InSync").waitFor();
    await confirms(page, button(page, "Remove the replica in us-west-2"), "Remove", described("ReplicationStatus"));
    await confirms(page, button(page, "Make current"), "Make current", () => valueOf(SecretId));
    await card(page, "Tags").getByLabel("Key of a new tag").fill("team");
    await confirms(page, button(card(page, "Tags"), "Add"), "Replace", described("Tags"));
    await confirms(page, button(page, "Remove the tag team"), "Remove", described("Tags"));

    await button(page, "Make current").click();
    await put(SecretId, "third");
    await button(page.getByRole("dialog"), "Make current").click();
    await page.getByText("Somebody else changed the current value").waitFor();
    await picture(page, "question");
    assert.equal(await valueOf(SecretId), "third");
  },

  async aRotation(page) {
    const SecretId = "click/rotated";
    await create(SecretId, "first");
    const RotationRules = { ScheduleExpression: "rate(10 days)", Duration: "3h" };
    await secrets("RotateSecret", { SecretId, RotationLambdaARN: "idle", RotationRules, RotateImmediately: false, ClientRequestToken: randomUUID() });
    await show(page, SecretId);
    await button(card(page, "Rotation"), "Rotate now").click();
    await finish(page.getByRole("dialog"), "Cancel");
    await button(card(page, "Rotation"), "Change…").click();
    const sent = page.waitForRequest((request) => request.headers()["x-amz-target"] === "secretsmanager.RotateSecret");
    await page.getByLabel("Rotate now, too").uncheck();
    await button(page.getByRole("dialog"), "Save").click();
    assert.deepEqual((await sent).postDataJSON().RotationRules, RotationRules);
    await page.keyboard.press("Escape");
    await confirms(page, button(page, "Turn off"), "Turn off", async () => (await secrets("DescribeSecret", { SecretId })).RotationEnabled);
  },

  async aResourcePolicy(page) {
    const SecretId = "click/policy";
    const { ARN } = await create(SecretId, "first");
    const stored = async () => (await secrets("GetResourcePolicy", { SecretId })).ResourcePolicy;
    await show(page, SecretId);
    const policy = card(page, "Policy");
    await button(policy, "Write one…").click();
    const template = await policy.getByRole("textbox").inputValue();
    assert.equal(JSON.parse(template).Statement[0].Resource, ARN.replace(process.env.API_REGION, "*"));
    await policy.getByRole("textbox").fill(template.replace("USER-NAME", "reader"));
    const theirs = policyOf({ Effect: "Deny", Principal: "*", Action: "secretsmanager:DeleteSecret" });
    await secrets("PutResourcePolicy", { SecretId, ResourcePolicy: theirs });
    await button(policy, "Save").click();
    await policy.getByText("Somebody else changed the policy").waitFor();
    assert.equal(await stored(), theirs);
    await button(policy, "Cancel").click();
    await confirms(page, button(policy, "Remove"), "Remove", stored);
  },

  async aUser(page) {
    const who = { UserName: "clicked" };
    await iam("CreateUser", who);
    await iam("CreateGroup", { GroupName: "clickers" });
    const { AccessKey } = await iam("CreateAccessKey", who);
    await page.evaluate(() => { location.hash = "access"; });
    await button(page, "clicked").click();
    const user = card(page, "clicked");
    const attached = async () => (await iam("ListAttachedUserPolicies", who)).AttachedPolicies;
    await user.getByLabel("Attach a policy").press("ArrowDown");
    await user.getByLabel("Attach a policy").press("ArrowDown");
    assert.deepEqual(await attached(), []);
    await button(user, "Attach").click();
    await button(user, "Detach").waitFor();
    await user.getByText("no use recorded").waitFor();
    const other = await page.context().newPage();
    await other.goto(page.url());
    await other.getByLabel("Access key ID").fill(AccessKey.AccessKeyId);
    await other.getByLabel("Secret access key").fill(AccessKey.SecretAccessKey);
    await other.getByRole("button", { name: "Sign in", exact: true }).click();
    await button(other, "Sign out").waitFor();
    await other.close();
    await button(page, "reader").click();
    await button(page, "clicked").click();
    await user.getByText(/used .* ago \(\w+, us-east-1\)/).waitFor();
    await picture(page, "user");
    await confirms(page, button(user, "Detach"), "Detach", attached);
    await confirms(page, button(user, "Deactivate"), "Deactivate", () => iam("ListAccessKeys", who));
    await confirms(page, button(user, "Delete…"), "Delete", () => iam("ListAccessKeys", who));

    const dialog = page.getByRole("dialog");
    await button(user, "New policy").click();
    await dialog.getByLabel("Name", { exact: true }).fill("first");
    await finish(dialog, "Save");
    const { PolicyDocument } = await iam("GetUserPolicy", { ...who, PolicyName: "first" });
    assert.match(JSON.parse(decodeURIComponent(PolicyDocument)).Statement[0].Resource, /:secret:SECRET-NAME-\?{6}$/);
    await button(user, "New policy").click();
    await dialog.getByLabel("Name", { exact: true }).fill("first");
    await button(dialog, "Save").click();
    await dialog.getByText("has a policy named first already").waitFor();
    await finish(dialog, "Cancel");
    await confirms(page, button(user, "Remove first"), "Remove", () => iam("ListUserPolicies", who));

    await button(page, "clickers").click();
    const members = async () => (await iam("GetGroup", { GroupName: "clickers" })).Users;
    await page.getByLabel("Add a user").selectOption("clicked");
    assert.deepEqual(await members(), []);
    await button(card(page, "clickers"), "Add").click();
    await button(page, "Remove clicked from the group").waitFor();
    await confirms(page, button(page, "Remove clicked from the group"), "Remove", members);
    await button(card(page, "Users"), "clicked").click();
    await user.getByRole("button", { name: "Delete", exact: true }).click();
    await finish(dialog, "Delete");
    assert.ok((await iam("ListUsers", {})).Users.every(({ UserName }) => UserName !== "clicked"));
  },
};
