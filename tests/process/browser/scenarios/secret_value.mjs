// Reading and editing a secret's value.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { assertNoDenials, COMPANY, eventually, go, MARKUP, operationOf, REGIONS, secretArn } from "../harness.mjs";
import { slowTest, task, test, view, WEST } from "../harness.mjs";
import { actions, button, changesIn, edit, field, finish, link, openFromFirstPage, paste, PEM } from "../support/secret_page.mjs";
import { raceWith, routeOf, save, secretWith, typePair, upload } from "../support/secret_page.mjs";

async function openValue(page) {
  await button(page, "Open value").or(button(page, "Close")).waitFor();
  if (await button(page, "Open value").isVisible()) await button(page, "Open value").click();
  await button(page, "Download").waitFor();
}

async function editThreeKeys(page) {
  await button(page, "Edit").click();
  await field(page, "Value of password").fill("correct horse battery staple");
  await button(page, "Remove dbname").click();
  await button(page, "Add key").click();
  await typePair(page, "connect_timeout", "10");
}

view("closed", { route: routeOf(COMPANY.busy) });
view("open", { route: routeOf(COMPANY.busy), open: (page) => openValue(page).then(() => button(page, "Show host").click()) });
view("certificate", {
  route: routeOf(COMPANY.certificate),
  open: (page) => openValue(page).then(() => button(page, "Show certificate").click()),
});
view("binary", { route: routeOf(COMPANY.binary), open: openValue });
view("editor", { route: routeOf(COMPANY.busy), open: editThreeKeys });
view("text editor", { route: routeOf(COMPANY.pem), open: (page) => button(page, "Edit").click() });
view("generator", {
  route: routeOf(COMPANY.busy),
  open: (page) =>
    button(page, "Edit")
      .click()
      .then(() => button(page, "Generate password").click()),
});
view("review", {
  route: routeOf(COMPANY.busy),
  async open(page) {
    await editThreeKeys(page);
    await button(page, "Review").click();
    await button(page.getByRole("dialog"), "Show password").click();
  },
});

task("change one key", {
  prepare: (t) => secretWith(t, ['{"host":"old","password":"kept"}']),
  rights: ({ name }) => [
    { Action: "secretsmanager:ListSecrets" },
    { Action: actions("GetSecretValue", "PutSecretValue"), Resource: secretArn(`${name}-*`) },
  ],
  async act(page, { name }) {
    await openFromFirstPage(page, name);
    await button(page, "Edit").click();
    await field(page, "Value of host").click();
    await page.keyboard.type("new");
    assert.deepEqual(await page.getByRole("list", { name: "Unsaved changes" }).getByRole("listitem").allTextContents(), ["host Changed"]);
    await button(page, "Save changes").click();
    await page.getByText("Saved a new version.").waitFor();
  },
  check: async (page, secret) => assert.equal(await secret.text(), '{"host":"new","password":"kept"}'),
});

test("what is not edited stays as it is", async (t) => {
  const pem = JSON.stringify(PEM.replaceAll("\n", "\r\n"));
  const kept = `"id": 12345678901234567890,\r\n  "9": 1.0,\r\n  "a": "\\u00e9", "a": "2",\r\n  "__proto__": {"list": [1, null, "},"]}`;
  const secret = await secretWith(t, [
    `{\r\n  "password": "first",\r\n  ${kept},\r\n  "old": "x",\r\n  "port": 5432,\r\n  "pem": ${pem}\r\n}\r\n`,
  ]);
  // A finished rotation leaves this label on the current version.
  await secret.call("UpdateSecretVersionStage", { VersionStage: "AWSPENDING", MoveToVersionId: secret.versions[0] });
  const page = await t.signIn();
  await edit(page, secret.name);
  await field(page, "Value of password").fill("second");
  await field(page, "Value of port").fill("5433");
  await field(page, "Value of pem").press("Control+End");
  await page.keyboard.type("#\n");
  await button(page, "Remove old").click();
  await button(page, "Add key").click();
  await typePair(page, "new", "1");
  await button(page, "Save changes").click(); // the footer cannot name so many changes, so the review opens
  assert.deepEqual(await changesIn(page), ["password Changed", "port Changed", "pem Changed", "new Added", "old Removed"]);
  assert.equal(await page.evaluate(() => document.activeElement.textContent), "Cancel");
  await finish(page, "Save");
  const rest = `"port": 5433,\r\n  "pem": ${pem.slice(0, -1)}#\\r\\n",\r\n  "new": "1"`;
  assert.equal(await secret.text(), `{\r\n  "password": "second",\r\n  ${kept},\r\n  ${rest}\r\n}\r\n`);
  assert.deepEqual(await secret.labels(), ["AWSCURRENT", "AWSPREVIOUS"]);
  assert.equal(await page.evaluate(() => document.activeElement.textContent), "Edit");
});

