// Shows the console to a person who is signed in, and the way to a session to everybody else.
import type { ComponentType } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Loading, Notice } from "../design";
import { Approval } from "./approval";
import { forgetLogin, pendingLogin, redeemAddress, reloadOnLink } from "./arrival";
import { type Identity, SessionProvider } from "./context";
import { beginSession, type Farewell, joinNewSession, resumeSession } from "./lifetime";
import type { RoleOffer } from "./providers";
import { RoleChoice } from "./role_choice";
import { Screen } from "./screen";
import { SignIn } from "./sign_in";
import { takeEntry } from "./storage";

type Stage = { identity: Identity } | { offer: RoleOffer } | { farewell: Farewell | null; error: unknown };

async function arrive(): Promise<Stage> {
  const farewell = takeEntry("notice");
  const redeemed = await redeemAddress();
  if (redeemed !== null) {
    return "roles" in redeemed ? { offer: redeemed } : { identity: await beginSession(redeemed) };
  }
  // A person who has just signed out must not find themselves in the session of another tab.
  const resumed = await resumeSession(farewell === null);
  return resumed !== null && "key" in resumed ? { identity: resumed } : { farewell: farewell ?? resumed, error: null };
}

function SecureGate({ Console }: { Console: ComponentType<{ identity: Identity }> }) {
  const [login, setLogin] = useState(pendingLogin);
  const [stage, setStage] = useState<Stage | null>(null);
  const enter = (identity: Identity) => setStage({ identity });
  const isSignedOut = stage !== null && "farewell" in stage;

  useEffect(() => {
    reloadOnLink();
    // The Back button can revive a page from memory, although its session has been signed out since.
    addEventListener("pageshow", (event) => event.persisted && location.reload());
    arrive().then(setStage, (error: unknown) => setStage({ farewell: null, error }));
  }, []);

  useEffect(() => {
    const join = () => isSignedOut && void joinNewSession().then((identity) => identity && enter(identity));
    addEventListener("focus", join);
    return () => removeEventListener("focus", join);
  }, [isSignedOut]);

  if (stage === null) {
    return (
      <main class="entrance">
        <div class="entrance-column">
          <Loading what="Signing in" />
        </div>
      </main>
    );
  }
  if ("offer" in stage) {
    return <RoleChoice offer={stage.offer} onSignedIn={enter} />;
  }
  if ("farewell" in stage) {
    const ignore = () => {
      forgetLogin();
      setLogin(null);
    };
    return <SignIn {...stage} onIgnoreLogin={login === null ? undefined : ignore} onSignedIn={enter} />;
  }
  const { identity } = stage;
  if (login !== null) {
    return (
      <SessionProvider value={{ ...identity, regions: [identity.region], witnesses: [] }}>
        <Approval query={login} />
      </SessionProvider>
    );
  }
  return <Console identity={identity} />;
}

export function Gate({ Console }: { Console: ComponentType<{ identity: Identity }> }) {
  if (isSecureContext) {
    return <SecureGate Console={Console} />;
  }
  return (
    <Screen title="This address is not secure">
      <Notice tone="warn">The console works only over HTTPS or on localhost, because browsers sign requests nowhere else.</Notice>
      <p>
        Give the API a certificate with <code>[api] tls_cert</code>, or forward its port to this computer.
      </p>
    </Screen>
  );
}
