// The form "Grant access". The tests check what the grantee can do afterwards.
import assert from "node:assert/strict";
import { ACCOUNT, assertNoDenials, COMPANY, EUROPE, eventually, go, MARKUP, policy, settle } from "../harness.mjs";
import { operationOf, slowTest, task, test, view, WEST } from "../harness.mjs";

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const field = (page, label) => page.getByRole("dialog").getByLabel(label, { exact: true });
const inlineNames = async (t, UserName) => (await t.api.iam("ListUserPolicies", { UserName })).PolicyNames;
const create = (api, Name, more = {}) => api.secrets("CreateSecret", { Name, SecretString: "1", ...more });
const denied = (request) => assert.rejects(request, (error) => /^AccessDenied/.test(error.code) || /Access to KMS/.test(error.message));

async function submit(page) {
  await button(page, "Grant").click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function fill(page, name, prefix, ...choices) {
  await go(page, `access/users/${name}?form=grant`);
  await field(page, "Prefix").fill(prefix);
  for (const choice of choices) await page.getByRole("dialog").getByLabel(choice).click();
}

view("form", {
  route: "access?form=grant",
  open: async (page) => {
    await field(page, "Grant to").fill("payments-api");
    await field(page, "Prefix").fill("payments/");
    await page.getByText(/\d+ secrets match/).waitFor();
  },
});
view("preview", {
  route: `access?grant=${COMPANY.longName}`,
  open: async (page) => {
    await page.getByLabel(/^Read and write/).check();
    await page.getByText("Preview the policy").click();
    await page.getByText("This secret exists").waitFor();
  },
});

task("grant a prefix", {
  prepare: async (t) => {
    const prefix = `${t.unique("team")}/`;
    await create(t.api, `${prefix}db`);
    return { prefix, grantee: await t.user() };
  },
  rights: ({ grantee }) => [{ Action: "iam:PutUserPolicy", Resource: `arn:aws:iam::${ACCOUNT}:user/${grantee.name}` }],
  act: async (page, { prefix, grantee }) => {
    await page.getByRole("link", { name: "Access", exact: true }).click();
    await button(page, "Grant access").click();
    await field(page, "Grant to").fill(grantee.name);
    await field(page, "Prefix").fill(prefix);
    await page.getByLabel(/^Read and write/).click();
    await submit(page);
  },
  check: (page, { prefix, grantee }, t) => t.api.as(grantee).secrets("PutSecretValue", { SecretId: `${prefix}db`, SecretString: "2" }),
});

test("a writer can do exactly what was granted", async (t) => {
  const stem = t.unique("team");
  const [SecretId, grantee] = [`${stem}-a/db`, await t.user()];
  const newKey = async (region) => (await t.api.in(region ?? t.api.region).kms("CreateKey")).KeyMetadata.Arn;
  const [KmsKeyId, replicaKey] = [await newKey(), await newKey(WEST)];
  const first = await create(t.api, SecretId, { KmsKeyId, AddReplicaRegions: [{ Region: WEST, KmsKeyId: replicaKey }] });
  // The ARN of the secret named `stem` begins with the prefix, although its name does not.
  await create(t.api, stem, { KmsKeyId });
  const page = await t.signIn();
  await fill(page, grantee.name, `${stem}-`, /^Read and write/);
  await page.getByText(`1 secret matches in us-east-1: ${SecretId}.`).waitFor();
  await submit(page);

  const api = t.api.as(grantee);
  const draft = await api.secrets("PutSecretValue", { SecretId, SecretString: "2", VersionStages: ["draft"] });
  const move = { VersionStage: "AWSCURRENT", RemoveFromVersionId: first.VersionId, MoveToVersionId: draft.VersionId };
  await api.secrets("UpdateSecretVersionStage", { SecretId, ...move });
  await api.secrets("UpdateSecret", { SecretId, Description: "Changed" });
  await api.secrets("ListSecretVersionIds", { SecretId });
  await eventually(async () => (await api.in(WEST).secrets("GetSecretValue", { SecretId })).SecretString === "2");
  await create(api, `${stem}-new`, { KmsKeyId });
  await eventually(() => create(api.in(EUROPE), `${stem}-europe`));
  assert.deepEqual((await api.secrets("BrowseSecrets")).SecretList.map(({ Name }) => Name).sort(), [SecretId, `${stem}-new`]);

  const ResourcePolicy = JSON.stringify(policy({ Principal: { AWS: ACCOUNT }, Action: "secretsmanager:*" }));
  const [Tags, AddReplicaRegions] = [[{ Key: "team", Value: "other" }], [{ Region: EUROPE }]];
  const refused = [
    ["GetSecretValue", { SecretId: stem }],
    ["CreateSecret", { Name: `${stem}x`, SecretString: "1" }],
    ["CreateSecret", { Name: `${stem}-tagged`, SecretString: "1", Tags }],
    ["CreateSecret", { Name: `${stem}-copied`, SecretString: "1", AddReplicaRegions }],
    ["ListSecrets", {}],
    ["UpdateSecret", { SecretId, KmsKeyId: await newKey() }],
    ["UpdateSecret", { SecretId, KmsKeyId: "" }],
    ["PutResourcePolicy", { SecretId, ResourcePolicy }],
    ["TagResource", { SecretId, Tags }],
    ["RotateSecret", { SecretId }],
    ["ReplicateSecretToRegions", { SecretId, AddReplicaRegions }],
    ["DeleteSecret", { SecretId }],
  ];
  for (const [operation, input] of refused) await denied(api.secrets(operation, input));
  await denied(api.kms("GenerateDataKey", { KeyId: KmsKeyId, KeySpec: "AES_256", EncryptionContext: { SecretARN: first.ARN } }));

  await page.getByRole("link", { name: `Read and write secrets that begin with ${stem}-` }).waitFor();
  await page.getByRole("button", { name: /^Revoke grant-write/ }).click();
  await button(page, "Revoke").click();
  await page.getByText("No policies yet").waitFor();
  await denied(api.secrets("GetSecretValue", { SecretId }));
});

test("a grant or a group that is deleted while the page loads does not hide the other policies", async (t) => {
  t.allow(/NoSuchEntity/);
  const [UserName, GroupName] = [(await t.user()).name, t.unique("gone")];
  const PolicyDocument = JSON.stringify(policy({ Action: "secretsmanager:ListSecrets" }));
  for (const PolicyName of ["kept", "grant-gone"]) await t.api.iam("PutUserPolicy", { UserName, PolicyName, PolicyDocument });
  await t.api.iam("CreateGroup", { GroupName });
  await t.api.iam("AddUserToGroup", { GroupName, UserName });
  const before = {
    GetUserPolicy: () => t.api.iam("DeleteUserPolicy", { UserName, PolicyName: "grant-gone" }),
    ListGroupPolicies: () => t.api.iam("RemoveUserFromGroup", { GroupName, UserName }).then(() => t.api.iam("DeleteGroup", { GroupName })),
  };
  const page = await t.signIn({ route: "no-such-page" });
  await page.route("**", async (route) => {
    await before[operationOf(route.request())]?.();
    await route.fallback();
  });
  await go(page, `access/users/${UserName}`);
  await page.getByRole("link", { name: "kept", exact: true }).waitFor();
  assert.equal(await page.getByText("grant-gone").count(), 0);
  await assert.rejects(t.api.iam("GetGroup", { GroupName }), { code: "NoSuchEntity" });
});

slowTest("a writer finds and edits a secret in the console", async (t) => {
  const [prefix, grantee] = [`${t.unique("team")}/`, await t.user()];
  const SecretId = `${prefix}db`;
  await create(t.api, SecretId, { SecretString: '{"host":"old"}', KmsKeyId: "alias/payments" });
  const page = await t.signIn();
  await fill(page, grantee.name, prefix, /^Read and write/);
  await submit(page);

  const theirs = await t.signIn({ user: grantee });
  await theirs.getByRole("link", { name: SecretId }).first().click();
  await button(theirs, "Edit").click();
  await theirs.getByLabel("Value of host", { exact: true }).click();
  await theirs.keyboard.press("ControlOrMeta+A");
  await theirs.keyboard.type("new\n");
  await button(theirs.getByRole("dialog"), "Save").click();
  await theirs.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal((await t.api.secrets("GetSecretValue", { SecretId })).SecretString, '{"host":"new"}');
  await assertNoDenials(t.regions, grantee);
});

test("the command line writes the same grants as the form", async (t) => {
  const [stem, name] = [t.unique("team"), t.unique("colleague")];
  const redoubt = (...words) => t.regions.redoubt([...words, "--endpoint", t.regions.origin]);
  await Promise.all([`${stem}/db`, `${stem}x/db`].map((each) => create(t.api, each, { KmsKeyId: "alias/payments" })));
  await redoubt("user", "create", name, "--secret", `${stem}/*`);
  await redoubt("access", "grant", "--user", name, "--secret", `${stem}-one`, "--write");
  const page = await t.signIn({ route: `access/users/${name}` });
  await page.getByRole("link", { name: `Read secrets that begin with ${stem}/` }).waitFor();
  await page.getByRole("link", { name: new RegExp(`^Read and write .*${stem}-one`) }).waitFor();
  await redoubt("access", "grant", "--user", name, "--secret", `${stem}/*`, "--write");
  await page.reload();
  await page.getByRole("link", { name: `Read and write secrets that begin with ${stem}/` }).waitFor();

  const user = await t.regions.createKey(name);
  const theirs = await t.signIn({ user, route: "secrets" });
  assert.deepEqual(await theirs.locator(".secret-name").allTextContents(), [`${stem}/db`]);
  await theirs.getByRole("link", { name: `${stem}/db` }).click();
  await button(theirs, "Open value").click();
  await settle(theirs);
  await assertNoDenials(t.regions, user);
});

slowTest("a reader of one secret reads only that one", async (t) => {
  const [name, group, grantee] = [t.unique("one/db"), t.unique("readers"), await t.user()];
  await Promise.all([name, `${name}2`, `${name}-abcdef`].map((each) => create(t.api, each)));
  await t.api.iam("CreateGroup", { GroupName: group });
  await t.api.iam("AddUserToGroup", { GroupName: group, UserName: grantee.name });
  const page = await t.signIn({ route: `access?grant=${name}` });
  await field(page, "Grant to").fill(group);
  assert.equal(await field(page, "Type").inputValue(), "Group");
  await submit(page);

  const api = t.api.as(grantee);
  await api.secrets("GetSecretValue", { SecretId: name });
  await denied(api.secrets("PutSecretValue", { SecretId: name, SecretString: "2" }));
  await denied(api.secrets("GetSecretValue", { SecretId: `${name}2` }));
  await denied(api.secrets("GetSecretValue", { SecretId: (await t.api.secrets("DescribeSecret", { SecretId: `${name}-abcdef` })).ARN }));
  await go(page, `access/users/${grantee.name}`);
  await page.getByRole("cell", { name: `Read the secret ${name} From the group ${group}` }).waitFor();
  const theirs = await t.signIn({ user: grantee, route: "secrets" });
  await theirs.getByRole("link", { name }).first().waitFor();
});

slowTest("the options decide about keys and the audit trail", async (t) => {
  const [prefix, grantee] = [`${t.unique("team")}/`, await t.user()];
  await create(t.api, `${prefix}plain`);
  await create(t.api, `${prefix}sealed`, { KmsKeyId: "alias/payments" });
  const page = await t.signIn();
  await fill(page, grantee.name, prefix, /^Use the account's KMS keys/, /^See who reads them/);
  await submit(page);
  const { ARN } = await t.api.as(grantee).secrets("GetSecretValue", { SecretId: `${prefix}plain` });
  for (const operation of ["AuditSecretUse", "AuditSecretAccess"]) {
    await t.api.as(grantee).admin(operation, { secret: ARN });
    await denied(t.api.as(grantee).admin(operation, { secret: COMPANY.busy }));
  }
  await denied(t.api.as(grantee).secrets("GetSecretValue", { SecretId: `${prefix}sealed` }));
});

slowTest("a prefix is text", async (t) => {
  const grantee = await t.user();
  const page = await t.signIn();
  await fill(page, grantee.name, "");
  for (const prefix of ["", " ", "*", "app/*", "a?p", "${aws:username}/", 'a","*', "a:b", "\u202eapp", "x".repeat(513), MARKUP]) {
    await field(page, "Prefix").fill(prefix);
    assert.ok(await button(page, "Grant").isDisabled(), prefix);
  }
  await field(page, "Prefix").fill("app");
  await page.getByText("This also covers names such as app2.").waitFor();
});

slowTest("a grant replaces no policy, and moves to a managed policy at the size limit", async (t) => {
  t.allow(/PutUserPolicy 409/);
  const [stem, grantee] = [t.unique("full"), await t.user()];
  const page = await t.signIn();
  const grant = async (prefix) => {
    await fill(page, grantee.name, prefix, /^Read and write/);
    await submit(page);
    await settle(page);
  };
  await grant(`${stem}/a/`);
  await grant(`${stem}/a/`);
  await page.getByText("has this grant already").waitFor();
  // This prefix yields the same readable part of a policy's name.
  await grant(`${stem}.a/`);
  assert.equal((await inlineNames(t, grantee.name)).length, 2);

  const helper = await t.user({ Action: "iam:PutUserPolicy" });
  const limited = await t.signIn({ user: helper });
  await fill(limited, grantee.name, `${stem}/b/`, /^Read and write/);
  await button(limited, "Grant").click();
  await limited.getByText("would exceed IAM's limit of 2,048 characters").waitFor();
  await assertNoDenials(t.regions, helper);

  await grant(`${stem}/b/`);
  await create(t.api.as(grantee), `${stem}/b/db`);
  await page.getByRole("button", { name: new RegExp(`^Revoke grant-write-${stem}\\.b`) }).click();
  await button(page, "Revoke").click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await denied(create(t.api.as(grantee), `${stem}/b/other`));
  assert.ok((await t.api.iam("ListPolicies", { Scope: "Local" })).Policies.every(({ PolicyName }) => !PolicyName.includes(stem)));
});

slowTest("an edited grant is no longer put into words", async (t) => {
  const grantee = await t.user();
  const page = await t.signIn();
  await fill(page, grantee.name, "edited/");
  await submit(page);
  await page.getByRole("link", { name: "Read secrets that begin with edited/" }).click();
  const text = await field(page, "Document").inputValue();
  await field(page, "Document").fill(text.replace("secretsmanager:DescribeSecret", "secretsmanager:*"));
  await button(page, "Save").click();
  await page.getByRole("link", { name: /^grant-read-edited-/ }).waitFor();
});

slowTest("a grant to a group or a role reaches its callers, and revoking it leaves the other grants", async (t) => {
  const [stem, member, outsider] = [t.unique("team"), await t.user(), await t.user({ Action: "sts:AssumeRole" })];
  const AssumeRolePolicyDocument = JSON.stringify({
    Version: "2012-10-17",
    Statement: [{ Effect: "Allow", Action: "sts:AssumeRole", Principal: { AWS: ACCOUNT } }],
  });
  await t.api.iam("CreateGroup", { GroupName: `${stem}-group` });
  await t.api.iam("AddUserToGroup", { GroupName: `${stem}-group`, UserName: member.name });
  const { Role } = await t.api.iam("CreateRole", { RoleName: `${stem}-role`, AssumeRolePolicyDocument });
  const { Credentials } = await t.api.as(outsider).sts("AssumeRole", { RoleArn: Role.Arn, RoleSessionName: "test" });
  const session = { id: Credentials.AccessKeyId, secret: Credentials.SecretAccessKey, token: Credentials.SessionToken };
  for (const folder of ["a", "b", "c"]) await create(t.api, `${stem}/${folder}/db`);
  const page = await t.signIn();

  for (const [kind, key] of Object.entries({ group: member, role: session })) {
    const read = (folder) => t.api.as(key).secrets("GetSecretValue", { SecretId: `${stem}/${folder}/db` });
    for (const folder of ["a", "b"]) {
      await go(page, "access?form=grant");
      await field(page, "Grant to").fill(`${stem}-${kind}`);
      await field(page, "Prefix").fill(`${stem}/${folder}/`);
      await submit(page);
      await read(folder);
    }
    await denied(read("c"));
    await denied(t.api.as(key).secrets("PutSecretValue", { SecretId: `${stem}/a/db`, SecretString: "2" }));
    await go(page, `access/${kind}s/${stem}-${kind}`);
    await page.getByRole("button", { name: `Revoke grant-read-${stem}.a-` }).click();
    await button(page.getByRole("dialog"), "Revoke").click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await denied(read("a"));
    await read("b");
  }
});