test("a newer version is not overwritten", async (t) => {
  t.allow(/UpdateSecretVersionStage 400 InvalidParameter/);
  const secret = await secretWith(t, ['{"a":"1"}']);
  const page = await t.signIn();
  await edit(page, secret.name);
  await field(page, "Value of a").fill("mine");
  await secret.put('{"a":"1","b":"theirs"}');
  await button(page, "Review").click();
  await button(page, "Save").click();
  await finish(page, "Discard my change and load the newer value");
  await field(page, "Value of b").fill("mine");

  await raceWith(page, () => secret.put('{"c":"faster"}'));
  await button(page, "Review").click();
  await button(page, "Save").click();
  await page.getByText("Somebody else changed the current value").waitFor();
  assert.equal(await secret.text(), '{"c":"faster"}');
  assert.deepEqual(await secret.labels(), ["AWSCURRENT", "AWSPREVIOUS"]);
  await page.getByLabel("Replace the newer value with mine").check();
  await finish(page, "Save");
  assert.deepEqual([await secret.text(), await secret.text("AWSPREVIOUS")], ['{"a":"1","b":"mine"}', '{"c":"faster"}']);
});

test("values are read on request, hidden and forgotten, but edits are kept", async (t) => {
  const secret = await secretWith(t, [JSON.stringify({ password: "hunter2", [MARKUP]: MARKUP })]);
  const page = await t.signIn();
  const reads = [];
  page.on("request", (request) => operationOf(request) === "secretsmanager.GetSecretValue" && reads.push(request));
  await page.clock.install();
  const aMinutePasses = async () => {
    await page.clock.runFor(200); // effects start their timers after the next frame
    await page.clock.fastForward(61_000);
  };
  await go(page, routeOf(secret.name));
  assert.equal(reads.length, 0);
  await openValue(page);
  assert.ok(!(await page.content()).includes("hunter2"));
  await button(page, "Show all").click();
  await page.getByText("hunter2").waitFor();
  assert.equal(await page.getByText(MARKUP).count(), 2);
  assert.equal(await page.locator("main img, main script").count(), 0);
  await aMinutePasses();
  await button(page, "Open value").waitFor();
  assert.ok(!(await page.content()).includes("hunter2"));

  await button(page, "Edit").click();
  await button(page, "Review").waitFor();
  await aMinutePasses();
  await button(page, "Edit").click();
  await field(page, "Value of password").fill("unsaved");
  await button(page, "Show password").click();
  await aMinutePasses();
  await button(page, "Show password").waitFor();
  const leavings = [
    () => page.evaluate(() => window.history.back()),
    () => link(page, "Versions").click(),
    () => field(page, "Region").selectOption("eu-west-1"),
    () => button(page, "Cancel").click(),
  ];
  for (const leave of leavings) {
    await leave();
    await finish(page, "Keep editing");
    assert.equal(await field(page, "Value of password").inputValue(), "unsaved");
    assert.equal(await field(page, "Region").inputValue(), "us-east-1");
  }
  assert.equal(await page.evaluate(() => window.dispatchEvent(new window.Event("beforeunload", { cancelable: true }))), false);
  await link(page, "Versions").click();
  await finish(page, "Discard");
  await page.getByRole("table", { name: "Versions" }).waitFor();
  assert.ok(!(await page.evaluate(() => JSON.stringify([location.href, window.localStorage, window.sessionStorage]))).includes("hunter2"));
});

