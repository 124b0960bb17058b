// Signing in and out, the session across reloads and tabs, and the first page of people with few rights.
import assert from "node:assert/strict";
import { createDecipheriv, createHash, generateKeyPairSync, sign } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ACCOUNT, assertNoDenials, EAST, enterKey, MARKUP, operationOf, policy, settle, slowTest, test, view, WEST } from "../harness.mjs";

const HOUR_MS = 3_600_000;
// The code is empty if the page has reloaded before the harness could read the response.
const ENDED = /refused: \S+ 40\d (ExpiredToken|InvalidClientTokenId|UnrecognizedClient| *$)/;
const DEEP_LINK = "#audit?user=nobody&error=AccessDenied"; // a provider's response has the parameter `error` too

const heading = (page, name) => page.getByRole("heading", { name, level: 1 }).waitFor();
const button = (page, name) => page.getByRole("button", { name, exact: true });
const hashOf = (page) => new URL(page.url()).hash;
const home = (t) => `${t.regions.origin}/console/`;
const pagesOf = (page) => page.getByRole("navigation", { name: "Pages" }).getByRole("link").allTextContents();

async function openTab(page, address) {
  const tab = await page.context().newPage();
  await tab.goto(address);
  return tab;
}

/** Returns all that the browser stores for the page, and the session that the cookie decrypts from the tab's lock. */
async function stored(page) {
  const entries = await page.evaluate(() => ({ ...window.sessionStorage, ...window.localStorage }));
  const cookies = await page.context().cookies();
  const { held } = await page.evaluate(() => window.navigator.locks.query());
  const [name, iv, data] = (held[0]?.name ?? "").split(".");
  const cookie = cookies.find((one) => one.name === name);
  if (cookie === undefined) return { entries, cookies };
  const bytes = Buffer.from(data, "hex");
  const cipher = createDecipheriv("aes-256-gcm", Buffer.from(cookie.value, "hex"), Buffer.from(iv, "hex")).setAuthTag(bytes.subarray(-16));
  return { entries, cookies, session: JSON.parse(cipher.update(bytes.subarray(0, -16)) + cipher.final()) };
}

// --- Views ---

function authorizeUrl(t) {
  const origin = t.regions.origin;
  const query = new URLSearchParams({
    response_type: "code",
    client_id: "arn:aws:signin:::devtools/cross-device",
    state: "state",
    scope: "openid",
    redirect_uri: `${origin}/v1/sessions/confirmation`,
    code_challenge_method: "SHA-256",
    code_challenge: createHash("sha256").update("verifier").digest("base64url"),
  });
  return `${origin}/v1/authorize?${query}`;
}

/** Views share a page, so each begins by forgetting the session of the view before. */
async function startAfresh(page, t, address = home(t)) {
  await page.evaluate(() => window.sessionStorage.clear());
  await page.context().clearCookies();
  await page.goto("about:blank");
  await page.goto(address);
}

async function showApproval(page, t) {
  await startAfresh(page, t, authorizeUrl(t));
  await enterKey(page, t.people.carol);
  await button(page, "Approve").waitFor();
}

view("sign-in", { as: null, open: startAfresh });
view("sign-in-refused", {
  as: null,
  allow: /SignatureDoesNotMatch/,
  async open(page, t) {
    await page.route("**/about.json", (route) =>
      route.fulfill({ json: { region: EAST, providers: [{ issuer: "https://login.example.org", account: ACCOUNT, label: "Okta" }] } }),
    );
    await startAfresh(page, t, authorizeUrl(t));
    await enterKey(page, { ...t.people.carol, secret: "wrong" });
    await page.getByRole("alert").waitFor();
  },
});
view("roles", {
  as: null,
  async open(page, t) {
    const roles = ["operator", "payments-developer", "security-auditor"].map((name) => `arn:aws:iam::${ACCOUNT}:role/${name}`);
    await page.route("**/sign-in/finish", (route) => route.fulfill({ json: { ticket: "ticket", name: "ann@example.org", roles } }));
    await startAfresh(page, t);
    await page.evaluate(() => window.sessionStorage.setItem("redoubt.sign-in", '{"ticket":"ticket"}'));
    await page.goto(`${home(t)}?code=code`);
    await heading(page, "Choose a role");
  },
});
view("approval", { as: null, open: showApproval });
view("approval-code", {
  as: null,
  async open(page, t) {
    await showApproval(page, t);
    await button(page, "Approve").click();
    await page.getByLabel("Authorization code").waitFor();
  },
});
view("no-access", {
  as: null,
  async open(page, t) {
    await startAfresh(page, t);
    await enterKey(page, await t.user());
    await heading(page, "You have no access yet");
  },
});

