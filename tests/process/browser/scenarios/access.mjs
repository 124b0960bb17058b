// Users, groups, roles and policies. grants.mjs tests the form "Grant access".
import assert from "node:assert/strict";
import { ACCOUNT, assertNoDenials, COMPANY, EAST, go, MARKUP, policy, secretArn, settle, slowTest, test, view, WEST } from "../harness.mjs";

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const field = (page, label) => page.getByRole("dialog").getByLabel(label, { exact: true });
const policyRoute = (arn) => `access/policies/${encodeURIComponent(arn)}`;
const allowing = (name) => JSON.stringify(policy({ Action: "secretsmanager:GetSecretValue", Resource: secretArn(name) }));
const PAYMENTS_READ = `arn:aws:iam::${ACCOUNT}:policy/payments-read`;

async function finish(page, label) {
  await button(page.getByRole("dialog"), label).click();
  await page.waitForFunction(() => document.querySelector("dialog") === null);
  await settle(page);
}

async function choose(page, menu, item) {
  await button(page, menu).click();
  await button(page.locator(":popover-open"), item).click();
}

/** Asserts that `start` alone and cancelling change nothing, and that confirming does. */
async function confirms(page, start, label, read, typed) {
  const before = await read();
  await start();
  await finish(page, "Cancel");
  assert.deepEqual(await read(), before);
  await start();
  if (typed !== undefined) {
    assert.ok(await button(page.getByRole("dialog"), label).isDisabled());
    await field(page, `Type ${typed} to confirm`).fill(typed);
  }
  await finish(page, label);
  assert.notDeepEqual(await read(), before);
}

/** Saves in the open editor after somebody else has changed the policy, and asserts that their change stays. */
async function losesNoUpdate(page, mine, changeBeside, read) {
  await field(page, "Document").fill(mine);
  await changeBeside();
  const theirs = await read();
  await button(page, "Save").click();
  await page.getByText("Somebody else changed the policy").waitFor();
  assert.deepEqual(await read(), theirs);
  await button(page, "Cancel").click();
  await finish(page, "Discard");
}

view("users", { route: "access" });
view("policies", { route: "access/policies" });
view("no roles", { route: "access/roles", regions: {} });
view("user", { route: `access/users/alice?check=secretsmanager:GetSecretValue&secret=${COMPANY.busy}` });
view("grants", {
  route: "access/users/dmitri",
  regions: { company: true },
  prepare: async (t) => {
    const page = await t.signIn({ route: "access/users/dmitri?form=grant" });
    await field(page, "Prefix").fill("search/");
    await finish(page, "Grant");
  },
});
view("group", { route: "access/groups/developers" });
view("role", { route: "access/roles/deploy" });
view("without rights", { route: "access/users/bob", as: "erin" });
view("policy", { route: policyRoute(PAYMENTS_READ) });
view("policy editor", { route: policyRoute(PAYMENTS_READ), open: (page) => button(page, "Edit").click() });
view("attach", { route: "access/users/bob", open: (page) => button(page, "Attach policy").click() });
view("new role", { route: "access/roles?form=new" });

test("a permission is explained", async (t) => {
  const page = await t.signIn({ route: "access/users/reporting-job" });
  await page.getByLabel("Secret", { exact: true }).fill(COMPANY.plain);
  await button(page, "Check").click();
  await page.getByText("No policy of reporting-job allows it.").waitFor();
  assert.equal(await page.getByText(/statement \d/).count(), 0);
  await page.getByLabel("Secret", { exact: true }).fill(COMPANY.busy);
  assert.equal(await page.getByText("Denied", { exact: true }).count(), 0);
  await button(page, "Check").click();
  await page.getByText("reporting-job may do this.").waitFor();
  await page.getByText("statement 1 of reporting-job's inline policy ledger").waitFor();
});

slowTest("inline policies lose no update", async (t) => {
  const who = { UserName: (await t.user()).name };
  const read = async () => decodeURIComponent((await t.api.iam("GetUserPolicy", { ...who, PolicyName: "first" })).PolicyDocument);
  const page = await t.signIn({ route: `access/users/${who.UserName}` });
  await button(page, "New inline policy").click();
  await field(page, "Name").fill("first");
  await finish(page, "Save");
  assert.match(JSON.parse(await read()).Statement[0].Resource, /:secret:SECRET-NAME-\?{6}$/);
  await button(page, "New inline policy").click();
  await field(page, "Name").fill("first");
  await button(page, "Save").click();
  await page.getByText("has a policy named first already").waitFor();
  await finish(page, "Cancel");

  // Editing keeps a number that JavaScript would round, and an escape that IAM would refuse as a character.
  const exact = allowing("theirs").replace("}]", ',"Condition":{"StringEquals":{"aws:userid":[9007199254740993,"\\u4e2d{,"]}}}]');
  await page.getByRole("link", { name: "first" }).click();
  await losesNoUpdate(
    page,
    allowing("mine"),
    () => t.api.iam("PutUserPolicy", { ...who, PolicyName: "first", PolicyDocument: exact }),
    read,
  );
  await page.getByRole("link", { name: "first" }).click();
  await field(page, "Document").fill((await field(page, "Document").inputValue()).replace("theirs", "ours"));
  await finish(page, "Save");
  assert.equal((await read()).replace(/\s/g, ""), exact.replace("theirs", "ours"));
  await confirms(
    page,
    () => button(page, "Delete first").click(),
    "Delete",
    () => t.api.iam("ListUserPolicies", who),
    "first",
  );
});

