// Sends requests to this server the way any AWS client does, signed with Signature Version 4.
import { fromHex, toHex } from "./hex";

export interface Credentials {
  AccessKeyId: string;
  SecretAccessKey: string;
  /** This is empty for a permanent access key. */
  SessionToken: string;
}

/** Signs requests without the secret key. A date key is the first step of the signing key's derivation, and works only on its day. */
export interface Key {
  readonly id: string;
  readonly token?: string;
  /** The date keys in hexadecimal, by dates in UTC such as "20260115". */
  readonly dateKeys: Readonly<Record<string, string>>;
  readonly expiresMs: number;
}

/** An error response from the server. */
export class Refusal extends Error {
  /**
   * `isOutcomeUnknown` is true if an administrative change may have been made in spite of the error. `reachableRegion` names a region that
   * answers, if the request's own region is lost.
   */
  constructor(
    readonly code: string,
    message: string,
    readonly status: number,
    readonly isOutcomeUnknown = false,
    readonly reachableRegion?: string,
  ) {
    super(message);
  }
}

/** The services differ in whether a code ends in "Exception", so `code` may leave that out. */
export const isRefusal = (error: unknown, code: string): boolean => error instanceof Refusal && error.code.startsWith(code);

export const isDenial = (error: unknown): boolean => isRefusal(error, "AccessDenied");

/** Returns true for an error that may pass: no answer, or a 5xx status. */
export const isTemporary = (error: unknown): boolean => !(error instanceof Refusal) || error.status >= 500;

export const withTimeout = (signal: AbortSignal, ms: number): AbortSignal => AbortSignal.any([signal, AbortSignal.timeout(ms)]);

/** Wraps a request that changes something. If no answer arrives, the change may have been made. */
export function changing<T>(request: Promise<T>): Promise<T> {
  return request.catch((error: unknown) => {
    throw error instanceof Refusal ? error : new Refusal("ServiceUnavailable", "The server's answer did not arrive.", 504, true);
  });
}

const text = new TextEncoder();

const sha256 = async (data: string): Promise<string> => toHex(await crypto.subtle.digest("SHA-256", text.encode(data)));