slowTest("Enter, a removal and an unfinished rotation lead to the review", async (t) => {
  const secret = await secretWith(t, ['{"password":"1","b":"2"}']);
  const page = await t.signIn();
  await edit(page, secret.name);
  await page.keyboard.type("3\n");
  await finish(page, "Cancel");
  await button(page, "Remove b").click();
  await button(page, "Save changes").click();
  await finish(page, "Cancel");
  await button(page, "Keep b").click();
  const described = page.waitForResponse(async (response) => (await response.text().catch(() => "")).includes("AWSPENDING"));
  await secret.call("PutSecretValue", { SecretString: "{}", VersionStages: ["AWSPENDING"] });
  await described;
  await field(page, "Value of b").fill("4");
  await button(page, "Save changes").click();
  await page.getByRole("dialog").getByText("A rotation has not finished").waitFor();
  assert.equal(await secret.text(), '{"password":"1","b":"2"}');
});

slowTest("a save whose answer is lost can be repeated, also after another edit", async (t) => {
  t.allow(/ERR_FAILED/);
  const secret = await secretWith(t, ['{"a":"0"}']);
  const page = await t.signIn();
  let connection = "up";
  await page.route("**/", async (route) => {
    const { VersionStage, MoveToVersionId, RemoveFromVersionId } = route.request().postDataJSON() ?? {};
    if (connection === "failing" && VersionStage === "AWSCURRENT" && MoveToVersionId !== RemoveFromVersionId) {
      await route.fetch();
      connection = "down";
    }
    await (connection === "down" ? route.abort() : route.fallback());
  });
  for (const [first, second] of ["11", "23"]) {
    await edit(page, secret.name);
    await field(page, "Value of a").fill(first);
    connection = "failing";
    await button(page, "Save changes").click();
    await page.getByText("The value may or may not have been saved.").waitFor();
    connection = "up";
    await finish(page, "Cancel");
    if (second !== first) await field(page, "Value of a").fill(second);
    await button(page, "Save changes").click();
    await button(page, "Edit").waitFor();
    assert.equal(await secret.text(), `{"a":"${second}"}`);
    assert.deepEqual(await secret.labels(), ["AWSCURRENT", "AWSPREVIOUS"]);
  }
  assert.equal((await secret.call("ListSecretVersionIds", { IncludeDeprecated: true })).Versions.length, 4);
});

slowTest("typing after a click replaces a hidden value, and edits a shown one", async (t) => {
  const secret = await secretWith(t, [JSON.stringify({ password: "old", pem: PEM, line: "old\n", shown: "old" })]);
  const page = await t.signIn();
  await edit(page, secret.name);
  for (const key of ["password", "pem", "line", "shown"]) {
    if (key === "shown") await button(page, "Show shown").click();
    await field(page, `Value of ${key}`).click(); // the first field has the focus already
    await page.keyboard.type("new");
  }
  for (const part of ["first\n", "second\n"]) {
    await field(page, "Value of password").focus();
    await field(page, "Value of pem").focus();
    await page.keyboard.insertText(part);
  }
  await save(page);
  assert.deepEqual(JSON.parse(await secret.text()), { password: "new", pem: "first\nsecond\n", line: "new", shown: "oldnew" });
});

slowTest("a damaged or missing answer is an error, not an empty value", async (t) => {
  t.allow(/ERR_FAILED/);
  const secret = await secretWith(t, ['{"password":"hunter2"}']);
  const page = await t.signIn({ route: routeOf(secret.name) });
  for (const [answer, message] of [
    [(route) => route.fulfill({ body: '{"SecretString":"hunter2' }), "The answer is not JSON."],
    [(route) => route.abort(), "The server's answer did not arrive."],
  ]) {
    await page.route("**/", (route) => (operationOf(route.request()).endsWith("GetSecretValue") ? answer(route) : route.fallback()));
    await button(page, "Edit").click();
    await page.getByRole("alert").getByText(message).waitFor();
    assert.ok(!(await page.content()).includes("hunter2"));
  }
});

