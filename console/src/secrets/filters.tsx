// The controls that narrow the list, and the notes about what the list cannot show.
import { Lock } from "lucide-preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { count, Notice, plural, SearchField, Status, Tabs } from "../design";
import { useSession } from "../session/context";
import { setParams, useRoute } from "../shell/route";
import { countOf, type Listing, type State } from "./browse";
import { listHref, type View } from "./view";

const TYPING_MS = 200;

const TITLES: Record<State, string> = {
  All: "All",
  Failing: "Failing",
  ReplicaFailed: "Failed replicas",
  RotationFailing: "Failing rotations",
  Unchecked: "Not checked",
  Rotating: "Rotating",
  Replicated: "Replicated",
  Replica: "Replicas",
  Deleted: "Scheduled for deletion",
  AtRisk: "In this region only",
};
/** The other filters are offered only while they find something. */
const ALWAYS_OFFERED: readonly State[] = ["All", "Failing", "Rotating", "Replicated", "Deleted"];

/** A field that writes to a parameter of the URL when the typing pauses. */
function ParamField({ name, ...rest }: { name: string; label: string; placeholder?: string; maxLength: number }) {
  const inUrl = useRoute().params.get(name) ?? "";
  const [typed, setTyped] = useState<string | null>(null);
  const timer = useRef(0);
  useLayoutEffect(() => () => window.clearTimeout(timer.current), []);
  const onValue = (text: string) => {
    setTyped(text);
    window.clearTimeout(timer.current);
    timer.current = window.setTimeout(() => {
      setParams({ [name]: text, page: undefined });
      setTyped(null);
    }, TYPING_MS);
  };
  return <SearchField {...rest} value={typed ?? inUrl} onValue={onValue} />;
}

export function SearchFields() {
  return (
    <>
      <ParamField name="search" label="Filter by name, description or tag" placeholder="Filter" maxLength={512} />
      <ParamField name="tag" label="Tag" placeholder="tag=value" maxLength={385} />
    </>
  );
}

export function StateFilters({ view, listing }: { view: View; listing: Listing }) {
  const total = (state: State) => countOf(listing, state) ?? 0;
  const hasBothFailures = total("ReplicaFailed") > 0 && total("RotationFailing") > 0;
  const isOffered = (state: State) =>
    ALWAYS_OFFERED.includes(state) ||
    state === view.state ||
    (state === "ReplicaFailed" || state === "RotationFailing" ? hasBothFailures : total(state) > 0);
  const tabs = (Object.keys(TITLES) as State[]).filter(isOffered).map((state) => ({
    title: TITLES[state],
    href: listHref({ state: state === "All" ? undefined : state }),
    isCurrent: state === view.state,
    extra:
      state === "Failing" && total(state) > 0 ? (
        <Status tone="bad">{count(total(state))}</Status>
      ) : (
        <small class="muted">{count(total(state))}</small>
      ),
  }));
  return <Tabs label="Filters" tabs={tabs} />;
}

export function ListNotes({ view, listing }: { view: View; listing: Listing }) {
  const { region } = useSession();
  const unchecked = countOf(listing, "Unchecked") ?? 0;
  const replicas = countOf(listing, "Replica") ?? 0;
  const isAboutFailures = ["Failing", "ReplicaFailed", "RotationFailing", "Unchecked"].includes(view.state);
  return (
    <>
      {listing.Access === "Basic" && (
        <Notice tone="plain">
          {region} runs an earlier release, which reports no folders, counts or failures. The list is not filtered by state.
        </Notice>
      )}
      {listing.Incomplete === true && (
        <Notice tone="warn">{region} is still receiving secrets of a failover group, so some may be missing from this list.</Notice>
      )}
      {isAboutFailures && unchecked > 0 && (
        <Notice tone="plain" icon={Lock}>
          {plural(unchecked, "secret")} could not be checked. You need <code>secretsmanager:DescribeSecret</code> to see a secret's
          replicas, and <code>redoubt:BrowseSecrets</code> to see whether its rotation is failing.
        </Notice>
      )}
      {isAboutFailures && replicas > 0 && (
        <p class="muted small">
          A failure of a replica shows in its primary region. {plural(replicas, "secret here has", "secrets here have")} another primary
          region.
        </p>
      )}
    </>
  );
}
