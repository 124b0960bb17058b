// The session that all pages share, and calls that are signed with it.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { call, type Key, query } from "../api/aws";

/** A person who has signed in. */
export interface Identity {
  readonly key: Key;
  readonly arn: string;
  readonly account: string;
  /** The region of the sign-in. */
  readonly region: string;
}

export interface Session extends Identity {
  /** The region that the URL selects. */
  readonly region: string;
  /** The regions that the person may know of, sorted by name. */
  readonly regions: readonly string[];
  /** These regions vote in failover groups, but serve no requests. They are not among `regions`. */
  readonly witnesses: readonly string[];
}

const Context = createContext<Session | null>(null);
export const SessionProvider = Context.Provider;

export function useSession(): Session {
  const session = useContext(Context);
  if (session === null) {
    throw new Error("Nobody is signed in.");
  }
  return session;
}

export type Call = <T>(target: string, input?: object, options?: { region?: string; signal?: AbortSignal }) => Promise<T>;

/** Returns a function that calls an operation of the JSON protocol in the selected region, or in `options.region`. */
export function useCall(): Call {
  const session = useSession();
  return (target, input = {}, options = {}) => call(session.key, options.region ?? session.region, target, input, options.signal);
}

export type IamCall = <T>(action: string, input?: Record<string, string>) => Promise<T>;

export function useIam(): IamCall {
  const session = useSession();
  return (action, input) => query(session.key, session.region, "iam", action, input);
}