slowTest("Back still leads to the list after the editor has held it up", async (t) => {
  const secret = await secretWith(t, ['{"a":"1"}']);
  const page = await t.signIn({ route: "secrets" });
  await edit(page, secret.name);
  await field(page, "Value of a").fill("2");
  await page.evaluate(() => window.history.back());
  await finish(page, "Keep editing");
  await save(page);
  await page.evaluate(() => window.history.back());
  await page.getByRole("heading", { name: "Secrets", exact: true, level: 1 }).waitFor();
});

slowTest("an old description is marked, and does not hide a first version from the editor", async (t) => {
  t.allow(/ERR_FAILED/);
  const secret = await secretWith(t, []);
  const page = await t.signIn({ route: routeOf(secret.name) });
  await page.route("**/", (route) => route.abort());
  await page.getByText("This is the last answer, and it may be out of date.").waitFor();
  await secret.put('{"a":"theirs"}');
  await page.unroute("**/");
  await page.getByRole("button", { name: /^(Add value|Edit)$/ }).click(); // the next poll may come first
  assert.equal(await field(page, "Value of a").inputValue(), "theirs");
});

slowTest("a save meets a switchover", async (t) => {
  const group = t.unique("moving");
  const state = () => t.api.admin("DescribeFailoverGroup", { group });
  await t.api.admin("CreateFailoverGroup", { group, prefix: `${group}/`, regions: REGIONS.join(",") });
  await eventually(async () => (await state()).is_settled, "the members to be in sync");
  const secret = await secretWith(t, ['{"a":"1"}'], { Name: `${group}/db` });
  const page = await t.signIn();
  await edit(page, secret.name);
  await field(page, "Value of a").fill("2");
  await raceWith(page, () => t.api.admin("SwitchoverGroup", { group, region: WEST }));
  await button(page, "Save changes").click();
  await page.getByText("Saved a new version.").waitFor();
  await page.getByText(`Primary: ${WEST}`).waitFor();
  assert.deepEqual([await secret.text(), await secret.labels()], ['{"a":"2"}', ["AWSCURRENT", "AWSPREVIOUS"]]);
});

slowTest("a writer who may neither read nor move labels", async (t) => {
  const secret = await secretWith(t, ["first"]);
  const user = await t.user({ Action: actions("PutSecretValue", "DescribeSecret") });
  const page = await t.signIn({ user });
  await edit(page, secret.name, "Replace value");
  await page.getByText("Saving replaces all of it").waitFor();
  await field(page, "Key").fill("a");
  await save(page);
  assert.equal(await secret.text(), '{"a":""}');

  await edit(page, secret.name, "Replace value");
  await field(page, "Key").fill("b");
  await raceWith(page, () => secret.put("faster"));
  await button(page, "Review").click();
  await button(page, "Save").click();
  await page.getByText("which somebody wrote at the same moment").waitFor();
  assert.deepEqual(await secret.labels(), ["AWSCURRENT", "AWSPREVIOUS"]);
  await assertNoDenials(t.regions, user);
});

slowTest("a secret gets its first value, and a key is renamed and restored", async (t) => {
  const secret = await secretWith(t, []);
  const page = await t.signIn();
  await edit(page, secret.name, "Add value");
  await typePair(page, "a", "1");
  await button(page, "Add key").click();
  await typePair(page, "b", "2");
  await save(page);
  assert.equal(await secret.text(), '{"a":"1","b":"2"}');
  assert.deepEqual(await secret.labels(), ["AWSCURRENT"]);

  await openValue(page);
  await button(page, "Edit b").click();
  await button(page, "Review").waitFor();
  await page.keyboard.type("3");
  await button(page, "Remove b").click();
  await page.keyboard.press("Enter"); // the focus is on Keep
  await field(page, "Key").first().fill("c");
  await save(page);
  assert.equal(await secret.text(), '{"c":"1","b":"3"}');
});