slowTest("an administrator's deactivation ends the key's sessions", async (t) => {
  const user = await t.user({ Action: "secretsmanager:ListSecrets" });
  const { Credentials } = await t.api.as(user).sts("GetSessionToken");
  const session = t.api.as({ id: Credentials.AccessKeyId, secret: Credentials.SecretAccessKey, token: Credentials.SessionToken });
  const works = () => session.sts("GetCallerIdentity").then(Boolean, () => false);
  const page = await t.signIn({ route: `access/users/${user.name}` });
  await confirms(page, () => choose(page, `Actions for ${user.id}`, "Deactivate"), "Deactivate", works);
  await choose(page, `Actions for ${user.id}`, "Activate");
  await finish(page, "Activate");
  assert.equal(await works(), false);
});

slowTest("a user's keys, policies, boundary, groups and sessions", async (t) => {
  const [name, group] = [t.unique("person"), t.unique("crew")];
  const who = { UserName: name };
  await t.api.iam("CreateGroup", { GroupName: group });
  const user = await t.user({ Action: ["iam:*", "redoubt:SignOutPerson"] });
  const page = await t.signIn({ user, route: "access/users", permissions: ["clipboard-read", "clipboard-write"] });
  await button(page, "New user").click();
  await field(page, "Name").fill(name);
  await finish(page, "Create");

  await button(page, "New access key").click();
  await button(page, "Copy the secret").click();
  await page.getByText("Copied to the clipboard.").waitFor();
  const keys = async () => (await t.api.iam("ListAccessKeys", who)).AccessKeyMetadata;
  const key = { id: (await keys())[0].AccessKeyId, secret: await page.evaluate(() => window.navigator.clipboard.readText()) };
  assert.ok(!(await page.content()).includes(key.secret));
  await finish(page, "Done");
  await page.getByText("No use recorded").waitFor();
  const { Credentials } = await t.api.as(key).sts("GetSessionToken");
  await go(page, "access/users");
  await go(page, `access/users/${name}`);
  await page.getByText("(sts, us-east-1)").waitFor();

  const session = t.api.as({ id: Credentials.AccessKeyId, secret: Credentials.SecretAccessKey, token: Credentials.SessionToken });
  const works = () => session.sts("GetCallerIdentity").then(Boolean, () => false);
  await confirms(page, () => choose(page, "More actions", "End sessions"), "End sessions", works);
  await confirms(page, () => choose(page, `Actions for ${key.id}`, "Deactivate"), "Deactivate", keys);
  await confirms(page, () => choose(page, `Actions for ${key.id}`, "Delete"), "Delete", keys, name);

  const pick = (start, label, value) => async () => {
    await start();
    await field(page, label).fill(value.slice(1));
    await page.getByRole("radio", { name: new RegExp(`^${value}`) }).check();
  };
  const attach = pick(() => button(page, "Attach policy").click(), "Policy", "RedoubtViewer");
  const attached = () => t.api.iam("ListAttachedUserPolicies", who);
  await confirms(page, attach, "Attach", attached);
  await confirms(page, () => button(page, "Detach RedoubtViewer").click(), "Detach", attached);
  const boundary = (item) => () => choose(page, "Change the permissions boundary", item);
  await confirms(page, pick(boundary("Set boundary"), "Policy", "ReadOnlyAccess"), "Set boundary", () => t.api.iam("GetUser", who));
  await confirms(page, boundary("Remove boundary"), "Remove", () => t.api.iam("GetUser", who));
  const members = () => t.api.iam("GetGroup", { GroupName: group });
  await confirms(
    page,
    pick(() => button(page, "Add to group").click(), "Group", group),
    "Add",
    members,
  );
  await page.getByRole("link", { name: group }).click();
  await confirms(page, () => button(page, `Remove ${name} from ${group}`).click(), "Remove", members);
  await confirms(
    page,
    pick(() => button(page, "Add user").click(), "User", name),
    "Add",
    members,
  );

  await t.regions.createKey(name);
  await t.api.iam("AttachUserPolicy", { ...who, PolicyArn: "arn:aws:iam::aws:policy/RedoubtViewer" });
  await page.getByRole("link", { name }).click();
  const exists = () => t.api.iam("GetUser", who).then(Boolean, () => false);
  await confirms(page, () => choose(page, "More actions", "Delete user"), "Delete", exists, name);
});