// --- Rights ---

test("the manual's sample user lands on her secrets without a denial", { regions: {} }, async (t) => {
  const manual = readFileSync(join(process.env.REPOSITORY, "docs/access.md"), "utf8");
  const document = /\$ cat people\.json\n(.*?)\n *\$ /s.exec(manual)[1];
  await t.api.admin("ApplyIdentities", { document });
  const [account] = Object.keys(JSON.parse(document).accounts);
  const config = join(t.regions.folder, "data", EAST, "redoubt.conf");
  const keyOf = async (...words) => {
    const made = JSON.parse(
      await t.regions.redoubt(["access-key", "create", "--account", account, ...words, "--json", "--config", config]),
    );
    return { id: (made.AccessKey ?? made).AccessKeyId, secret: (made.AccessKey ?? made).SecretAccessKey };
  };
  await t.api.as(await keyOf()).secrets("CreateSecret", { Name: "db/main", SecretString: "s3cret" });
  const user = { name: "alice", ...(await keyOf("--user", "alice")) };

  const page = await t.signIn({ user });
  await heading(page, "Secrets");
  assert.deepEqual(await pagesOf(page), ["Secrets"]);
  await page.getByRole("main").getByRole("link", { name: /main/ }).first().click();
  await heading(page, "db/main");
  await settle(page);
  assert.equal(await page.getByRole("alert").count(), 0);
  await assertNoDenials(t.regions, user);
});

test("a person without rights learns what to ask for, and then lands on the page that was granted", async (t) => {
  const user = await t.user();
  const page = await t.signIn({ user });
  await heading(page, "You have no access yet");
  await page.getByRole("main").getByText(`arn:aws:iam::${ACCOUNT}:user/${user.name}`).waitFor();

  const PolicyDocument = JSON.stringify(policy({ Action: "redoubt:LookupEvents" }));
  await t.api.iam("PutUserPolicy", { UserName: user.name, PolicyName: "audit", PolicyDocument });
  await button(page, "Check again").click();
  await heading(page, "Audit");
  await settle(page);
  await assertNoDenials(t.regions, user);
});

slowTest("checks are batched and cached, and a former release lets the person try", async (t) => {
  const page = await t.signIn({ route: "audit" });
  const batches = [];
  page.on("request", (request) => operationOf(request).endsWith("CheckAccess") && batches.push(request.postDataJSON().Checks));
  await page.reload();
  await heading(page, "Audit");
  await settle(page);
  const asked = batches.flat().map((check) => JSON.stringify(check));
  assert.ok(asked.length >= 7 && batches.length <= 3, JSON.stringify(batches));
  assert.equal(new Set(asked).size, asked.length);

  t.allow(/CheckAccess 400 UnknownOperation/);
  const pages = await pagesOf(page);
  await page.route(`${t.regions.origin}/`, (route) =>
    operationOf(route.request()).endsWith("CheckAccess")
      ? route.fulfill({ status: 400, json: { __type: "UnknownOperationException" } })
      : route.fallback(),
  );
  await page.goto(`${home(t)}#audit?region=${WEST}`);
  await page.reload();
  await page.getByRole("table").waitFor();
  assert.deepEqual(await pagesOf(page), pages);
});

// --- The session ---