async function hmac(key: BufferSource, data: string): Promise<ArrayBuffer> {
  const imported = await crypto.subtle.importKey("raw", key, { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  return crypto.subtle.sign("HMAC", imported, text.encode(data));
}

const amzTime = (ms: number): string => new Date(ms).toISOString().replace(/[-:]|\.\d+/g, "");

/** `expiresMs` must be less than a day ahead. */
export async function deriveKey({ AccessKeyId: id, SecretAccessKey, SessionToken: token }: Credentials, expiresMs: number): Promise<Key> {
  const dateKeys: Record<string, string> = {};
  for (const date of [Date.now(), expiresMs].map((ms) => amzTime(ms).slice(0, 8))) {
    dateKeys[date] = toHex(await hmac(text.encode(`AWS4${SecretAccessKey}`), date));
  }
  return { id, dateKeys, expiresMs, ...(token === "" ? {} : { token }) };
}

async function signature(key: Key, date: string, region: string, service: string, toSign: string): Promise<string> {
  const dateKey = key.dateKeys[date];
  if (dateKey === undefined) {
    throw new Refusal("ExpiredTokenException", "This session cannot sign requests for today.", 400);
  }
  let derived: BufferSource = fromHex(dateKey);
  for (const part of [region, service, "aws4_request"]) {
    derived = await hmac(derived, part);
  }
  return toHex(await hmac(derived, toSign));
}

async function sign(key: Key, region: string, service: string, headers: Record<string, string>, body: string, path = "/"): Promise<Record<string, string>> {
  const time = amzTime(Date.now());
  const date = time.slice(0, 8);
  const signed: Record<string, string> = { ...headers, "x-amz-date": time };
  if (key.token !== undefined) {
    signed["x-amz-security-token"] = key.token;
  }
  const lines: Record<string, string> = { ...signed, host: location.host };
  const names = Object.keys(lines).sort();
  const canonical = ["POST", path, "", ...names.map((name) => `${name}:${lines[name] ?? ""}`), "", names.join(";"), await sha256(body)].join("\n");
  const scope = `${date}/${region}/${service}/aws4_request`;
  const proof = await signature(key, date, region, service, ["AWS4-HMAC-SHA256", time, scope, await sha256(canonical)].join("\n"));
  return { ...signed, authorization: `AWS4-HMAC-SHA256 Credential=${key.id}/${scope}, SignedHeaders=${names.join(";")}, Signature=${proof}` };
}

/** A body that breaks off counts as no answer. The error stays a TypeError, as from fetch, but says more than the browser's. */
async function post(path: string, init: RequestInit): Promise<[Response, string]> {
  try {
    const response = await fetch(path, { ...init, method: "POST", cache: "no-store", credentials: "omit" });
    return [response, await response.text()];
  } catch (error) {
    throw error instanceof TypeError ? new TypeError("The server's answer did not arrive. Check the connection, and try again.") : error;
  }
}

/** JSON.parse quotes the text in its error, and the text may hold a secret's value. */
function parseAnswer(body: string): Record<string, unknown> | undefined {
  try {
    return JSON.parse(body || "{}") as Record<string, unknown>;
  } catch {
    return undefined;
  }
}

async function send(headers: Record<string, string>, body: string, signal?: AbortSignal, path = "/"): Promise<unknown> {
  const [response, received] = await post(path, { headers, body, signal: signal ?? null });
  const parsed = parseAnswer(received);
  if (response.ok) {
    if (parsed === undefined) {
      throw new Refusal("ServiceUnavailable", "The answer is not JSON. A proxy may have replaced it or cut it off.", 502);
    }
    return parsed;
  }
  const answer = parsed ?? {};
  const error = (answer["Error"] ?? answer) as Record<string, string | undefined>;
  const code = (error["__type"] ?? error["Code"] ?? response.headers.get("x-amzn-errortype") ?? "ServiceUnavailable").replace(/^.*#/, "");
  const fallback = code.startsWith("UnknownOperation")
    ? "This region runs an older release, or has turned signed administration off."
    : `The server answered with the HTTP status ${String(response.status)}.`;
  const message = error["Message"] ?? error["message"] ?? fallback;
  throw new Refusal(code, message, response.status, error["error"] === "outcome_unknown", error["reachable_region"]);
}

/** Learns the outcome of every signed request. `error` is null after a success. */
type Observer = (operation: string, error: unknown) => void;

const observers = new Set<Observer>();

/** Returns a function that ends the observation. */
export function observeRequests(observer: Observer): () => void {
  observers.add(observer);
  return () => observers.delete(observer);
}

async function observed(operation: string, response: Promise<unknown>): Promise<unknown> {
  const error: unknown = await response.then(() => null, (failure: unknown) => failure);
  for (const observer of observers) {
    observer(operation, error);
  }
  return response;
}

/** Calls an operation of a service that uses the JSON protocol: secretsmanager, kms or redoubt. */
export async function call<T>(key: Key, region: string, target: string, input: object, signal?: AbortSignal): Promise<T> {
  const body = JSON.stringify(input);
  const service = target.startsWith("TrentService.") ? "kms" : target.slice(0, target.indexOf("."));
  const headers = await sign(key, region, service, { "content-type": "application/x-amz-json-1.1", "x-amz-target": target }, body);
  return (await observed(target.slice(target.indexOf(".") + 1), send(headers, body, signal))) as T;
}

/** Calls an operation of the service signin, which uses REST-JSON. */
export async function signin<T>(key: Key, region: string, path: string, input: object): Promise<T> {
  const body = JSON.stringify(input);
  return (await send(await sign(key, region, "signin", { "content-type": "application/json" }, body, path), body, undefined, path)) as T;
}

/** Exchanges an identity provider's token for the role's credentials. The request is not signed. */
export async function assumeRole(role: string, token: string): Promise<Credentials> {
  const body = new URLSearchParams({ Action: "AssumeRoleWithWebIdentity", Version: VERSIONS.sts, RoleArn: role, RoleSessionName: "console", WebIdentityToken: token });
  const answer = (await send({ "content-type": "application/x-www-form-urlencoded", accept: "application/json" }, body.toString())) as {
    AssumeRoleWithWebIdentityResponse: { AssumeRoleWithWebIdentityResult: { Credentials: Credentials } };
  };
  return answer.AssumeRoleWithWebIdentityResponse.AssumeRoleWithWebIdentityResult.Credentials;
}

const VERSIONS = { iam: "2010-05-08", sts: "2011-06-15" } as const;

/** Calls an operation of a service that uses the Query protocol: iam or sts. */
export async function query<T>(
  key: Key,
  region: string,
  service: keyof typeof VERSIONS,
  action: string,
  input: Record<string, string> = {},
  signal?: AbortSignal,
): Promise<T> {
  const body = new URLSearchParams({ Action: action, Version: VERSIONS[service], ...input }).toString();
  const headers = await sign(key, region, service, { "content-type": "application/x-www-form-urlencoded" }, body);
  const response = send({ ...headers, accept: "application/json" }, body, signal);
  const answer = (await observed(action, response)) as Record<string, Record<string, unknown>>;
  return (answer[`${action}Response`]?.[`${action}Result`] ?? {}) as T;
}
