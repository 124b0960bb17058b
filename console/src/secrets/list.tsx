// One page of secrets as a table, with the links to the other pages.
import { ChevronLeft, ChevronRight } from "lucide-preact";
import { Button, type Column, count, plural, type Sorting, Table, Time } from "../design";
import { useSession } from "../session/context";
import { navigate } from "../shell/route";
import type { Entry, Listing } from "./browse";
import { NameCell, RegionsCell, RotationCell, sharedBy, Tags, troublesOf } from "./cells";
import type { Selection } from "./selection";
import { listHref, type View } from "./view";

function selectionColumn(entries: readonly Entry[], selection: Selection, isStale: boolean): Column<Entry> {
  const box = (label: string, some: readonly Entry[]) => {
    const chosen = some.filter((entry) => selection.entries.has(entry.ARN)).length;
    const toggle = (event: Event) => (isStale ? event.preventDefault() : selection.set(some, chosen < some.length));
    return (
      <label>
        <input type="checkbox" checked={chosen === some.length} indeterminate={chosen > 0 && chosen < some.length} onClick={toggle} />
        <span class="visually-hidden">{label}</span>
      </label>
    );
  };
  return {
    title: "Select",
    class: "select",
    header: box("Select this page", entries),
    cell: (entry) => box(`Select ${entry.Name}`, [entry]),
  };
}

interface ListProps {
  view: View;
  listing: Listing;
  selection: Selection;
  /** The listing belongs to an earlier view. Its rows may not match the present filters, so they cannot be selected. */
  isStale: boolean;
}

export function SecretTable({ view, listing, selection, isStale }: ListProps) {
  const { region } = useSession();
  const entries = listing.SecretList ?? [];
  const sortable = (sort: string) => (listing.Access === "Basic" ? {} : { sort });
  const shared = sharedBy(entries, region);
  const regions: Column<Entry> = {
    title: "Regions",
    class: "optional regions",
    ...sortable("replicas"),
    cell: (entry) => <RegionsCell entry={entry} region={region} />,
  };
  const hasRegions = shared.regions === undefined || view.sorting.by === "replicas";
  const columns: Column<Entry>[] = [
    ...(selection.actions.length > 0 ? [selectionColumn(entries, selection, isStale)] : []),
    { title: "Name", class: "wide", sort: "name", cell: (entry) => <NameCell entry={entry} shared={shared} /> },
    ...(hasRegions ? [regions] : []),
    { title: "Rotation", class: "optional", ...sortable("rotation"), cell: (entry) => <RotationCell entry={entry} /> },
    { title: "Last change", class: "muted", sort: "last-changed-date", cell: (entry) => <Time seconds={entry.LastChangedDate} /> },
  ];
  const onSort = ({ by, descending }: Sorting) => {
    const isNewestFirst = by === "last-changed-date" && view.sorting.by !== by;
    navigate(listHref({ sort: by, order: descending || isNewestFirst ? "desc" : undefined }), { replace: true });
  };
  const rowClass = (entry: Entry) => (selection.entries.has(entry.ARN) ? "info" : troublesOf(entry).length > 0 ? "bad" : "");
  return (
    <>
      {(shared.regions !== undefined || shared.tags.length > 0) && (
        <p class={`secrets-shared muted small ${shared.regions === undefined ? "optional" : ""}`}>
          All on this page: {shared.regions}
          <Tags tags={shared.tags} shown={3} />
        </p>
      )}
      <Table
        label="Secrets"
        columns={columns}
        rows={entries}
        keyOf={(entry) => entry.ARN}
        rowClass={rowClass}
        sorting={view.sorting}
        onSort={onSort}
      />
    </>
  );
}

export function Pager({ view, listing }: { view: View; listing: Listing }) {
  const { MatchCount: matches, Offset: offset = 0, NextToken: next, PreviousToken: previous } = listing;
  const shown = listing.SecretList?.length ?? 0;
  const isWhole = view.page === "" && next === undefined;
  const turnTo = (page: string | undefined) => {
    navigate(listHref({ page }));
    document.querySelector<HTMLElement>(".secret-list")?.focus({ preventScroll: true });
    scrollTo(0, 0);
  };
  return (
    <div class="row">
      <p class="muted grow" role="status">
        {isWhole || matches === undefined
          ? plural(shown, "secret")
          : `${count(offset + 1)}–${count(offset + shown)} of ${plural(matches, "secret")}`}
        {listing.Access === "Granted" && " that you may list"}
      </p>
      {!isWhole && (
        <>
          <Button small icon={ChevronLeft} disabled={view.page === ""} onClick={() => turnTo(previous)}>
            {listing.Access === "Basic" ? "First page" : "Previous"}
          </Button>
          <Button small disabled={next === undefined} onClick={() => turnTo(next)}>
            Next
            <ChevronRight />
          </Button>
        </>
      )}
    </div>
  );
}