test("a deep link survives the sign-in and a reload, and the secret key is not stored", async (t) => {
  t.allow(/GetCallerIdentity 403 SignatureDoesNotMatch/);
  const user = await t.user({ Action: "redoubt:LookupEvents" });
  const page = await t.newPage();
  await page.goto(home(t) + DEEP_LINK);
  await enterKey(page, { ...user, secret: "wrong" });
  await page.getByRole("alert").getByText("The secret access key is wrong").waitFor();
  await enterKey(page, user);
  await heading(page, "Audit");
  await page.reload();
  await heading(page, "Audit");
  assert.equal(hashOf(page), DEEP_LINK);

  const { entries, cookies, session } = await stored(page);
  assert.deepEqual(entries, {}, "the session of a permanent key is stored only during a reload");
  assert.ok(!JSON.stringify([entries, cookies]).includes(user.id) && !JSON.stringify([entries, cookies, session]).includes(user.secret));
  assert.deepEqual(
    cookies.map((cookie) => cookie.expires),
    [-1],
  );
  assert.ok(session.key.expiresMs <= Date.now() + 12 * HOUR_MS && Object.keys(session.key.dateKeys).length <= 2);

  const tab = await openTab(page, home(t) + DEEP_LINK);
  await heading(tab, "Audit");
  await button(tab, "Sign out").click();
  for (const each of [tab, page]) {
    await each.getByText("The key itself is still valid.").waitFor();
    assert.deepEqual([hashOf(each), await stored(each)], ["", { entries: {}, cookies: [] }]);
  }
});

slowTest("a tab that leaves the console forgets a permanent key, and keeps temporary credentials", async (t) => {
  const user = await t.user({ Action: "redoubt:LookupEvents" });
  const cases = [
    [await t.signIn({ user, route: "audit" }), "Sign in to Redoubt"],
    [await t.signIn({ route: "audit" }), "Audit"],
  ];
  for (const [page, expected] of cases) {
    await page.goto("data:text/html,Another origin");
    await page.goto(`${home(t)}#audit`);
    await heading(page, expected);
  }
});

slowTest("an ended session leads to the sign-in page, and a link leads back to the view", { regions: {} }, async (t) => {
  t.allow(ENDED);
  const page = await t.signIn({ route: "keys" });
  await t.regions.control("clock", { advance: "2h" });
  await page.evaluate((hash) => (location.hash = hash), DEEP_LINK);
  await page.getByText("Your session has ended.").waitFor();
  assert.deepEqual(await stored(page), { entries: {}, cookies: [] });

  const link = await t.regions.link();
  await page.goto(link);
  await heading(page, "Audit");
  assert.equal(hashOf(page), DEEP_LINK);

  t.allow(/refused: \/console\/session 403/);
  const other = await t.newPage();
  await other.goto(link);
  await other.getByText("This link was used already").waitFor();
});

slowTest("a deactivated key, a missing cookie and twelve hours each end the session", async (t) => {
  t.allow(ENDED);
  const user = await t.user({ Action: "redoubt:LookupEvents" });
  const setStatus = (Status) => t.api.iam("UpdateAccessKey", { UserName: user.name, AccessKeyId: user.id, Status });
  const page = await t.newPage();
  await page.clock.install();
  await page.goto(home(t));
  const ways = [
    () =>
      page
        .context()
        .clearCookies()
        .then(() => page.reload()),
    () => setStatus("Inactive").then(() => page.reload()),
    () => page.clock.setSystemTime(Date.now() + 12 * HOUR_MS + 60_000).then(() => page.clock.runFor(10_000)),
  ];
  for (const end of ways) {
    await setStatus("Active");
    await enterKey(page, user);
    await heading(page, "Audit");
    await settle(page);
    await end();
    await page.getByText("Your session has ended.").waitFor();
    assert.deepEqual([hashOf(page), await stored(page)], ["#audit", { entries: {}, cookies: [] }]);
  }
});

slowTest("a server that is away, or a region that does not know the key, ends no session", async (t) => {
  t.allow(/refused: \S+ (503|400 UnrecognizedClient)/);
  const page = await t.signIn({ route: "audit" });
  await page.route(`${t.regions.origin}/`, (route) => route.fulfill({ status: 503, json: { message: "The node is sealed." } }));
  await page.reload();
  await heading(page, "Audit");
  await page.unroute(`${t.regions.origin}/`);

  await page.route(`${t.regions.origin}/`, (route) =>
    route.request().headers().authorization.includes(`/${WEST}/`)
      ? route.fulfill({ status: 400, json: { __type: "UnrecognizedClientException", message: "The key is unknown." } })
      : route.fallback(),
  );
  await page.getByRole("combobox", { name: "Region" }).first().waitFor();
  await page.goto(`${home(t)}#audit?region=${WEST}`);
  await page.getByText("The key is unknown.").first().waitFor();
  await settle(page);
  assert.equal(await button(page, "Sign out").count(), 1);
});

