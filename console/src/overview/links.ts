// Combines the reachability of each direction with the replication that uses it.
import { count, duration } from "../design";
import { groupsOf } from "../failover/summary";
import { type State, UNKNOWN } from "./model";
import { type Link, type Region, type Replication, reportsOf, type Status } from "./status";

export interface LinkView {
  from: string;
  to: string;
  connection: State;
  replication: State;
  /** The state that the diagram shows: the connection's if it is in doubt, and otherwise the replication's. */
  state: State;
  /** Says how the connection's state is known, and since when. */
  evidence: string;
  error: string | undefined;
  roundTripMs: number | undefined;
  lagMs: number | undefined;
}

function connectionOf(link: Link): State {
  if (link.state === "reachable") {
    return link.unanswered === true ? { tone: "warn", word: "No replies" } : { tone: "good", word: "Reachable" };
  }
  return link.state === "unreachable" ? { tone: "bad", word: "Unreachable" } : UNKNOWN;
}

function evidenceOf(link: Link, sender: Region | undefined): string {
  const age = link.age_ms === undefined || link.age_ms < 2000 ? "just now" : `${duration(link.age_ms)} ago`;
  const outcome = link.state === "reachable" ? "succeeded" : "failed";
  switch (link.evidence) {
    case "probe":
      return `Probe ${outcome} ${age}`;
    case "arrival":
      return `Probe arrived ${age}, but the replies are lost`;
    case "status":
      return `Status request ${outcome} ${age}`;
    case "replication":
      return `Replication ${outcome} ${age}`;
    case "silence":
      return `Last probe arrived ${age}`;
    default:
      return sender?.answers !== true ? `No report from ${link.from}` : link.error !== undefined ? "One probe failed" : "Not probed";
  }
}

/** Only failover groups use the links of a witness. */
const NO_REPLICAS: Replication = { region: "", peer: false, paused: false, waiting: 0, failed: 0 };

function replicationOf(link: Link, sender: Region | undefined, reports: readonly Region[]): Pick<LinkView, "replication" | "lagMs"> {
  const hasWitness = reports.some(({ region, witness }) => witness === true && [link.from, link.to].includes(region));
  const own = hasWitness && sender?.answers === true ? NO_REPLICAS : sender?.replication.find(({ region }) => region === link.to);
  if (own === undefined) {
    return { replication: UNKNOWN, lagMs: undefined };
  }
  const members = groupsOf(reports)
    .filter(({ primary }) => primary === link.from)
    .flatMap((group) => group.members ?? [])
    .filter(({ region }) => region === link.to);
  const failed = members.reduce((sum, member) => sum + member.failed, own.failed);
  const isBehind = own.waiting > 0 || members.some((member) => !member.in_sync);
  const isConnected = connectionOf(link).tone === "good";
  const states: [applies: boolean, tone: State["tone"], word: string][] = [
    [own.paused, "warn", "Paused"],
    [own.outage === "refused" || members.some((member) => member.refusal !== undefined), "warn", "Refused"],
    [failed > 0, "warn", `${count(failed)} failed`],
    [own.outage !== undefined || members.some((member) => member.silent) || (isBehind && link.state === "unreachable"), "warn", "Stalled"],
    [own.unconfirmed === true, "warn", "Verifying"],
    [isBehind, "info", "Syncing"],
    [!isConnected, "plain", "Nothing waiting"],
  ];
  const [, tone, word] = states.find(([applies]) => applies) ?? [true, "good", "In sync"];
  return { replication: { tone, word }, lagMs: Math.max(own.lag_ms ?? 0, ...members.map((member) => member.lag_ms)) };
}

/** A former release reports no links, so they are derived from its replication. */
function linksOf(status: Status): Link[] {
  return (
    status.links ??
    status.regions.flatMap((sender) =>
      sender.replication
        .filter(({ peer }) => peer)
        .map(({ region, outage }) => ({
          from: sender.region,
          to: region,
          ...(outage === "unreachable" ? { state: outage, evidence: "replication" } : { state: "unknown" }),
        })),
    )
  );
}

export function linkViews(status: Status, isCurrent: boolean): LinkView[] {
  const reports = isCurrent ? reportsOf(status) : [];
  return linksOf(status).map((reported) => {
    const link: Link = isCurrent ? reported : { from: reported.from, to: reported.to, state: "unknown" };
    const sender = reports.find(({ region }) => region === link.from);
    const connection = connectionOf(link);
    const { replication, lagMs } = replicationOf(link, sender, reports);
    const own = sender?.replication.find(({ region }) => region === link.to);
    return {
      from: link.from,
      to: link.to,
      connection,
      replication,
      state: connection.tone === "good" ? replication : connection,
      evidence: evidenceOf(link, sender),
      error: link.error ?? (own?.outage === undefined ? undefined : own.error),
      roundTripMs: link.round_trip_ms,
      lagMs,
    };
  });
}

export const roundTrip = (ms: number): string => (ms < 1 ? "<1 ms" : duration(ms));