slowTest("a deletion that lacks a right changes nothing", async (t) => {
  const victim = await t.user({ Effect: "Deny", Action: "secretsmanager:*" });
  const user = await t.user({ Action: ["iam:Get*", "iam:List*", "iam:DeleteUser", "iam:DeleteAccessKey"] });
  const page = await t.signIn({ user, route: `access/users/${victim.name}` });
  await choose(page, "More actions", "Delete user");
  await page.getByRole("dialog").getByRole("textbox").fill(victim.name);
  await button(page, "Delete").click();
  await page.getByText("Nothing was changed, because you lack the permission iam:DeleteUserPolicy").waitFor();
  await t.api.as(victim).sts("GetCallerIdentity");
  await assertNoDenials(t.regions, user);
});

slowTest("a role's trust policy loses no update, and the role is deleted with all that it has", async (t) => {
  const who = { RoleName: t.unique("role") };
  const trusting = (Sid) =>
    JSON.stringify({ Statement: [{ Sid, Effect: "Allow", Principal: { AWS: ACCOUNT }, Action: "sts:AssumeRole" }] });
  const read = async () => (await t.api.iam("GetRole", who)).Role.AssumeRolePolicyDocument;
  const page = await t.signIn({ route: "access/roles?form=new" });
  await field(page, "Name").fill(who.RoleName);
  await finish(page, "Create");
  await button(page, "Edit").click();
  await losesNoUpdate(
    page,
    trusting("Mine"),
    () => t.api.iam("UpdateAssumeRolePolicy", { ...who, PolicyDocument: trusting("Theirs") }),
    read,
  );
  await button(page, "Edit").click();
  await field(page, "Document").fill(trusting("Mine"));
  await finish(page, "Save");
  assert.match(await read(), /Mine/);

  await t.api.iam("CreateInstanceProfile", { InstanceProfileName: who.RoleName });
  await t.api.iam("AddRoleToInstanceProfile", { InstanceProfileName: who.RoleName, ...who });
  await t.api.iam("PutRolePolicy", { ...who, PolicyName: "own", PolicyDocument: allowing("own") });
  await confirms(
    page,
    () => choose(page, "More actions", "Delete role"),
    "Delete",
    () => read().catch(({ code }) => code),
    who.RoleName,
  );
});

slowTest("a managed policy is edited by versions", async (t) => {
  t.allow(/CreatePolicyVersion 40[09]/);
  const name = t.unique("managed");
  const created = await t.api.iam("CreatePolicy", { PolicyName: name, Path: "/a+b/", Description: MARKUP, PolicyDocument: allowing("1") });
  const PolicyArn = created.Policy.Arn;
  const add = () => t.api.iam("CreatePolicyVersion", { PolicyArn, PolicyDocument: allowing("theirs"), SetAsDefault: "true" });
  const versions = async () => {
    const { Versions } = await t.api.iam("ListPolicyVersions", { PolicyArn });
    return Versions.map((one) => one.VersionId + (one.IsDefaultVersion ? "!" : "")).sort();
  };
  for (let i = 0; i < 3; i++) await add();
  const page = await t.signIn({ route: `access/policies?q=${name}` });
  await page.getByRole("link", { name }).click();
  await page.getByText(MARKUP).waitFor();
  await button(page, "Edit").click();
  await losesNoUpdate(page, allowing("mine"), add, versions);

  await button(page, "Edit").click();
  await page.getByText("Saving deletes v1").waitFor();
  await field(page, "Document").fill("{");
  await button(page, "Save").click();
  await page.getByRole("alert").waitFor();
  assert.deepEqual(await versions(), ["v1", "v2", "v3", "v4", "v5!"]);
  await field(page, "Document").fill(allowing("mine"));
  await finish(page, "Save");
  assert.deepEqual(await versions(), ["v2", "v3", "v4", "v5", "v6!"]);
  await confirms(page, () => choose(page, "Actions for v3", "Put in effect"), "Put in effect", versions);
  await confirms(page, () => choose(page, "Actions for v2", "Delete"), "Delete", versions, "v2");

  const holder = { UserName: (await t.user()).name, PolicyArn };
  await t.api.iam("AttachUserPolicy", holder);
  await choose(page, "More actions", "Delete policy");
  await page.getByRole("dialog").getByRole("textbox").fill(name);
  await button(page, "Delete").click();
  await page.getByText("The policy is in use.").waitFor();
  assert.deepEqual(await versions(), ["v3!", "v4", "v5", "v6"]);
  await t.api.iam("DetachUserPolicy", holder);
  await finish(page, "Delete");
  await assert.rejects(versions(), { code: "NoSuchEntity" });

  await go(page, policyRoute("arn:aws:iam::aws:policy/RedoubtViewer"));
  await page.getByText("Built-in policies are read-only.").waitFor();
  assert.equal(await button(page, "Edit").count(), 0);
});

