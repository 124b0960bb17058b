// Sign-in and the session. The keys are held only in the page's memory, so closing or reloading the page signs out.
import { createContext } from "preact";
import { useContext, useState } from "preact/hooks";
import { assumeRole, call, query, Refusal, type Key } from "./aws";
import { ErrorBox, useAsked } from "./ui";

export interface Session {
  readonly key: Key;
  readonly arn: string;
  readonly account: string;
  readonly region: string;
  readonly inRegion: (region: string) => void;
}

const Context = createContext<Session | null>(null);
export const SessionProvider = Context.Provider;

export function useSession(): Session {
  const session = useContext(Context);
  if (session === null) {
    throw new Error("nobody is signed in");
  }
  return session;
}

/** Returns a function that calls an operation in the session's region, or in `options.region`. */
export function useCall(): <T>(target: string, input?: object, options?: { region?: string; signal?: AbortSignal }) => Promise<T> {
  const session = useSession();
  return (target, input = {}, options = {}) => call(session.key, options.region ?? session.region, target, input, options.signal);
}

interface Grant {
  AccessKeyId: string;
  SecretAccessKey: string;
  SessionToken: string;
  Region: string;
}

export interface Opened {
  key: Key;
  region: string;
  arn: string;
  account: string;
}

async function open(key: Key, region: string): Promise<Opened> {
  const identity = await query<{ Arn: string; Account: string }>(key, region, "sts", "GetCallerIdentity");
  return { key, region, arn: identity.Arn, account: identity.Account };
}

/** Signs in with a link from `redoubt console` or an identity provider's token, if the URL has either. Both are in the URL fragment, which browsers do
 * not send to servers, and both work only once. */
export function openingOfAddress(): (() => Promise<Opened>) | null {
  const given = new URLSearchParams(location.hash.slice(1));
  const link = given.get("link"), token = given.get("id_token"), error = given.get("error_description") ?? given.get("error");
  if (link === null && token === null && error === null) {
    return null;
  }
  history.replaceState(null, "", location.pathname);
  if (link !== null) {
    return () => follow(link);
  }
  return token !== null ? () => comeBack(token) : () => Promise.reject(new Error(error ?? ""));
}

interface Provider {
  issuer: string;
  url: string;
  client: string;
  role: string;
}
interface About {
  region: string;
  providers: Provider[];
}
const about = async (): Promise<About> => (await (await fetch("about.json", { cache: "no-store", credentials: "omit" })).json()) as About;

const WAITING = "redoubt.sign-in"; // sessionStorage key for the nonce and role during the redirect to the provider

function leaveFor(provider: Provider): void {
  const nonce = crypto.randomUUID();
  sessionStorage.setItem(WAITING, JSON.stringify({ nonce, role: provider.role }));
  const asked = { response_type: "id_token", response_mode: "fragment", scope: "openid", client_id: provider.client, redirect_uri: location.origin + location.pathname, nonce, state: nonce };
  location.assign(`${provider.url}${provider.url.includes("?") ? "&" : "?"}${new URLSearchParams(asked).toString()}`);
}

/** Completes a sign-in at a provider. The token's nonce must match the nonce that this page sent. */
async function comeBack(token: string): Promise<Opened> {
  const waiting = JSON.parse(sessionStorage.getItem(WAITING) ?? "{}") as { nonce?: string; role?: string };
  sessionStorage.removeItem(WAITING);
  const claims = JSON.parse(atob((token.split(".")[1] ?? "").replace(/-/g, "+").replace(/_/g, "/"))) as { nonce?: string };
  if (waiting.role === undefined || claims.nonce !== waiting.nonce) {
    throw new Error("This page did not request that token. Sign in again from this page.");
  }
  const granted = await assumeRole(waiting.role, token);
  return open({ id: granted.AccessKeyId, secret: granted.SecretAccessKey, token: granted.SessionToken }, (await about()).region);
}

async function follow(link: string): Promise<Opened> {
  const response = await fetch("session", {
    method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ token: link }), credentials: "omit", cache: "no-store",
  });
  const answer = (await response.json()) as Grant & { reason?: string };
  if (!response.ok) {
    throw new Refusal("AccessDenied", answer.reason ?? "The sign-in link was refused. Get a new link with redoubt console.", response.status);
  }
  const key = { id: answer.AccessKeyId, secret: answer.SecretAccessKey, token: answer.SessionToken };
  return open(key, answer.Region);
}

export function SignIn({ onOpen, error: first }: { onOpen: (opened: Opened) => void; error: unknown }) {
  const [id, setId] = useState("");
  const [secret, setSecret] = useState("");
  const [token, setToken] = useState("");
  const here = useAsked(about, []);
  const [region = here.value?.region ?? "", setRegion] = useState<string>();
  const [error, setError] = useState<unknown>(first);
  const [busy, setBusy] = useState(false);

  const submit = async () => {
    setBusy(true);
    setError(null);
    try {
      const key = { id: id.trim(), secret: secret.trim(), ...(token.trim() === "" ? {} : { token: token.trim() }) };
      onOpen(await open(key, region.trim()));
    } catch (refused) {
      setError(refused);
      setBusy(false);
    }
  };
  return (
    <main class="sign-in">
      <h1>Redoubt</h1>
      {!window.isSecureContext && <ErrorBox error={new Error("The console works only over HTTPS or on localhost.")} />}
      <p>
        <code>redoubt console</code> prints a link that signs you in. You can also use an access key.
      </p>
      {here.value?.providers.map((provider) => (
        <p key={provider.issuer}><button class="primary" onClick={() => leaveFor(provider)}>Sign in with {new URL(provider.issuer).host}</button></p>
      ))}
      <form onSubmit={(event) => { event.preventDefault(); void submit(); }}>
        <label>Access key ID<input required autocomplete="username" spellcheck={false} value={id} onInput={(e) => setId(e.currentTarget.value)} /></label>
        <label>Secret access key<input required type="password" autocomplete="current-password" value={secret} onInput={(e) => setSecret(e.currentTarget.value)} /></label>
        <label>Session token (temporary credentials only)<input type="password" autocomplete="off" value={token} onInput={(e) => setToken(e.currentTarget.value)} /></label>
        <label>Region<input required spellcheck={false} value={region} onInput={(e) => setRegion(e.currentTarget.value)} /></label>
        <ErrorBox error={error} />
        <button class="primary" disabled={busy}>{busy ? "Signing in…" : "Sign in"}</button>
      </form>
      <p class="quiet">The page keeps the key in memory until you close or reload it.</p>
    </main>
  );
}
