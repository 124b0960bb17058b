// Keeps the session across reloads, and shares it with new tabs (docs/reference/console.md, "What the browser keeps").
//
// The session is encrypted with AES-GCM. The ciphertext is in sessionStorage, and the key is in a cookie without an expiry date, which the
// browser drops at a restart unless it restores its tabs. Microsoft's MSAL divides its token cache in the same way. Deleting the cookie
// makes every copy of the ciphertext useless, including those in closed tabs and in the browser's files.
import { fromHex, toHex } from "../api/hex";
import type { Identity } from "./context";
import { readEntry, writeEntry } from "./storage";

/** A session's name is this prefix, its expiry and a random part. It names the cookie, and begins the stored record. */
const NAME = /^redoubt-(\d+)-[0-9a-f]+/;
/** Cookies are sent with the requests for the page, whose headers are limited. */
const COOKIES_MAX = 20;

const random = (bytes: number) => crypto.getRandomValues(new Uint8Array(bytes));
const expiryOf = (name: string): number => Number(NAME.exec(name)?.[1]);
const importKey = (bytes: BufferSource) => crypto.subtle.importKey("raw", bytes, "AES-GCM", false, ["encrypt", "decrypt"]);

/** Deletes the cookie if `value` is empty. The server ignores the cookie, so SameSite has no request to protect. */
function setCookie(name: string, value: string): void {
  const attributes = `${location.protocol === "https:" ? "; Secure" : ""}${value === "" ? "; Max-Age=0" : ""}`;
  document.cookie = `${name}=${value}; SameSite=Lax${attributes}`;
}

/** Returns the keys of the sessions that have not expired, by name. It deletes the other cookies. */
function readCookies(): Map<string, string> {
  const pairs = document.cookie
    .split("; ")
    .map((cookie) => cookie.split("="))
    .filter(([name = ""]) => NAME.test(name));
  const keys = new Map<string, string>();
  for (const [name = "", value = ""] of pairs.sort().reverse()) {
    if (expiryOf(name) > Date.now() && keys.size < COOKIES_MAX) {
      keys.set(name, value);
    } else {
      setCookie(name, "");
    }
  }
  return keys;
}

/** A session together with its encrypted form, NAME.IV.CIPHERTEXT. */
export interface Kept {
  readonly identity: Identity;
  readonly record: string;
}

export const nameOf = (record: string): string => NAME.exec(record)?.[0] ?? "";

export async function encryptSession(identity: Identity): Promise<Kept> {
  const name = `redoubt-${String(identity.key.expiresMs)}-${toHex(random(4))}`;
  const [key, iv] = [random(32), random(12)];
  const plain = new TextEncoder().encode(JSON.stringify(identity));
  const data = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, await importKey(key), plain);
  setCookie(name, toHex(key));
  return { identity, record: [name, toHex(iv), toHex(data)].join(".") };
}

/** Returns null if the session's cookie is gone, or the record is damaged. */
async function decryptSession(record: string): Promise<Kept | null> {
  const [name = "", iv = "", data = ""] = record.split(".");
  try {
    const key = await importKey(fromHex(readCookies().get(name) ?? ""));
    const plain = await crypto.subtle.decrypt({ name: "AES-GCM", iv: fromHex(iv) }, key, fromHex(data));
    return { identity: JSON.parse(new TextDecoder().decode(plain)) as Identity, record };
  } catch {
    return null;
  }
}

/** The record of a permanent access key. No sign-out can revoke a copy of it, so it is in the storage only during a reload. */
let unstored: string | null = null;

// Store the record just before a reload. The pageswap event does not fire when the tab closes, and `event.activation` is null when the
// person leaves for another origin. A browser without pageswap or the Navigation API uses pagehide, which cannot tell these cases apart.
addEventListener("onpageswap" in window && "navigation" in window ? "pageswap" : "pagehide", (event) => {
  if (unstored !== null && (event as { activation?: unknown }).activation !== null) {
    writeEntry("session", unstored);
  }
});

/** Keeps the session for this tab. The tab also holds a lock whose name is the record, so that new tabs can find the session. */
export function holdSession({ identity, record }: Kept): void {
  const isPermanent = identity.key.token === undefined;
  unstored = isPermanent ? record : null;
  writeEntry("session", isPermanent ? null : record);
  navigator.locks.request(record, { mode: "shared" }, () => new Promise(() => undefined)).catch(() => undefined);
}

/** Removes the session from this tab, and makes it unreadable for all tabs. */
export function dropSession(record: string): void {
  unstored = null;
  setCookie(nameOf(record), "");
  writeEntry("session", null);
}

/** Returns the session of this tab, "lost" if it had one that can no longer be read, or null. */
export async function ownSession(): Promise<Kept | "lost" | null> {
  const record = readEntry("session");
  const kept = record === null ? null : await decryptSession(record);
  if (record !== null && kept === null) {
    writeEntry("session", null);
    return "lost";
  }
  return kept;
}

/** Returns the newest session of the other open tabs. If they are signed in as different people, it returns none. */
export async function sharedSession(): Promise<Kept | null> {
  const { held = [] } = await navigator.locks.query().catch(() => ({ held: [] }));
  const records = held.map((lock) => lock.name ?? "").filter((name) => NAME.test(name));
  const sessions = (await Promise.all(records.sort().map(decryptSession))).filter((kept) => kept !== null);
  return new Set(sessions.map((kept) => kept.identity.arn)).size === 1 ? (sessions.at(-1) ?? null) : null;
}
