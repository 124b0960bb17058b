// The frame around every page: the navigation, the search and the choice of the region.
import { Globe, MapPinOff } from "lucide-preact";
import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { useQuery } from "../api/hooks";
import { Empty, ErrorBox, Toasts } from "../design";
import { QuickSearch } from "../secrets/quick_search";
import { useAnyRegion } from "../session/any_region";
import { type Identity, SessionProvider, useSession } from "../session/context";
import { Landing } from "../session/landing";
import { fetchAbout } from "../session/providers";
import { useMayEach } from "../session/rights";
import { Navigation } from "./navigation";
import { findPage, type Page, PAGES } from "./pages";
import { setParams, useRoute } from "./route";

const REGION_NAME = /^[a-z0-9-]{1,64}$/;
const REGIONS_POLL_MS = 20_000;
const PAGE_ACTIONS = PAGES.flatMap((page) => page.actions);

function useUsablePages(): Page[] | undefined {
  const answers = useMayEach(PAGE_ACTIONS);
  const isAllowed = (action: string) => answers?.[PAGE_ACTIONS.indexOf(action)] === true;
  return answers && PAGES.filter((page) => page.actions.length === 0 || page.actions.some(isAllowed));
}

function RegionChoice() {
  const { region, regions } = useSession();
  return (
    <label class="region-choice">
      <Globe />
      <select aria-label="Region" value={region} onChange={(event) => setParams({ region: event.currentTarget.value }, { replace: false })}>
        {regions.map((name) => <option key={name} value={name}>{name}</option>)}
      </select>
    </label>
  );
}

/** Keeps the navigation usable when a page fails to render. */
function Boundary({ children }: { children: ComponentChildren }) {
  const [error, reset] = useErrorBoundary((failure: unknown) => reportError(failure)) as [unknown, () => void];
  return error === undefined ? <>{children}</> : <ErrorBox error={error} retry={reset} />;
}

function NotFound() {
  return <Empty icon={MapPinOff} title="There is no such page" level={1}>Check the address, or choose a page from the navigation.</Empty>;
}

function Layout({ identity }: { identity: Identity }) {
  const { region } = useSession();
  const { path } = useRoute();
  const pages = useUsablePages();
  const main = useRef<HTMLElement>(null);
  const page = path[0] === undefined ? undefined : findPage(path[0]);
  const View = page?.View ?? NotFound;

  // A new page starts at its top, and takes the focus unless it has given it to a field.
  useEffect(() => {
    scrollTo(0, 0);
    if (main.current?.contains(document.activeElement) === false) {
      main.current.focus({ preventScroll: true });
    }
  }, [path[0], path[1]]);

  return (
    <div class="frame">
      <button class="skip" onClick={() => main.current?.focus()}>Skip to content</button>
      <Navigation pages={pages ?? []} current={page?.name} identity={identity} />
      <section class="topbar" aria-label="Search and region">
        <QuickSearch />
        <RegionChoice />
      </section>
      <main ref={main} tabIndex={-1}>
        <Boundary key={`${region} ${path[0] ?? ""}`}>{path[0] === undefined ? <Landing pages={pages} /> : <View />}</Boundary>
      </main>
      <Toasts />
    </div>
  );
}

/** Adds the deployment's other regions to the session, if the person may list them. */
function WithRegions({ identity }: { identity: Identity }) {
  const session = useSession();
  const listed = useAnyRegion<{ regions: { name: string; removed: boolean; witness?: boolean }[] }>(
    "ListRegions",
    {},
    { every: REGIONS_POLL_MS, region: identity.region },
  );
  const others = (listed.value?.value.regions ?? []).filter((other) => !other.removed);
  const witnesses = others.filter((other) => other.witness === true).map((other) => other.name);
  const names = new Set([...session.regions, ...others.map((other) => other.name)]);
  const regions = [...names].filter((name) => !witnesses.includes(name)).sort();
  return <SessionProvider value={{ ...session, regions, witnesses }}><Layout identity={identity} /></SessionProvider>;
}

export function Frame({ identity }: { identity: Identity }) {
  const wanted = useRoute().params.get("region") ?? "";
  const region = REGION_NAME.test(wanted) ? wanted : identity.region;
  // The region that serves the page is alive, even if the selected region and the region of the sign-in are lost.
  const serving = useQuery(fetchAbout, []).value?.region ?? region;
  return (
    <SessionProvider value={{ ...identity, region, regions: [serving, identity.region, region], witnesses: [] }}>
      <WithRegions identity={identity} />
    </SessionProvider>
  );
}
