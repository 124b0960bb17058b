// The failover groups on the Overview. The table follows that of `redoubt status`.
import { Card, type Column, duration, Status, Table } from "../design";
import { useMay } from "../session/rights";
import { href } from "../shell/route";
import { StateLabel } from "./members";
import { lastTakeover, majorityState, MODE_TITLES, modeOf, type State } from "./model";

interface MemberReport {
  region: string;
  in_sync: boolean;
  joining: boolean;
  silent: boolean;
  recovering?: boolean;
  refusal?: string;
  failed: number;
  lag_ms: number;
}

/** A region's report on one of its groups, in the answer of ReadStatus. */
export interface GroupReport {
  name: string;
  id?: string;
  role: string;
  primary?: string;
  epoch?: number;
  epoch_began_ms?: number;
  writable: boolean;
  acks?: string;
  automatic?: boolean;
  has_majority?: boolean;
  spare_members?: number;
  can_fail_over?: boolean;
  takeover_cause?: string;
  former_primary?: string;
  members?: MemberReport[];
}

interface RegionReport {
  region: string;
  witness?: boolean;
  answers: boolean;
  leader?: string;
  nodes?: { leader: boolean; sealed: boolean; checks?: { stuck?: boolean } }[];
  failover_groups?: GroupReport[];
}

const isOutOfService = ({ answers, leader, nodes = [] }: RegionReport): boolean =>
  !answers || leader === undefined || nodes.some((node) => node.leader && (node.sealed || node.checks?.stuck === true));
const rankOf = (group: GroupReport) => (group.role !== "follower" ? 2 : group.writable ? 1 : 0);
const compareEpochs = (a: GroupReport, b: GroupReport) => (a.epoch_began_ms ?? 0) - (b.epoch_began_ms ?? 0) || (a.epoch ?? 0) - (b.epoch ?? 0);

/** Returns one report for each group: the report with the highest epoch, preferably by a working primary. */
export function groupsOf(regions: readonly RegionReport[]): GroupReport[] {
  const reports = regions
    .flatMap((region) => (region.failover_groups ?? []).map((group) => ({ group, rank: isOutOfService(region) ? -1 : rankOf(group) })))
    .filter(({ group }) => !["leaving", "left"].includes(group.role))
    .sort((a, b) => compareEpochs(a.group, b.group) || a.rank - b.rank);
  const byId = new Map(reports.map(({ group }) => [group.id ?? group.name, group]));
  return [...byId.values()].sort((a, b) => a.name.localeCompare(b.name));
}

/** A member's report lags behind the loss of another region by some seconds, so that region's own status counts too. */
const isDown = (name: string | undefined, regions: readonly RegionReport[]): boolean =>
  regions.some((region) => region.region === name && isOutOfService(region));

function reportedState(member: MemberReport, regions: readonly RegionReport[]): State {
  if (member.refusal !== undefined) {
    return ["bad", "Refuses changes"];
  }
  if (member.silent || isDown(member.region, regions)) {
    return ["bad", "Unreachable"];
  }
  if (member.joining) {
    return ["info", "Joining"];
  }
  if (member.recovering === true) {
    return ["warn", "Recovering"];
  }
  if (member.failed > 0) {
    return ["bad", "Incomplete"];
  }
  return member.in_sync ? ["good", "In sync"] : ["info", member.lag_ms > 0 ? `${duration(member.lag_ms)} behind` : "Catching up"];
}

function Members({ group, regions }: { group: GroupReport; regions: readonly RegionReport[] }) {
  const isWitness = (name: string) => regions.some(({ region, witness }) => region === name && witness === true);
  return group.members === undefined ? (
    <Status>Unknown</Status>
  ) : (
    <ul>
      {group.members.map((member) => (
        <li key={member.region} title={member.refusal}>
          {member.region} {isWitness(member.region) && "(witness) "}
          <StateLabel state={reportedState(member, regions)} />
        </li>
      ))}
    </ul>
  );
}

const takesWrites = (group: GroupReport, regions: readonly RegionReport[]): boolean =>
  group.writable && (group.acks !== "majority" || group.has_majority === true) && !isDown(group.primary, regions);

function Primary({ group, regions }: { group: GroupReport; regions: readonly RegionReport[] }) {
  const isWritable = takesWrites(group, regions);
  return (
    <>
      <p>
        {group.primary} <StateLabel state={isWritable ? ["good", "Takes writes"] : ["bad", "No writes"]} />
      </p>
      <small class="muted">{lastTakeover(group) ?? `Epoch ${group.epoch ?? "unknown"}`}</small>
    </>
  );
}

function Mode({ group }: { group: GroupReport }) {
  return (
    <>
      <p>{MODE_TITLES[modeOf(group)]}</p>
      <small class="row">
        {group.acks === "majority" && <StateLabel state={majorityState(group)} />}
        {group.automatic === true && group.can_fail_over !== true && <Status tone="warn">No failover possible now</Status>}
      </small>
    </>
  );
}

export function GroupsSummary({ regions }: { regions: readonly RegionReport[] }) {
  const groups = groupsOf(regions);
  const mayOpen = useMay("redoubt:DescribeFailoverGroup") === true;
  const columns: Column<GroupReport>[] = [
    { title: "Group", cell: ({ name }) => (mayOpen ? <a href={href(["failover", name])}>{name}</a> : name) },
    { title: "Primary", cell: (group) => <Primary group={group} regions={regions} /> },
    { title: "Other members", cell: (group) => <Members group={group} regions={regions} /> },
    { title: "Mode", cell: (group) => <Mode group={group} /> },
  ];
  return groups.length === 0 ? null : (
    <Card title="Failover groups">
      <Table label="Failover groups and their members" columns={columns} rows={groups} keyOf={(group) => group.id ?? group.name} />
    </Card>
  );
}
