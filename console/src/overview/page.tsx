// The Overview: the deployment's health, its regions and their links, and recent activity.
import { isDenial } from "../api/aws";
import { useQuery } from "../api/hooks";
import { DemoPanel } from "../demo/panel";
import { Card, Loading, NeedsPermission, PageHeader } from "../design";
import { GroupsSummary } from "../failover/summary";
import { OtherRegionNotice, useAllowedRead, useAnyRegion } from "../session/any_region";
import { useSession } from "../session/context";
import { useMay } from "../session/rights";
import { Activity } from "./activity";
import { Diagram, Legend } from "./diagram";
import { LinkTable } from "./link_table";
import { type LinkView, linkViews } from "./links";
import { type RegionView, regionViews } from "./model";
import { RegionCard } from "./regions";
import { reportsOf, type Status } from "./status";
import { Checking, Losses, NoVerdict, Verdict } from "./verdict";

const POLL_MS = 1000;
const LOCAL_POLL_MS = 3000;

interface Views {
  status: Status;
  regions: RegionView[];
  links: LinkView[];
}

function Deployment({ status, regions, links, via, isCurrent }: Views & { via: string; isCurrent: boolean }) {
  return (
    <>
      <div class={regions.length > 2 ? "overview-main" : "overview-main stacked"}>
        <Card title="Regions">
          <Diagram regions={regions} links={links} />
          {links.length > 0 ? (
            <Legend />
          ) : (
            <p class="muted small lone">
              This region has no peers. Add one with <code>redoubt region add</code>.
            </p>
          )}
        </Card>
        <Activity via={via} />
      </div>
      {isCurrent && <GroupsSummary regions={reportsOf(status)} />}
      <div class="region-cards">
        {regions.map((region) => (
          <RegionCard key={region.name} region={region} isCurrent={isCurrent} />
        ))}
      </div>
      {links.length > 0 && <LinkTable links={links} />}
    </>
  );
}

export function OverviewPage() {
  const session = useSession();
  const read = useAllowedRead();
  // The whole status waits for unreachable regions. One region's own status finds a region that answers, and gives the page its shape.
  const local = useAnyRegion<Status>("ReadStatus", { how: "here", polling: true }, { every: LOCAL_POLL_MS });
  const via = local.value?.region ?? session.region;
  const readWhole = async (signal: AbortSignal) => ({
    status: await read<Status>("ReadStatus", { polling: true }, via, signal),
    answeredMs: Date.now(),
  });
  const whole = useQuery(readWhole, [via], { every: POLL_MS });
  const mayInjectFaults = useMay("redoubt:InjectFault", undefined, via);
  const isCurrent = whole.error === null && whole.value !== null;
  const status = whole.value?.status ?? local.value?.value;
  const views = status && { status, regions: regionViews(status, isCurrent), links: linkViews(status, isCurrent) };
  const retry = () => {
    local.reload();
    whole.reload();
  };

  if (isDenial(whole.error)) {
    return (
      <>
        <PageHeader title="Overview" />
        <NeedsPermission action="redoubt:ReadStatus" />
      </>
    );
  }
  return (
    <>
      <PageHeader title="Overview" />
      {/* The panel comes first, because the verdict grows after a fault and would move its buttons. */}
      {status?.dev === true && mayInjectFaults === true && <DemoPanel />}
      <OtherRegionNotice via={via} />
      {whole.error !== null && <NoVerdict error={whole.error} answeredMs={whole.value?.answeredMs} retry={retry} />}
      {whole.error === null && (isCurrent && views ? <Verdict {...views} /> : <Checking />)}
      {whole.error === null && isCurrent && views && <Losses {...views} />}
      {views && <Deployment {...views} via={via} isCurrent={isCurrent} />}
      {status === undefined && whole.error === null && <Loading lines={6} />}
    </>
  );
}
