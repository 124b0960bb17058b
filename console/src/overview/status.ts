// The response of ReadStatus. Members that a former release does not report are optional.
import type { GroupReport } from "../failover/summary";

export interface Node {
  id: string;
  address?: string;
  host?: string;
  url?: string;
  answers: boolean;
  voter: boolean;
  leader: boolean;
  sealed: boolean;
  disk_full: boolean;
  outdated: boolean;
  twin: boolean;
  installing: boolean;
  version?: string;
  disk_free?: number;
  checks?: { not_ready?: string; stuck?: boolean };
}

/** A region's replication to another region, apart from failover groups. */
export interface Replication {
  region: string;
  peer: boolean;
  paused: boolean;
  waiting: number;
  failed: number;
  unconfirmed?: boolean;
  lag_ms?: number;
  outage?: string;
  error?: string;
}

export interface Point {
  at_ms: number;
  sampled_ms: number;
  nodes: number;
  requests: number;
  server_errors: number;
  client_errors: number;
  p50_us?: number;
  p99_us?: number;
  lag_ms?: number;
}

export interface History {
  step_ms: number;
  from_ms: number;
  until_ms: number;
  points: Point[];
}

export interface Region {
  region: string;
  witness?: boolean;
  answers: boolean;
  why?: string;
  reached_by?: string;
  running?: boolean;
  leader?: string;
  nodes: Node[];
  replication: Replication[];
  failover_groups?: GroupReport[];
  backup?: { log_lag_ms?: number; failing: boolean; damaged?: boolean };
  checks?: { peers?: { region: string; aws?: boolean }[] };
  history?: History;
}

/** One direction between two regions. */
export interface Link {
  from: string;
  to: string;
  state: string;
  evidence?: string;
  age_ms?: number;
  round_trip_ms?: number;
  unanswered?: boolean;
  error?: string;
}

/** A step of a cure. With a command, `text` is the words before that command. */
export interface Step {
  answer?: string;
  command?: string;
  text: string;
}

export interface Problem {
  kind?: string;
  urgent: boolean;
  region: string;
  node?: string;
  what: string;
  fix?: string;
  cure?: { steps: Step[] };
}

export interface Status {
  region: string;
  now_ms: number;
  dev?: boolean;
  regions: Region[];
  relayed_regions?: Region[];
  links?: Link[];
  problems: Problem[];
  problems_omitted?: number;
  notices?: Problem[];
  losses?: Problem[];
  /** Present while a site or a witness is down. */
  summary?: { happened: string; clients?: string; next?: string; contained: boolean };
}

/** Returns the regions' reports. A relayed report replaces the region's silence, and names the witness in `reached_by`. */
export function reportsOf(status: Status): Region[] {
  return status.regions.map((region) => {
    const relayed = status.relayed_regions?.find((one) => one.region === region.region);
    return relayed === undefined ? region : { ...region, ...relayed };
  });
}