slowTest("thousands of users are listed and searched", { regions: {} }, async (t) => {
  const users = Object.fromEntries(Array.from({ length: 3000 }, (_, i) => [`user-${String(i).padStart(4, "0")}`, {}]));
  await t.api.admin("ApplyIdentities", {
    document: JSON.stringify({ accounts: { [ACCOUNT]: { users: { ...users, ["__proto__"]: {} } } } }),
  });
  const page = await t.signIn({ route: "access/users" });
  await button(page, "Next page").click();
  await page.getByText("51–100 of 3,001").waitFor();
  await page.getByLabel("Search users").fill("R-2999");
  await page.getByRole("link", { name: "user-2999" }).waitFor();
  assert.match(page.url(), /#access\/users\?q=R-2999$/);
  await page.getByLabel("Search users").fill("proto");
  await page.getByRole("link", { name: "__proto__" }).click();
  await page.getByText("__proto__ has no access keys.").waitFor();
});

slowTest("a person with few rights causes no denial, and is not told that there is nothing", async (t) => {
  const user = await t.user({ Action: ["iam:ListGroups", "iam:ListAccessKeys", "kms:ListKeys", "kms:DescribeKey"] });
  const page = await t.signIn({ user, route: "access" });
  await page.getByRole("link", { name: "developers" }).waitFor();
  for (const route of [
    "access/roles/deploy",
    policyRoute(PAYMENTS_READ),
    "machines",
    "keys",
    "keys/alias%2Fpayments",
    "access/users/alice",
  ]) {
    await go(page, route);
    await page
      .getByText(/you need/i)
      .first()
      .waitFor();
  }
  await page.getByText("Last use unknown").waitFor();
  assert.equal(await page.getByText(/No policies|is in no group|No use recorded/).count(), 0);
  await assertNoDenials(t.regions, user);
});

slowTest("a person is warned before they change their own access", async (t) => {
  const [user, other, GroupName] = [await t.user({ Action: "iam:*" }), await t.user({ Action: "iam:Get*" }), t.unique("admins")];
  const PolicyArn = (await t.api.iam("CreatePolicy", { PolicyName: GroupName, PolicyDocument: allowing("a") })).Policy.Arn;
  await t.api.iam("CreateGroup", { GroupName });
  await t.api.iam("AttachGroupPolicy", { GroupName, PolicyArn });
  await t.api.iam("AddUserToGroup", { GroupName, UserName: user.name });
  const page = await t.signIn({ user });
  const click = (name) => () => button(page, name).click();
  const cases = [
    [`access/users/${user.name}`, click("Delete rights"), 1],
    [`access/users/${user.name}`, () => choose(page, `Actions for ${user.id}`, "Deactivate"), 1],
    [`access/users/${user.name}`, click(`Remove ${user.name} from ${GroupName}`), 1],
    [`access/groups/${GroupName}`, click(`Detach ${GroupName}`), 1],
    [policyRoute(PolicyArn), click("Edit"), 1],
    [`access/users/${other.name}`, click("Delete rights"), 0],
    [policyRoute(PAYMENTS_READ), click("Edit"), 0],
  ];
  for (const [route, open, warnings] of cases) {
    await go(page, route);
    await open();
    await settle(page);
    assert.equal(await page.getByText("This changes your own access").count(), warnings, route);
    await finish(page, "Cancel");
  }
});

slowTest("a change shows in a region that copies the identities", { regions: {} }, async (t) => {
  t.allow(/NoSuchEntity/); // the copy has not arrived yet
  const page = await t.signIn({ route: `access/users?region=${WEST}` });
  await t.regions.control("faults", { delay: [EAST, WEST], time: "100ms" });
  await button(page, "New user").click();
  await field(page, "Name").fill("newcomer");
  await finish(page, "Create");
  await page.getByText("No policies yet").waitFor();
  await button(page, "Grant access").click();
  await field(page, "Prefix").fill("team/");
  await finish(page, "Grant");
  await page.getByRole("link", { name: "Read secrets that begin with team/" }).waitFor();
});

test("the list of users shows their groups and policies", async (t) => {
  const page = await t.signIn({ route: "access/users" });
  await page.getByRole("row", { name: /^alice developers, payments-team None / }).waitFor();
  await page.getByRole("row", { name: /^carol None AdministratorAccess / }).waitFor();
});
