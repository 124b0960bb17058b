// Failover groups as the server describes them, and the words that the console uses for their states.
import type { Tone } from "../design";

/** An entry of ListFailoverGroups. A region of a former release leaves out the options. */
export interface Group {
  name: string;
  account: string;
  prefix: string;
  primary: string;
  epoch: number;
  /** The full members, separated by commas. */
  regions: string;
  witnesses?: string[];
  is_leaving: boolean;
  acks?: string;
  automatic?: boolean;
  preferred?: string[];
  reads?: string;
}

export interface Member {
  region: string;
  state: string;
  behind?: number;
  lag_ms?: number;
  pending?: number;
  failed?: number;
  refusal?: string;
  is_witness?: boolean;
  names?: { name: string; failure?: string }[];
}

/** The answer of DescribeFailoverGroup. */
export interface GroupDetails extends Group {
  is_settled: boolean;
  has_majority?: boolean;
  spare_members?: number;
  can_fail_over?: boolean;
  takeover_cause?: string;
  former_primary?: string;
  moving_to?: string;
  handover_failure?: string;
  keys: string;
  functions: string;
  members: Member[];
}

export type State = readonly [tone: Tone, word: string];
export type Mode = "asynchronous" | "majority" | "automatic";

export const MODE_TITLES: Record<Mode, string> = {
  asynchronous: "Asynchronous, manual failover",
  majority: "Majority, manual failover",
  automatic: "Majority, automatic failover",
};

export function modeOf(group: { acks?: string; automatic?: boolean }): Mode {
  if (group.acks !== "majority") {
    return "asynchronous";
  }
  return group.automatic === true ? "automatic" : "majority";
}

export const membersOf = (group: Group): string[] => group.regions.split(",");

export const WITNESS_HINT = "A witness votes and keeps a sealed copy that it cannot read. It is never the primary.";

export const witnessesOf = (group: Group): string[] => group.witnesses ?? [];

export const scopeOf = (group: Group): string => (group.prefix === "" ? `All secrets of account ${group.account}` : `${group.prefix}*`);

const MEMBER_STATES = new Map<string, State>([
  ["primary", ["good", "Active"]],
  ["in-sync", ["good", "In sync"]],
  ["catching-up", ["info", "Catching up"]],
  ["adopting", ["info", "Adopting secrets"]],
  ["joining", ["info", "Joining"]],
  ["handing-over", ["info", "Handing over"]],
  ["taking-over", ["info", "Taking over"]],
  ["recovering", ["warn", "Recovering"]],
  ["no-primary", ["warn", "Has no primary"]],
  ["leaving", ["warn", "Leaving"]],
  ["absent", ["warn", "Has no copy"]],
  ["failed", ["bad", "Incomplete"]],
  ["unreachable", ["bad", "Unreachable"]],
]);

export function memberState(member: Member): State {
  return member.refusal === undefined ? (MEMBER_STATES.get(member.state) ?? ["plain", member.state]) : ["bad", "Refuses changes"];
}

/** Returns true if the primary answers as the primary. Only then can the group be changed, deleted or switched over. */
export const hasPrimary = (group: GroupDetails): boolean =>
  group.members.some((member) => ["primary", "adopting", "handing-over"].includes(member.state));

export function groupState(group: GroupDetails): State {
  const tones = group.members.map((member) => memberState(member)[0]);
  if (group.moving_to !== undefined) {
    return ["info", `Moving to ${group.moving_to}`];
  }
  if (!hasPrimary(group)) {
    return ["bad", "No primary"];
  }
  if (group.has_majority === false) {
    return ["bad", "No majority"];
  }
  if (tones.some((tone) => tone !== "good" && tone !== "info")) {
    return ["warn", "Degraded"];
  }
  return group.is_settled ? ["good", "Healthy"] : ["info", "Catching up"];
}

export function majorityState(group: { has_majority?: boolean; spare_members?: number }): State {
  if (group.has_majority === undefined) {
    return ["plain", "Unknown"];
  }
  if (!group.has_majority) {
    return ["bad", "No majority"];
  }
  return (group.spare_members ?? 0) > 0 ? ["good", "Survives a loss"] : ["warn", "No member to spare"];
}

const CAUSES = new Map([["automatic", "an automatic failover"]]);

export function lastTakeover(group: { takeover_cause?: string; former_primary?: string; primary?: string }): string | undefined {
  const { takeover_cause: cause, former_primary: former } = group;
  const from = former === undefined || former === group.primary ? "again" : `from ${former}`;
  return cause === undefined ? undefined : `Took over ${from} after ${CAUSES.get(cause) ?? `a ${cause}`}`;
}

/** Returns the other members, beginning with the one that is best suited to take over. */
export function candidatesOf(group: Group | GroupDetails): string[] {
  const states = "members" in group ? group.members : [];
  const order = [...new Set([...(group.preferred ?? []), ...membersOf(group)])].filter((region) => region !== group.primary);
  const rank = (region: string) => {
    const state = states.find((member) => member.region === region)?.state ?? "in-sync";
    return state === "in-sync" ? 0 : ["catching-up", "no-primary"].includes(state) ? 1 : 2;
  };
  return order.sort((a, b) => rank(a) - rank(b));
}
