// Runs an OpenID Connect provider that allows only the code flow with PKCE: node provider.mjs SETTINGS.json. It prints "ready" when it listens.
// Its page has one button for each person, in place of a password.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import Provider from "oidc-provider";

const { issuer, certificate, key, clients, people, claimsInToken } = JSON.parse(readFileSync(process.argv[2], "utf8"));
const signingKey = generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ format: "jwk" });

const provider = new Provider(issuer, {
  clients,
  clientDefaults: { grant_types: ["authorization_code"], response_types: ["code"], id_token_signed_response_alg: "ES256" },
  responseTypes: ["code"],
  pkce: { required: () => true },
  jwks: { keys: [signingKey] },
  cookies: { keys: [randomUUID()] },
  claims: { profile: ["preferred_username"], email: ["email", "email_verified"], groups: ["groups"] },
  conformIdTokenClaims: !claimsInToken,
  features: { devInteractions: { enabled: false } },
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, ...people[sub] }) }),
  renderError: (context, out) => { context.body = `The provider refuses the request: ${out.error}`; },
});

async function interact(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  const accountId = new URL(request.url, issuer).searchParams.get("person");
  if (accountId === null) {
    const buttons = [...Object.keys(people), "nobody"].map((person) => `<button name="person" value="${person}">${person}</button>`);
    response.setHeader("content-type", "text/html");
    response.end(`<!doctype html><link rel="icon" href="data:,"><h1>Who are you?</h1><form>${buttons.join("")}</form>`);
  } else if (accountId === "nobody") {
    await provider.interactionFinished(request, response, { error: "access_denied", error_description: "The person has cancelled" });
  } else {
    const grant = new provider.Grant({ accountId, clientId: params.client_id });
    grant.addOIDCScope(params.scope);
    await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
  }
}

const answer = provider.callback();
createServer({ cert: readFileSync(certificate), key: readFileSync(key) }, (request, response) => {
  if (request.url.startsWith("/interaction/")) {
    interact(request, response).catch((error) => response.writeHead(500).end(error.message));
  } else {
    answer(request, response);
  }
}).listen(Number(new URL(issuer).port), "127.0.0.1", () => console.log("ready"));
