import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Access } from "./access";
import { Approval, forgetLogin, pendingLogin } from "./approval";
import { Audit } from "./audit";
import { call } from "./aws";
import { Backups } from "./backups";
import type { Choice } from "./providers";
import { RegionsProvider } from "./regions";
import { SecretPage } from "./secret";
import { Secrets } from "./secrets";
import { openingOfAddress, type Opened, RoleChoice, SessionProvider, SignIn } from "./session";
import { SignOut, takeSignOutNotice } from "./sign_out";
import { Loading, useAsked } from "./ui";
import { World } from "./world";

const SecretsPage = ({ path }: { path: string[] }) => (path[0] === undefined ? <Secrets /> : <SecretPage key={path[0]} id={path[0]} />);

const PAGES = [["world", "World", World], ["secrets", "Secrets", SecretsPage], ["access", "Access", Access], ["audit", "Audit", Audit],
  ["backups", "Backups", Backups]] as const;

function usePath(): string[] {
  const read = () => location.hash.slice(1).split("/").filter((part) => part !== "").map(decodeURIComponent);
  const [path, setPath] = useState(read);
  useEffect(() => {
    const onChange = () => setPath(read());
    addEventListener("hashchange", onChange);
    return () => removeEventListener("hashchange", onChange);
  }, []);
  return path;
}

function Frame({ opened }: { opened: Opened }) {
  const [region, inRegion] = useState(opened.region);
  const path = usePath();
  const [name, , Page] = PAGES.find(([page]) => page === path[0]) ?? PAGES[0];
  const others = useAsked((signal) => call<{ regions: { name: string; removed: boolean }[] }>(opened.key, opened.region, "redoubt.ListRegions", {}, signal), []);
  const regions = [opened.region, ...(others.value?.regions ?? []).filter((other) => !other.removed).map((other) => other.name)].sort();

  return (
    <SessionProvider value={{ ...opened, region, inRegion }}>
      <a class="skip" href="#main">Skip to content</a>
      <header>
        <strong>Redoubt</strong>
        <nav aria-label="Pages">
          {PAGES.map(([page, title]) => <a key={page} href={`#${page}`} aria-current={page === name ? "page" : undefined}>{title}</a>)}
        </nav>
        <span class="who" title={opened.arn}>{opened.arn.replace(/^.*:/, "")}</span>
        <select aria-label="Region" value={region} onChange={(e) => inRegion(e.currentTarget.value)}>{regions.map((one) => <option key={one} selected={one === region}>{one}</option>)}</select>
        <SignOut opened={opened} />
      </header>
      <RegionsProvider value={regions}><main id="main" tabIndex={-1}><Page path={path.slice(1)} /></main></RegionsProvider>
    </SessionProvider>
  );
}

function App() {
  const [opened, setOpened] = useState<Opened | Choice | null>(null);
  const [login, setLogin] = useState(pendingLogin);
  const [notice] = useState(takeSignOutNotice);
  const [opening] = useState(openingOfAddress);
  const [error, setError] = useState<unknown>(null);

  useEffect(() => {
    opening?.().then(setOpened, setError);
  }, []);
  if (opened !== null && "roles" in opened) {
    return <RoleChoice choice={opened} onOpen={setOpened} />;
  }
  if (opened !== null) {
    return login !== null ? <Approval opened={opened} query={login} /> : <Frame opened={opened} />;
  }
  if (opening !== null && error === null) {
    return <Loading what="Signing in" />;
  }
  return (
    <SignIn key={String(error)} onOpen={setOpened} error={error}>
      {notice !== null && <p class="notice" role="status">{notice}</p>}
      {login !== null && (
        <p class="notice">
          A command line asks for credentials. Sign in to see its request. If you use a link, open it in this tab.{" "}
          <button class="link" onClick={() => { forgetLogin(); setLogin(null); }}>Ignore the request</button>
        </p>
      )}
    </SignIn>
  );
}

render(<App />, document.getElementById("app")!);