slowTest("a new tab joins only a session that leaves no doubt", async (t) => {
  const page = await t.newPage();
  await page.goto(home(t) + DEEP_LINK);
  await heading(page, "Sign in to Redoubt");
  const alice = await openTab(page, home(t));
  await heading(alice, "Sign in to Redoubt");

  // A terminal opens a link in a new tab. The waiting tab joins when the person returns to it.
  const root = await openTab(page, await t.regions.link());
  await button(root, "Sign out").waitFor();
  await page.evaluate(() => window.dispatchEvent(new window.Event("focus")));
  await heading(page, "Audit");

  await enterKey(alice, t.people.alice);
  await heading(alice, "Secrets");
  await heading(await openTab(page, home(t)), "Sign in to Redoubt");
  await button(alice, "Sign out").click();
  await alice.getByText("You are signed out.").waitFor();
  await root.reload();
  await button(root, "Sign out").waitFor();
});

// --- The implicit flow. test_sign_in.py has the code flow. ---

const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });

function providerSettings(folder) {
  const provider = { issuer: "https://idp.test", account: ACCOUNT, audiences: ["console"], keys: "keys.json" };
  const console = { sign_in: "https://idp.test/authorize", role: `arn:aws:iam::${ACCOUNT}:role/person` };
  writeFileSync(join(folder, "keys.json"), JSON.stringify({ keys: [{ ...publicKey.export({ format: "jwk" }), kid: "one" }] }));
  writeFileSync(join(folder, "providers.json"), JSON.stringify({ providers: [{ ...provider, ...console }] }));
  return `[identity]\nweb_providers = ${folder}/providers.json\n`;
}

function idToken(nonce) {
  const part = (object) => Buffer.from(JSON.stringify(object)).toString("base64url");
  const iat = Math.floor(Date.now() / 1000);
  const signed = `${part({ alg: "RS256", kid: "one" })}.${part({ iss: "https://idp.test", sub: "ann", aud: "console", iat, exp: iat + 300, nonce })}`;
  return `${signed}.${sign("RSA-SHA256", Buffer.from(signed), privateKey).toString("base64url")}`;
}

slowTest("a provider's token must be the one that the tab asked for", { regions: { settings: providerSettings } }, async (t) => {
  t.allow(/^elsewhere: https:\/\/idp\.test\//);
  const Principal = { Federated: `arn:aws:iam::${ACCOUNT}:oidc-provider/idp.test` };
  const Condition = { StringEquals: { "idp.test:aud": "console" } };
  const trust = { Version: "2012-10-17", Statement: [{ Effect: "Allow", Action: "sts:AssumeRoleWithWebIdentity", Principal, Condition }] };
  const roles = { person: { trust, policies: { audit: policy({ Action: "redoubt:LookupEvents" }) } } };
  await t.api.admin("ApplyIdentities", { document: JSON.stringify({ accounts: { [ACCOUNT]: { roles } } }) });

  const page = await t.newPage();
  await page.goto(home(t) + DEEP_LINK);
  const signInWith = async (respond) => {
    await page.route("https://idp.test/authorize*", (route) => {
      const asked = new URL(route.request().url()).searchParams;
      const location = `${asked.get("redirect_uri")}#${new URLSearchParams(respond(asked.get("nonce")))}`;
      // Playwright does not intercept the requests that follow a redirect, so the provider's page navigates by itself.
      return route.fulfill({ contentType: "text/html", body: `<script>location.replace(${JSON.stringify(location)})</script>` });
    });
    await button(page, "Sign in with idp.test").click();
  };
  await signInWith(() => ({ id_token: idToken("another") }));
  await page.getByText("This page did not request that token").waitFor();
  await signInWith(() => ({ error: "access_denied", error_description: MARKUP }));
  await page.getByText(MARKUP).waitFor();
  await signInWith((nonce) => ({ id_token: idToken(nonce) }));
  await heading(page, "Audit");
  assert.equal(hashOf(page), DEEP_LINK);
  await page.getByText("Role person").waitFor();
});
