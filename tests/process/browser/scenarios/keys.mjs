// The pages of KMS keys.
import assert from "node:assert/strict";
import { ACCOUNT, EUROPE, MARKUP, settle, slowTest, view } from "../harness.mjs";

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const field = (page, label) => page.getByRole("dialog").getByLabel(label, { exact: true });

async function finish(page, label) {
  await button(page.getByRole("dialog"), label).click();
  await page.waitForFunction(() => document.querySelector("dialog") === null);
  await settle(page);
}

async function choose(page, menu, item) {
  await button(page, menu).click();
  await button(page.locator(":popover-open"), item).click();
}

view("list", { route: "keys" });
view("key", { route: "keys/alias%2Fpayments" });
view("multi-region key", { route: "keys/alias%2Fcustomer-data" });
view("disabled key", { route: "keys/alias%2Flegacy" });
view("new key", { route: "keys?form=new" });
view("deletion", { route: "keys/alias%2Fpayments", open: (page) => choose(page, "More actions", "Schedule deletion") });

slowTest("a key is created, disabled, scheduled for deletion and kept", async (t) => {
  t.allow(/CreateAlias 400/);
  const [alias, SecretId] = [t.unique("alias/key"), t.unique("sealed")];
  const count = async () => (await t.api.kms("ListKeys", { Limit: 1000 })).Keys.length;
  const state = async () => (await t.api.kms("DescribeKey", { KeyId: alias })).KeyMetadata.KeyState;
  const before = await count();
  const page = await t.signIn({ route: "keys?form=new" });
  await field(page, "Description").fill(MARKUP);
  await field(page, "Alias").fill("payments");
  await button(page, "Create").click();
  await page.getByText("was created, but it has no alias yet").waitFor();
  await t.api.secrets("CreateSecret", {
    Name: SecretId,
    SecretString: "1",
    KmsKeyId: /key (\S+) was/.exec(await page.getByRole("alert").innerText())[1],
  });
  await field(page, "Alias").fill(alias);
  await finish(page, "Create");
  assert.equal(await count(), before + 1);
  await page.getByText(MARKUP).waitFor();
  await page.getByRole("link", { name: SecretId }).waitFor();

  await button(page, "Disable key").click();
  await page.getByRole("dialog").getByText("1 secret uses this key").waitFor();
  assert.equal(await state(), "Enabled");
  await finish(page, "Disable");
  assert.equal(await state(), "Disabled");
  await choose(page, "More actions", "Schedule deletion");
  assert.ok(await button(page.getByRole("dialog"), "Schedule deletion").isDisabled());
  await field(page, `Type ${alias} to confirm`).fill(alias);
  await finish(page, "Schedule deletion");
  assert.equal(await state(), "PendingDeletion");
  await button(page, "Cancel deletion").click();
  await finish(page, "Keep the key");
  await button(page, "Enable key").click();
  await finish(page, "Enable");
  await t.api.secrets("GetSecretValue", { SecretId });
});

slowTest("a key's aliases, rotation, policy, grants and replicas are changed", async (t) => {
  const { KeyId } = (await t.api.kms("CreateKey", { MultiRegion: true })).KeyMetadata;
  const alias = t.unique("name");
  await t.api.kms("CreateGrant", { KeyId, GranteePrincipal: `arn:aws:iam::${ACCOUNT}:role/deploy`, Operations: ["Decrypt"] });
  const user = await t.user(
    { Action: "kms:*", Resource: [`arn:aws:kms:*:${ACCOUNT}:key/${KeyId}`, `arn:aws:kms:*:${ACCOUNT}:alias/${alias}`] },
    { Action: ["kms:ListAliases", "kms:CreateKey"] },
  );
  const page = await t.signIn({ user, route: `keys/${KeyId}` });
  await button(page, "Add alias").click();
  await field(page, "Alias").fill(alias);
  await finish(page, "Add");
  await button(page, `Delete alias/${alias}`).click();
  await finish(page, "Delete");
  assert.deepEqual((await t.api.kms("ListAliases", { KeyId })).Aliases, []);

  await choose(page, "Change the rotation", "Set schedule");
  await field(page, "Days between rotations").fill("180");
  await finish(page, "Save");
  await page.getByText("Every 180 days").waitFor();
  await choose(page, "Change the rotation", "Rotate now");
  await finish(page, "Rotate");
  await choose(page, "Change the rotation", "Turn off");
  await finish(page, "Turn off");
  assert.equal((await t.api.kms("GetKeyRotationStatus", { KeyId })).KeyRotationEnabled, false);

  const read = async () => (await t.api.kms("GetKeyPolicy", { KeyId })).Policy;
  const original = await read();
  for (const isRaced of [true, false]) {
    await button(page, "Edit").click();
    await field(page, "Document").fill(original.replace("key-default-1", "mine"));
    if (isRaced) {
      await t.api.kms("PutKeyPolicy", { KeyId, Policy: original.replace("key-default-1", "theirs") });
      await button(page, "Save").click();
      await page.getByText("Somebody else changed the policy").waitFor();
      await button(page, "Cancel").click();
    }
    await finish(page, isRaced ? "Discard" : "Save");
    assert.match(await read(), isRaced ? /theirs/ : /mine/);
  }

  await button(page, "Revoke").click();
  await finish(page, "Revoke");
  await page.getByText("The key has no grants.").waitFor();
  await button(page, "Add replica").click();
  await field(page, "Region").fill(EUROPE);
  await finish(page, "Add replica");
  await page.getByRole("link", { name: EUROPE }).click();
  await page.getByText("Rotation is set at the primary key.").waitFor();
});
