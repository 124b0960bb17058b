// Drives the console in Chromium, as a person would: node console.mjs SCENARIO, with what it needs in the environment. Says "ok" at the end, else
// what went wrong, and leaves a picture in PICTURES.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createPrivateKey, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { clicking, editing } from "./safety.mjs";

const { REDOUBT, CONFIG, PICTURES, CHROMIUM } = process.env;
const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const PAGES = ["world", "secrets", "access", "audit", "backups"];
const MARKUP = `"><img src=x onerror="document.title='owned'"><script>document.title='owned'</script>`;

const link = () => execFileSync(REDOUBT, ["console", "--config", CONFIG], { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim();

const browser = await chromium.launch({ executablePath: CHROMIUM, args: ["--no-sandbox"] });
const troubles = []; // errors of pages, and requests elsewhere
let expected = () => false; // of them

async function newPage(options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
  const page = await context.newPage();
  page.setDefaultTimeout(Number(process.env.PATIENCE_MS ?? 30000));
  const trouble = (text) => { if (!expected(text)) troubles.push(text); };
  page.on("pageerror", (error) => trouble(`error: ${error.message}`));
  page.on("console", (message) => { if (["error", "warning"].includes(message.type())) trouble(`console: ${message.text()}`); });
  page.on("request", (request) => { if (new URL(request.url()).origin !== new URL(origin).origin) trouble(`elsewhere: ${request.url()}`); });
  return page;
}

const origin = new URL(link()).origin;

async function signIn(page, at = link()) {
  await page.goto(at);
  await page.getByRole("heading", { name: "World" }).waitFor();
}

const go = async (page, name) => {
  await page.getByRole("navigation").getByRole("link", { name, exact: true }).click();
  await page.getByRole("heading", { level: 1 }).waitFor();
};

/** Text in a part of the page. */
const sees = (page, text) => page.getByText(text).first().waitFor();

async function createSecret(page, name, value, replicas = []) {
  await go(page, "Secrets");
  await page.getByRole("button", { name: "New secret" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill(name);
  await dialog.getByRole("button", { name: "As text" }).click();
  await dialog.getByLabel("Value", { exact: true }).fill(value);
  for (const region of replicas) await dialog.getByLabel(region).check();
  await dialog.getByRole("button", { name: "Create" }).click();
  await page.getByRole("heading", { name, exact: true }).waitFor();
}

const card = (page, title) => page.getByRole("region", { name: title, exact: true });

/** The main job, in three regions that `redoubt dev` runs. */
async function job() {
  const page = await newPage();
  await signIn(page);
  await createSecret(page, "app/db", JSON.stringify({ username: "app", password: "first", port: 5432 }), ["eu-west-1", "us-west-2"]);
  await card(page, "Replicas").getByText("InSync").nth(1).waitFor();

  // The value is seen when somebody asks for it twice, and a number stays one.
  assert.equal(await page.getByText("first").count(), 0);
  await card(page, "Value").getByRole("button", { name: "Open the value" }).click();
  assert.equal(await page.getByText("first").count(), 0);
  await card(page, "Value").getByRole("row", { name: "password" }).getByRole("button", { name: "Show" }).click();
  await sees(page, "first");
  await card(page, "Value").getByRole("button", { name: "Close" }).click();

  // A region is cut off: its replica says so.
  await go(page, "World");
  const faults = card(page, "Cause a fault");
  await faults.getByLabel("One end of the link").selectOption("us-east-1");
  await faults.getByLabel("The other end").selectOption("eu-west-1");
  await faults.getByRole("button", { name: "Cut" }).click();
  await sees(page, "us-east-1 <-> eu-west-1: cut");
  await go(page, "Secrets");
  await page.getByLabel("Search").fill("db");
  await page.getByRole("link", { name: "app/db" }).click();
  await page.getByRole("button", { name: "New value" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Value of password").fill("second");
  await dialog.getByRole("button", { name: "Save" }).click();
  await card(page, "Replicas").getByRole("row", { name: "eu-west-1" }).getByText("InProgress").waitFor();
  await card(page, "Versions").getByText("AWSPREVIOUS").waitFor();
  await go(page, "World");
  await page.getByRole("cell", { name: "unreachable" }).first().waitFor();
  await page.screenshot({ path: join(PICTURES, "cut.png"), fullPage: true });
  await faults.getByRole("button", { name: "Heal all" }).click();
  await sees(page, "No problems.");

  // A replica takes the primary's place, once its region's name is typed.
  await page.getByLabel("Region", { exact: true }).selectOption("eu-west-1");
  await go(page, "Secrets");
  await page.getByRole("link", { name: "app/db" }).click();
  // No region of this deployment is AWS, so the answer that test_cloud_lag.py gets from such a region is given here.
  const unreadable = { count: 1, secrets: [{ name: "app/db", reason: "Access to KMS is not allowed" }] };
  await page.route("**/*", (route) => (route.request().headers()["x-amz-target"] === "redoubt.ListLostSecrets"
    ? route.fulfill({ json: { answers: false, secrets: [], unreadable } }) : route.fallback()));
  await card(page, "Replication").getByRole("button", { name: "Promote…" }).click();
  await sees(page, "This replica is out of date, because Redoubt cannot read the secret from AWS. Access to KMS is not allowed");
  await page.unroute("**/*");
  assert.equal(await page.getByRole("dialog").getByRole("button", { name: "Promote" }).isEnabled(), false);
  await page.getByRole("dialog").getByLabel("Type this region's name to confirm").fill("eu-west-1");
  await page.getByRole("dialog").getByRole("button", { name: "Promote" }).click();
  await card(page, "Replicas").waitFor();

  // It rotates by a function, and the trail tells of it.
  await card(page, "Rotation").getByRole("button", { name: "Set up…" }).click();
  await page.getByRole("dialog").getByLabel("Rotation function").fill("rotate");
  await page.getByRole("dialog").getByRole("button", { name: "Save" }).click();
  await card(page, "Versions").locator("li").nth(2).waitFor();
  await card(page, "Rotation").getByText("rotate", { exact: true }).waitFor();
  await go(page, "Audit");
  await page.getByLabel("Event").fill("RotateSecret");
  await page.getByLabel("Secret").fill("app/db");
  await page.getByRole("button", { name: "Search" }).click();
  await page.getByRole("button", { name: "RotateSecret" }).first().click();
  await page.getByRole("dialog").getByText('"rotationLambdaARN": "rotate"').waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Close" }).click();

  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("heading", { name: "Redoubt" }).waitFor();
  await page.getByLabel("Access key ID").waitFor();
}

/** Each page, narrow and wide, light and dark: it fits, and axe finds nothing. */
async function looks() {
  const page = await newPage();
  await signIn(page);
  await createSecret(page, "app/looks", '{"username": "app"}', ["eu-west-1"]);
  const secret = new URL(page.url()).hash.slice(1);
  const fits = () => page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth);
  for (const [width, colorScheme] of [[375, "light"], [1600, "dark"]]) {
    await page.setViewportSize({ width, height: 900 });
    await page.emulateMedia({ colorScheme });
    for (const name of [...PAGES, secret]) {
      await page.evaluate((hash) => { location.hash = hash; }, name);
      await page.getByRole("heading", { level: 1 }).waitFor();
      await page.locator(".loading").first().waitFor({ state: "detached" });
      const file = `${name.startsWith("secrets/") ? "secret" : name}-${width}.png`;
      await page.screenshot({ path: join(PICTURES, file), fullPage: true });
      assert.ok(await fits(), `${name} is wider than ${width}`);
      await page.evaluate(AXE);
      const found = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"] }));
      assert.deepEqual(found.violations.map((one) => `${one.id}: ${one.nodes[0].html}`), [], `${name} at ${width}`);
      // A table with long texts scrolls in its own box and does not widen the page.
      await page.evaluate(() => document.querySelectorAll(".scroll table").forEach((table) => { table.style.minWidth = "200vw"; }));
      assert.ok(await fits(), `a wide table makes ${name} wider than ${width}`);
    }
  }
}

/** What somebody wrote stays text; nobody frames the page; a link is good once; a page elsewhere gets nothing. */
async function guards() {
  const page = await newPage();
  const once = link();
  await signIn(page, once);
  await createSecret(page, "app/markup", JSON.stringify({ [MARKUP]: MARKUP }));
  await card(page, "Tags").getByLabel("Key of a new tag").fill("<b>team</b>".replace(/[<>]/g, "_"));
  await card(page, "Tags").getByLabel("Its value").fill("a=b");
  await card(page, "Tags").getByRole("button", { name: "Add" }).click();
  await card(page, "Value").getByRole("button", { name: "Open the value" }).click();
  await card(page, "Value").getByRole("button", { name: "Show" }).first().click();
  await sees(page, MARKUP);
  await go(page, "Secrets");
  await page.getByRole("button", { name: "New secret" }).click();
  await page.getByRole("dialog").getByLabel("Name").fill("app/told");
  await page.getByRole("dialog").getByLabel("Description").fill(MARKUP);
  await page.getByRole("dialog").getByRole("button", { name: "As text" }).click();
  await page.getByRole("dialog").getByLabel("Value", { exact: true }).fill("x");
  await page.getByRole("dialog").getByRole("button", { name: "Create" }).click();
  await sees(page, MARKUP);
  await go(page, "Secrets");
  await sees(page, MARKUP);
  assert.equal(await page.title(), "Redoubt");
  const number = '{"id":12345678901234567890}'; // which JavaScript would round
  await createSecret(page, "app/number", number);
  await card(page, "Value").getByRole("button", { name: "Open the value" }).click();
  await card(page, "Value").getByRole("button", { name: "Show" }).click();
  await sees(page, number);

  expected = (text) => /403|frame-ancestors|X-Frame-Options|Refused to frame|Framing|CORS|Access-Control|net::ERR/.test(text) || text.startsWith("elsewhere: data:");
  const second = await newPage();
  await second.goto(once);
  await sees(second, "This link was used already");
  const other = await newPage();
  await other.route("http://elsewhere.test/", (route) => route.fulfill({ contentType: "text/html", body: `<title>other</title><iframe src="${origin}/console/"></iframe>` }));
  expected = () => true; // this page is elsewhere
  await other.goto("http://elsewhere.test/");
  const frame = other.frames()[1];
  assert.equal(await frame.locator("#app").count(), 0);
  const forged = await other.evaluate(async (at) => {
    const tried = [];
    for (const type of ["text/plain", "application/json"]) {
      tried.push(await fetch(`${at}/console/session`, { method: "POST", headers: { "content-type": type }, body: "{}" }).then(() => "read", () => "refused"));
    }
    return tried;
  }, origin);
  assert.deepEqual(forged, ["refused", "refused"]);
  expected = () => false;
}

/** The table of failover groups follows a switchover and a cut, and shows what a region reports as text. */
async function groups() {
  const redoubt = (...words) => execFileSync(REDOUBT, [...words, "--config", CONFIG], { stdio: ["ignore", "pipe", "inherit"] });
  redoubt("failover-group", "create", "apps", "--prefix", "app/", "--regions", "us-east-1,eu-west-1,us-west-2");
  const page = await newPage();
  await signIn(page);
  const row = card(page, "Failover groups").getByRole("row").nth(1);
  const shows = (...cells) => row.filter({ hasText: new RegExp(`^${cells.join("")}$`) }).waitFor();
  await shows("apps", "us-east-1 writable", "1", "(\\S+ in sync){2}", "asynchronous");
  redoubt("failover-group", "update", "apps", "--acks", "majority", "--automatic");
  redoubt("switchover", "--to", "eu-west-1", "--group", "apps");
  await shows("apps", "eu-west-1 writable", "2", "(\\S+ in sync){2}", "majority survives a loss", "automatic failover possible", "last takeover: switchover");

  const faults = card(page, "Cause a fault");
  await faults.getByLabel("One end of the link").selectOption("eu-west-1");
  await faults.getByLabel("The other end").selectOption("us-west-2");
  await faults.getByRole("button", { name: "Cut" }).click();
  await row.getByText("us-west-2 silent").waitFor();
  await row.getByText("majority no member to spare").waitFor();
  await row.getByText("automatic failover not possible").waitFor();
  for (const [width, colorScheme] of [[375, "light"], [1280, "dark"]]) {
    await page.setViewportSize({ width, height: 900 });
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: join(PICTURES, `groups-${width}.png`), fullPage: true });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), `the page is wider than ${width}`);
    await page.evaluate(AXE);
    const found = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"] }));
    assert.deepEqual(found.violations.map((one) => `${one.id}: ${one.nodes[0].html}`), [], `the page at ${width}`);
  }

  // The server refuses markup in a group's name, so the test puts it into the response. Reports have no prefix.
  await page.route("**/*", async (route) => {
    if (route.request().headers()["x-amz-target"] !== "redoubt.ReadStatus") return route.fallback();
    const json = await (await route.fetch()).json();
    for (const group of json.regions.flatMap((region) => region.failover_groups ?? [])) {
      assert.equal(group.prefix, undefined);
      group.name = MARKUP;
      for (const member of group.members ?? []) member.refusal = MARKUP;
    }
    return route.fulfill({ json });
  });
  await row.getByRole("cell", { name: MARKUP, exact: true }).waitFor();
  assert.equal(await row.getByRole("listitem").first().getAttribute("title"), MARKUP);
  assert.equal(await row.locator("img, script").count(), 0);
  assert.equal(await page.title(), "Redoubt");
  await page.unrouteAll({ behavior: "ignoreErrors" });
}

/** A user who may read only, with a key. */
async function reader() {
  const page = await newPage();
  expected = (text) => /status of (400|403)/.test(text);
  await page.goto(`${origin}/console/`);
  await page.getByLabel("Access key ID").fill(process.env.READER_ID);
  await page.getByLabel("Secret access key").fill("wrong");
  await page.getByRole("button", { name: "Sign in", exact: true }).click();
  await page.getByRole("alert").waitFor();
  await page.getByLabel("Secret access key").fill(process.env.READER_SECRET);
  await page.getByRole("button", { name: "Sign in", exact: true }).click();
  await sees(page, "is not authorized to perform: redoubt:ReadStatus");
  await go(page, "Secrets");
  await page.getByRole("link", { name: "app/markup" }).click();
  await card(page, "Value").getByRole("button", { name: "Open the value" }).click();
  await card(page, "Value").getByRole("button", { name: "Close" }).waitFor();
  await page.getByRole("button", { name: "Delete" }).click();
  await page.getByRole("dialog").getByLabel("Type its name to confirm").fill("app/markup");
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await page.getByRole("dialog").getByText("is not authorized to perform: secretsmanager:DeleteSecret").waitFor();
}

/** By an identity provider: it sends the browser back with a token, good for what the page has asked. */
async function provider() {
  const page = await newPage();
  const key = createPrivateKey(readFileSync(process.env.PROVIDER_KEY));
  const part = (object) => Buffer.from(JSON.stringify(object)).toString("base64url");
  let nonce; // another one than was asked for, once
  expected = (text) => text.startsWith("elsewhere: https://idp.test/");
  await page.route("https://idp.test/authorize*", (route) => {
    const asked = new URL(route.request().url()).searchParams;
    const now = Math.floor(Date.now() / 1000);
    const claims = { iss: "https://idp.test", sub: "ann", aud: asked.get("client_id"), iat: now, exp: now + 300, nonce: nonce ?? asked.get("nonce") };
    const signed = `${part({ alg: "RS256", kid: "one" })}.${part(claims)}`;
    const token = `${signed}.${sign("RSA-SHA256", Buffer.from(signed), key).toString("base64url")}`;
    return route.fulfill({ status: 302, headers: { location: `${asked.get("redirect_uri")}#id_token=${token}&state=${asked.get("state")}` } });
  });
  nonce = "another";
  await page.goto(`${origin}/console/`);
  await page.getByRole("button", { name: "Sign in with idp.test" }).click();
  await sees(page, "This page did not request that token");
  nonce = undefined;
  await page.getByRole("button", { name: "Sign in with idp.test" }).click();
  await page.getByRole("heading", { name: "World" }).waitFor();
  await sees(page, "assumed-role/person/console");
}

/** Why a user may not do something, in words. */
async function why() {
  const page = await newPage();
  await signIn(page);
  await createSecret(page, "why/db", "1");
  await go(page, "Access");
  await page.getByRole("button", { name: "reader", exact: true }).click();
  const reader = card(page, "reader");
  await reader.getByLabel("Secret", { exact: true }).fill("why/db");
  await reader.getByRole("button", { name: "Check" }).click();
  await reader.getByText("reader may do this.").waitFor();
  await reader.getByText("statement 1 of reader's inline policy read").waitFor();
  await reader.getByLabel("Action").fill("secretsmanager:PutSecretValue");
  await reader.getByRole("button", { name: "Check" }).click();
  await reader.getByText("No policy of reader allows it.").waitFor();
  assert.equal(await reader.getByText(/^statement/).count(), 0);
}

/** Runs every step on a page of its own, and reports all that fail. */
const steps = (all) => async () => {
  expected = (text) => /status of (400|403)/.test(text);
  for (const [name, step] of Object.entries(all)) {
    const page = await newPage();
    await signIn(page);
    await step(page).then(() => page.context().close(), (error) => troubles.push(`${name}: ${error.stack}`));
  }
};

/** For bench/console.py: milliseconds until each thing is there, the median of a few turns. */
async function paint() {
  const page = await newPage();
  const turns = { "from the link to the World page": [], "from there to the first secrets": [], "from a word to the secret it finds": [] };
  const [opened, listed, found] = Object.values(turns);
  const timed = async (into, act) => { const began = performance.now(); await act(); into.push(performance.now() - began); };
  for (let turn = 0; turn < 5; turn++) {
    const at = link();
    await timed(opened, async () => { await page.goto("about:blank"); await signIn(page, at); });
    await timed(listed, async () => { await go(page, "Secrets"); await page.locator(".entry").first().waitFor(); });
    await timed(found, async () => {
      await page.getByLabel("Search").fill(process.env.LAST);
      await page.getByRole("link", { name: process.env.LAST }).waitFor();
    });
  }
  const median = (times) => Math.round(times.sort((a, b) => a - b)[2]);
  console.log(JSON.stringify(Object.fromEntries(Object.entries(turns).map(([what, times]) => [what, median(times)]))));
}

/** For bench/console.py: somebody looks at the World page for a while. */
async function watch() {
  await signIn(await newPage());
  await new Promise((done) => { setTimeout(done, 1000 * Number(process.env.SECONDS)); });
  console.log("{}");
}

let status = 0;
try {
  await { job, looks, guards, groups, reader, provider, why, editor: steps(editing), clicks: steps(clicking), paint, watch }[process.argv[2]]();
  assert.deepEqual(troubles, []);
  console.log("ok");
} catch (error) {
  console.log(error.stack);
  console.log(troubles.join("\n"));
  for (const context of browser.contexts()) {
    for (const page of context.pages()) await page.screenshot({ path: join(PICTURES, "failed.png"), fullPage: true }).catch(() => null);
  }
  status = 1;
}
await browser.close();
process.exit(status);
