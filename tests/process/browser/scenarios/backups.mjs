// The page Backups.
import assert from "node:assert/strict";
import { renameSync, writeFileSync } from "node:fs";
import { assertNoDenials, EAST, eventually, MARKUP, operationOf, slowTest, test, view } from "../harness.mjs";

const OWN_TARGET = { names: [EAST], backups: true };

const statusOf = (t) => t.api.admin("ReadBackupStatus");
const figure = (page, label) => page.locator(".stat").filter({ hasText: label });

async function waitForFirstBackup(t) {
  await eventually(async () => {
    const { proven_ms: verified, running } = await statusOf(t);
    return verified !== undefined && running === undefined;
  });
}

/** Puts a file in the place of the target's folder, and writes a secret that cannot be backed up. */
async function breakTarget(t) {
  await waitForFirstBackup(t);
  renameSync(`${t.regions.folder}/backups`, `${t.regions.folder}/moved`);
  writeFileSync(`${t.regions.folder}/backups`, "");
  await t.api.secrets("CreateSecret", { Name: "late", SecretString: "1" });
  await eventually(async () => (await statusOf(t)).log_error);
}

view("status", { route: "backups", prepare: waitForFirstBackup });
view("no target", { route: "backups", regions: { names: [EAST] } });
view("failing", { route: "backups", regions: OWN_TARGET, prepare: breakTarget });

test("an operator starts a backup", async (t) => {
  await waitForFirstBackup(t);
  const before = await statusOf(t);
  const user = await t.user({ Action: ["redoubt:ReadBackupStatus", "redoubt:CreateBackup", "redoubt:ReadBackup"] });
  const page = await t.signIn({ user, route: "backups" });
  assert.equal(await figure(page, "Last verified").locator("time").count(), 1);
  await page.getByRole("button", { name: "Back up now" }).click();
  await page.getByText(/^Backed up \d+ secrets/).waitFor();
  assert.ok((await statusOf(t)).newest_ms > before.newest_ms);
  await assertNoDenials(t.regions, user);
});

slowTest("a broken target is never shown as fine", { regions: OWN_TARGET }, async (t) => {
  await breakTarget(t);
  const page = await t.signIn({ user: await t.user({ Action: "redoubt:ReadBackupStatus" }), route: "backups" });
  await page.getByText("Recent changes do not reach the target").waitFor();
  await figure(page, "Recent changes").getByText("Failing").waitFor();
  assert.equal(await page.getByRole("button", { name: "Back up now" }).count(), 0);
  assert.equal(await page.getByText("Intact").count(), 0);
  const root = await t.signIn({ route: "backups" });
  await root.getByRole("button", { name: "Back up now" }).click();
  await root.getByRole("alert").getByText("The backup has failed").waitFor();
});

slowTest("faults, unchecked objects and a missing leader are shown", async (t) => {
  const page = await t.signIn({ route: "backups" });
  const checked = { target: "/mnt", leads: true, backups: 2, checked_ms: Date.now(), log_lag_ms: 0 };
  const cases = [
    [{ faults: 1, damaged: true, unrepaired: true, fault: MARKUP }, MARKUP],
    [{ unread_objects: 1200 }, "1,200 not checked yet"],
    [{ locked_backups: 1 }, "1 backup could not be checked"],
    [{ log_lag_ms: undefined, checked_ms: undefined, complete_since_ms: Date.now() }, "Except for recent changes"],
    [{ leads: false }, "The state of the backups is unknown"],
  ];
  for (const [members, text] of cases) {
    await page.route("**/", (route) =>
      operationOf(route.request()) === "redoubt.ReadBackupStatus" ? route.fulfill({ json: { ...checked, ...members } }) : route.fallback(),
    );
    await page.getByText(text).waitFor();
    assert.equal(await page.getByText("Intact", { exact: true }).count(), 0);
  }
});

/** Returns the time before a user was deleted, in the form of the page's field. */
async function makeMistake(t) {
  await waitForFirstBackup(t);
  const document = { Version: "2012-10-17", Statement: { Effect: "Allow", Action: "kms:Decrypt", Resource: "*", Condition: { StringEquals: { "aws:Referer": MARKUP } } } };
  await t.api.iam("CreateUser", { UserName: "gone" });
  await t.api.iam("PutUserPolicy", { UserName: "gone", PolicyName: "own", PolicyDocument: JSON.stringify(document) });
  const since = Math.ceil(Date.now() / 1000) * 1000 + 1000;
  await eventually(() => Date.now() > since);
  await t.api.iam("DeleteUserPolicy", { UserName: "gone", PolicyName: "own" });
  await t.api.iam("DeleteUser", { UserName: "gone" });
  await t.api.secrets("CreateSecret", { Name: "newcomer", SecretString: "1" });
  await eventually(async () => (await statusOf(t)).log_lag_ms === 0);
  return new Date(since).toISOString().replace(/(:00)?\.000Z$/, "");
}

async function compare(page, since) {
  await page.getByLabel("Since (UTC)").fill(since);
  await page.getByRole("button", { name: "Compare" }).click();
}

test("an administrator sees what has changed since a time", { regions: OWN_TARGET }, async (t) => {
  const since = await makeMistake(t);
  const page = await t.signIn({ route: "backups" });
  t.allow(/cannot be restored to that time/);
  await compare(page, "2020-01-01T00:00");
  await page.getByRole("alert").getByText("The comparison has failed").waitFor();
  await compare(page, since);
  const row = page.getByRole("row").filter({ hasText: "user/gone" });
  await row.getByText("Brings it back").waitFor();
  await row.getByText("+ inline policy own: Allow kms:Decrypt on * if").waitFor();
  assert.equal(await row.locator("img, script").count(), 0);
  await page.getByRole("row").filter({ hasText: "secret/newcomer" }).getByText("Leaves it: it is new").waitFor();
  await page.getByText(`redoubt backup undo everything --at ${since}`).waitFor();

  // The list has the policies of all accounts, so its permission alone is not enough.
  const user = await t.user({ Action: "redoubt:*" });
  const limited = await t.signIn({ user, route: "backups" });
  await limited.getByText("Last verified").waitFor();
  assert.equal(await limited.getByRole("button", { name: "Compare" }).count(), 0);
  await assertNoDenials(t.regions, user);
});

let mistakeAt;
view("changes", {
  route: "backups",
  regions: OWN_TARGET,
  prepare: async (t) => void (mistakeAt = await makeMistake(t)),
  open: async (page) => {
    await compare(page, mistakeAt);
    await page.getByRole("table", { name: "Changes" }).waitFor();
  },
});
