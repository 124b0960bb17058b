// The list of a region's secrets. The server filters, sorts and counts, so the page holds one page of rows however many there are.
import { Plus, RotateCw } from "lucide-preact";
import { Button, ErrorBox, LinkButton, Loading, PageHeader } from "../design";
import { LostRegionNotice } from "../session/any_region";
import { useMay } from "../session/rights";
import { href } from "../shell/route";
import { isUnfiltered, NothingFound, OpenByName } from "./empty";
import { ListNotes, SearchFields, StateFilters } from "./filters";
import { crumbsAbove, folderTitle, FolderTree, Subfolders } from "./folders";
import { Pager, SecretTable } from "./list";
import { SelectionBar, useSelection } from "./selection";
import { type ListQuery, useLast, useListing, useView, type View } from "./view";

function Results({ view, query }: { view: View; query: ListQuery }) {
  const shown = useLast(query.current && { view, listing: query.current });
  const selection = useSelection(view, query.current);
  const isStale = query.current === null;
  const errorBox = <ErrorBox error={query.error} retry={query.refresh} />;

  if (query.error !== null && isStale) {
    return errorBox;
  }
  if (shown === null) {
    return <Loading what="Loading secrets" lines={8} />;
  }
  const { listing } = shown;
  const isEmpty = listing.SecretList?.length === 0 && listing.NextToken === undefined;
  return (
    <>
      {errorBox}
      {query.error !== null && <p class="muted small">This is the last answer, and it may be out of date.</p>}
      {listing.Counts !== undefined && <StateFilters view={view} listing={listing} />}
      <Subfolders key={shown.view.folder} listing={listing} />
      <ListNotes view={shown.view} listing={listing} />
      <div class="secret-list stack" tabIndex={-1} aria-busy={isStale}>
        {isEmpty ? (
          <NothingFound view={shown.view} listing={listing} />
        ) : (
          <SecretTable view={view} listing={listing} selection={selection} isStale={isStale} />
        )}
        {!isEmpty && <Pager view={shown.view} listing={listing} />}
        <SelectionBar selection={selection} view={view} matches={listing.MatchCount ?? 0} onChange={query.refresh} />
      </div>
    </>
  );
}

export function SecretsPage() {
  const view = useView();
  const query = useListing(view);
  const access = useLast(query.current)?.Access;
  const mayCreate = useMay("secretsmanager:CreateSecret");
  const isInFolder = view.folder !== "" && access !== "None";
  const isBare = query.current?.MatchCount === 0 && query.current.Incomplete !== true && isUnfiltered(view);
  const newSecret = mayCreate === true && (
    <LinkButton kind={access === "None" ? "plain" : "primary"} icon={Plus} href={href(["new-secret"], { folder: view.folder })}>
      New secret
    </LinkButton>
  );
  return (
    <>
      <PageHeader
        title={isInFolder ? folderTitle(view.folder) : "Secrets"}
        actions={newSecret}
        {...(isInFolder && { crumbs: crumbsAbove(view.folder) })}
      />
      <LostRegionNotice error={query.error} isWaiting={query.current === null} />
      {access === "None" && <OpenByName />}
      {isBare && query.current !== null && <NothingFound view={view} listing={query.current} />}
      {access !== "None" && !isBare && (
        <div class="secrets">
          {access !== "Basic" && <FolderTree view={view} query={query} />}
          <div class="stack">
            <div class="row secret-search">
              <SearchFields />
              <Button icon={RotateCw} label="Refresh" busy={query.current === null && query.error === null} onClick={query.refresh} />
            </div>
            <Results view={view} query={query} />
          </div>
        </div>
      )}
    </>
  );
}
