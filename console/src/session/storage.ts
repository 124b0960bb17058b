// Entries of the tab's sessionStorage, which outlast a reload and a trip to an identity provider. Browsers write them to disk, so they
// never hold a credential in clear. If the browser blocks the storage, every entry is missing.
import type { Run } from "../demo/run";

/** The request of StartConsoleSignIn. */
export interface CodeFlowStart {
  issuer: string;
  account: string;
  redirect_uri: string;
  scope_refusals: number;
}

interface Entries {
  /** The encrypted session (kept_session.ts). */
  session: string;
  /** The reason why the tab shows the sign-in page. */
  notice: { tone: "good" | "info" | "warn"; text: string };
  /** The fragment to return to after signing in. */
  view: string;
  /** Binds a sign-in at an identity provider to the tab that began it. `retry` begins it again with fewer scopes. */
  "sign-in": { ticket?: string; nonce?: string; role?: string; retry?: CodeFlowStart };
  /** The request of a command line that waits for approval. */
  authorize: { query: string; until: number };
  /** The run of the demonstration in `redoubt dev`. */
  demo: Run;
}

export type Entry<Name extends keyof Entries> = Entries[Name];

export function readEntry<Name extends keyof Entries>(name: Name): Entries[Name] | null {
  try {
    return JSON.parse(sessionStorage.getItem(`redoubt.${name}`) ?? "null") as Entries[Name] | null;
  } catch {
    return null;
  }
}

/** Removes the entry if `value` is null. */
export function writeEntry<Name extends keyof Entries>(name: Name, value: Entries[Name] | null): void {
  try {
    if (value === null) {
      sessionStorage.removeItem(`redoubt.${name}`);
    } else {
      sessionStorage.setItem(`redoubt.${name}`, JSON.stringify(value));
    }
  } catch {
    // The session then lasts until the next reload.
  }
}

/** Reads the entry, and removes it. */
export function takeEntry<Name extends keyof Entries>(name: Name): Entries[Name] | null {
  const value = readEntry(name);
  writeEntry(name, null);
  return value;
}