slowTest("text keeps its line ends, and the loss of the keys is announced", async (t) => {
  const secret = await secretWith(t, ["one\r\ntwo\nthree\r"]);
  const page = await t.signIn();
  await edit(page, secret.name);
  assert.equal(await button(page, "Keys").isEnabled(), false);
  await field(page, "Text of the value").press("Control+Home");
  await page.keyboard.type("0");
  await save(page);
  assert.equal(await secret.text(), "0one\r\ntwo\nthree\r");

  await secret.put('{"a":1}');
  await edit(page, secret.name);
  await button(page, "Text").click();
  await field(page, "Text of the value").fill('{"a":1,}');
  await button(page, "Review").click();
  await page.getByText("The new value is not a JSON object").waitFor();
  assert.deepEqual(await changesIn(page), ["Text Added", "a Removed"]);
});

slowTest("files arrive and leave byte for byte, up to the limit", async (t) => {
  const secret = await secretWith(t, ['{"pem":""}']);
  const page = await t.signIn();
  const text = "\ufeffé\r\nb\nc\r";
  const binary = Buffer.concat([Buffer.from([0xff]), randomBytes(65_535)]);
  await edit(page, secret.name);
  await upload(page, "Load pem from a file", "store.p12", binary);
  await page.getByText("store.p12 is not UTF-8 text").waitFor();
  await upload(page, "Upload file", "large", Buffer.alloc(65_537));
  await page.getByText("large has 65,537 bytes, but a secret holds at most 65,536.").waitFor();
  await upload(page, "Load pem from a file", "a.pem", Buffer.from(text));
  await save(page);
  assert.deepEqual(JSON.parse(await secret.text()), { pem: text });

  for (const content of [Buffer.from(text), Buffer.from("é".repeat(32_768)), Buffer.from("\x01".repeat(65_536)), binary]) {
    await edit(page, secret.name);
    await upload(page, "Upload file", "file", content);
    await save(page);
    const { SecretString, SecretBinary } = await secret.call("GetSecretValue");
    assert.ok(content === binary ? SecretBinary === binary.toString("base64") : SecretString === content.toString());
    await openValue(page);
    const download = page.waitForEvent("download");
    await button(page, "Download").click();
    assert.ok(readFileSync(await (await download).path()).equals(content));
  }
  await edit(page, secret.name);
  await button(page, "Text").click();
  await field(page, "Text of the value").fill(`${"é".repeat(32_768)}x`);
  await page.getByText("The value has 65,537 bytes, but a secret holds at most 65,536.").waitFor();
  assert.equal(await button(page, "Review").isEnabled(), false);
});

slowTest("a file that Windows has saved is explained", async (t) => {
  const secret = await secretWith(t, ['{"a":"1"}']);
  const page = await t.signIn();
  const text = '\ufeff{"a":"2"}\r\n';
  await edit(page, secret.name);
  for (const content of [Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()]) {
    await upload(page, "Upload file", "a.json", content);
    await page.getByText("It looks like UTF-16 text.").waitFor();
    await upload(page, "Upload file", "a.json", Buffer.from(text));
    await button(page, "Remove it").click();
  }
  await field(page, "Value of a").waitFor();
  await save(page);
  assert.equal(await secret.text(), text.slice(1));
});

slowTest("keys are pasted, generated and copied", async (t) => {
  const secret = await secretWith(t, ['{"PORT":1,"PASSWORD":"old"}']);
  const page = await t.signIn({ permissions: ["clipboard-read", "clipboard-write"] });
  await edit(page, secret.name);
  await paste(field(page, "Key").first(), "A=1\nB=x#y");
  await page.getByText("Line 2 can be read in several ways").waitFor();
  await paste(field(page, "Key").first(), "# settings\r\nexport PORT=2\r\nURL='a#b'\r\n");
  await paste(field(page, "Key").first(), '{"ID": 12345678901234567890}');
  await button(page, "Generate PASSWORD").click();
  await field(page, "Length").fill("40");
  await page.getByLabel("Symbols").uncheck();
  await finish(page, "Generate");
  await save(page);
  assert.match(await secret.text(), /^{"PORT":2,"PASSWORD":"[A-Za-z0-9]{40}","URL":"a#b","ID":12345678901234567890}$/);
  await openValue(page);
  await button(page, "Copy ID").click();
  await page.getByText("Copied to the clipboard.").waitFor();
  assert.equal(await page.evaluate(() => window.navigator.clipboard.readText()), "12345678901234567890");
});
