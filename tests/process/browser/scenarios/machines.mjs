// The page of machines.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { eventually, go, slowTest, view } from "../harness.mjs";

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const row = (page, name) => page.getByRole("row").filter({ hasText: name });

async function fillInvitation(page, role = "web") {
  await page.getByLabel("Machine name").fill("web-3");
  await page.getByLabel("Role", { exact: true }).fill(role);
  await page.getByLabel("Secrets to read").fill("app/* shared/ca");
}

async function enrol(t, name, words) {
  const line = /redoubt-machine1-[^'\s]+/.exec(await t.regions.redoubt(words))[0];
  await t.regions.redoubt(["machine", "enrol", "--dir", `${t.regions.folder}/${name}`, "--start", "no"], line);
}

view("list", { route: "machines" });
view("empty", { route: "machines", regions: {} });
view("invitation", { route: "machines?form=invite", open: (page) => fillInvitation(page) });

slowTest("the command of the form invites a machine, and the page revokes it", { regions: {} }, async (t) => {
  const page = await t.signIn({ route: "machines?form=invite" });
  await page.getByLabel("Where you run the command").selectOption("elsewhere");
  const shellWords = async () =>
    execFileSync("sh", ["-c", `printf '%s\\n' ${await page.locator("pre").innerText()}`])
      .toString()
      .split("\n");
  await fillInvitation(page, "a'b $HOME");
  assert.ok((await shellWords()).includes("a'b $HOME"));
  await fillInvitation(page);
  assert.match(await page.locator("pre").innerText(), / --role web --secret 'app\/\*' /);
  await enrol(t, "web-3", (await shellWords()).slice(1, -1));
  await button(page, "Close").click();
  await row(page, "web-3").getByText("Healthy").waitFor();

  await button(page, "Revoke web-3").click();
  assert.ok(await button(page, "Revoke").isDisabled());
  await page.getByLabel("Type web-3 to confirm").fill("web-3");
  await button(page, "Revoke").click();
  await page.getByText("No machines yet").waitFor();
});

slowTest("a machine that does not renew is not healthy", { regions: {} }, async (t) => {
  const invite = (name, lifetime) => ["machine", "invite", name, "--role", "web", "--secret", "app/*", "--lifetime", lifetime];
  await enrol(t, "late", invite("late", "6m"));
  await enrol(t, "fresh", invite("fresh", "7d"));
  const page = await t.signIn();
  // This is past the renewal and its grace, and near enough to the server's time for a signature.
  await page.clock.setFixedTime(Date.now() + 200_000);
  await go(page, "machines?show=attention");
  await row(page, "late").getByText("Renewal overdue").waitFor();
  assert.equal(await row(page, "fresh").count(), 0);
});

slowTest("the pages follow a new public URL", { regions: {} }, async (t) => {
  const page = await t.signIn();
  const former = new URL(page.url()).origin;
  const current = former.replace("127.0.0.1", "localhost");
  await t.regions.redoubt(["config", "set", `api.public_url=${former}`]);
  await t.regions.redoubt(["secret", "put", "app/db"], "value");
  await enrol(t, "idle", ["machine", "invite", "idle", "--role", "web", "--secret", "app/*", "--url", `us-east-1=${former}`]);
  await t.regions.redoubt(["config", "set", `api.public_url=${current},${former}`]);
  await eventually(async () => (await t.regions.redoubt(["machine", "list"])).includes("outdated"), "the node to apply the settings");
  await go(page, "machines?show=attention");
  await row(page, "idle").getByText("Outdated").waitFor();
  await go(page, "secrets/app%2Fdb");
  await page.locator(".code-block pre").getByText(current).waitFor();
});
