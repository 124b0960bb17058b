// Obtains credentials from a link or an identity provider. In the code flow the server redeems the code, and the page only carries an
// encrypted ticket.
import { assumeRole, type Credentials, Refusal } from "../api/aws";
import { sleep } from "../api/sleep";
import { type CodeFlowStart, takeEntry, writeEntry } from "./storage";

/** A provider with the code flow has `account`. A provider with the implicit flow has `url`, `client` and `role`. */
export type Provider = { issuer: string; label?: string } & ({ account: string } | { url: string; client: string; role: string });

export interface About {
  region: string;
  providers: Provider[];
}

export interface Grant {
  credentials: Credentials;
  region: string;
}

/** The roles among which a person has to choose. */
export interface RoleOffer {
  ticket: string;
  name: string;
  roles: string[];
}

const BUSY_TRIES = 5;
const BUSY_PAUSE_MS = 1000;
const UNSIGNED = { credentials: "omit", cache: "no-store" } as const;

const failureOf = ({ status }: Response, reason?: string) =>
  new Refusal("SignInFailed", reason ?? `The server answered with the HTTP status ${String(status)}.`, status);

export async function fetchAbout(): Promise<About> {
  const response = await fetch("about.json", UNSIGNED);
  if (!response.ok) {
    throw failureOf(response);
  }
  return (await response.json()) as About;
}

/** Sends an unsigned request. A busy server has not used the code yet, so the request is repeated. */
async function post<T>(path: string, input: object, tries = BUSY_TRIES): Promise<T> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(path, { method: "POST", headers, body: JSON.stringify(input), ...UNSIGNED });
  const answer = (await response.json().catch(() => ({}))) as T & { error?: string; reason?: string };
  if (response.ok) {
    return answer;
  }
  if (answer.error === "busy" && tries > 1) {
    await sleep(BUSY_PAUSE_MS);
    return post(path, input, tries - 1);
  }
  throw failureOf(response, answer.reason);
}

export async function followLink(link: string): Promise<Grant> {
  const credentials = await post<Credentials & { Region: string }>("session", { token: link });
  return { credentials, region: credentials.Region };
}

export const chooseRole = (offer: RoleOffer, role: string): Promise<Grant> => post("sign-in/choose", { ticket: offer.ticket, role });

async function startCodeFlow(start: CodeFlowStart): Promise<void> {
  const { url, ticket, has_optional_scopes } = await post<{ url: string; ticket: string; has_optional_scopes?: boolean }>("sign-in/start", start);
  writeEntry("sign-in", has_optional_scopes === true ? { ticket, retry: { ...start, scope_refusals: start.scope_refusals + 1 } } : { ticket });
  location.assign(url);
}

/** Sends the browser to the provider. The present view is shown again afterwards. */
export async function leaveFor(provider: Provider): Promise<void> {
  const redirect_uri = location.origin + location.pathname;
  writeEntry("view", location.hash || null);
  if ("account" in provider) {
    const { issuer, account } = provider;
    await startCodeFlow({ issuer, account, redirect_uri, scope_refusals: 0 });
    return;
  }
  const nonce = crypto.randomUUID();
  const flow = { response_type: "id_token", response_mode: "fragment", scope: "openid" };
  const search = new URLSearchParams({ ...flow, client_id: provider.client, redirect_uri, nonce, state: nonce });
  writeEntry("sign-in", { nonce, role: provider.role });
  location.assign(`${provider.url}${provider.url.includes("?") ? "&" : "?"}${search.toString()}`);
}

function throwIfRefused(response: URLSearchParams): void {
  const error = response.get("error");
  const description = response.get("error_description");
  if (error !== null) {
    throw new Error(`The identity provider did not sign you in: ${description === null ? error : `${description} (${error})`}`);
  }
}

/** Completes the code flow. `response` is the query with which the provider has sent the browser back. */
export async function returnWithCode(response: URLSearchParams): Promise<Grant | RoleOffer> {
  const { ticket, retry } = takeEntry("sign-in") ?? {};
  if (ticket === undefined) {
    throw new Error("This tab did not begin that sign-in, or has finished it already. Sign in again from this page.");
  }
  if (response.get("error") === "invalid_scope" && retry !== undefined) {
    writeEntry("view", location.hash || null);
    await startCodeFlow(retry);
    return new Promise(() => undefined); // The browser is leaving the page.
  }
  throwIfRefused(response);
  // A provider that does not send `iss` has `from` in its redirect address, if the console has other providers too.
  const from = response.get("from");
  const issuer = response.get("iss") ?? (from === null ? "" : `https://${from}`);
  return post("sign-in/finish", { ticket, code: response.get("code") ?? "", state: response.get("state") ?? "", issuer });
}

function nonceOf(token: string): unknown {
  try {
    return (JSON.parse(atob((token.split(".")[1] ?? "").replace(/-/g, "+").replace(/_/g, "/"))) as { nonce?: unknown }).nonce;
  } catch {
    return undefined;
  }
}

/** Completes the implicit flow. `response` is the fragment. The token's nonce must match the nonce that this tab has sent. */
export async function returnWithToken(response: URLSearchParams): Promise<Grant> {
  const { role, nonce } = takeEntry("sign-in") ?? {};
  const token = response.get("id_token") ?? "";
  if (role !== undefined) {
    throwIfRefused(response);
  }
  if (role === undefined || nonceOf(token) !== nonce) {
    throw new Error("This page did not request that token. Sign in again from this page.");
  }
  return { credentials: await assumeRole(role, token), region: (await fetchAbout()).region };
}
