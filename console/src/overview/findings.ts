// Merges the equal problems and notices of a status report, links them to pages, and finds the commands in their fixes.
import { href } from "../shell/route";
import type { RegionView } from "./model";
import type { Problem, Step } from "./status";

export interface CureLine {
  text: string;
  /** The line continues the answer whose condition an earlier line has named. */
  continues: boolean;
}

export interface Finding {
  isUrgent: boolean;
  /** The regions, or the nodes with their regions, that have this finding. */
  places: string[];
  what: string;
  /** The lines of the cure. A former release reports only one. */
  cure: CureLine[];
  /** The page that shows the details. */
  page: { title: string; href: string } | undefined;
}

/** Shortens libcurl's message for a refused connection, whose duration would change with every poll. */
export const shorten = (text: string): string =>
  text.replace(/Failed to connect to (\S+) port (\d+) after \d+ ms: Could(n't| not) connect to server/g, "no connection to $1:$2");

const STATES: Record<string, string | undefined> = {
  replication_failed: "ReplicaFailed",
  rotations_failing: "RotationFailing",
  loss_of_secrets: "AtRisk",
};

function pageOf({ kind = "", region }: Problem): Finding["page"] {
  const state = STATES[kind];
  if (state !== undefined) {
    return { title: "Show secrets", href: href(["secrets"], { region, state }) };
  }
  if (kind.startsWith("backup_")) {
    return { title: "Show backups", href: href(["backups"], { region }) };
  }
  return kind.startsWith("group_") ? { title: "Show groups", href: href(["failover"]) } : undefined;
}

const CONSEQUENCE = /^(group_member_silent|group_lag|peer_unreachable|replication_lag|replicas_unconfirmed|key_exchange_failing)$/;

export function lostRegions(problems: readonly Problem[]): string[] {
  return problems.filter(({ kind }) => kind === "region_down").map(({ region }) => region);
}

/** Leaves out the problems that other regions have only because a region is lost, which is a problem of its own. */
export function causesOf(problems: readonly Problem[]): Problem[] {
  const lost = lostRegions(problems);
  return problems.filter(({ kind = "", what }) => !CONSEQUENCE.test(kind) || !what.split(/[^\w-]/).some((word) => lost.includes(word)));
}

/** Gives each step a line if a command is followed by another step, as `redoubt status` does. */
function linesOf(fix: string, steps: readonly Step[]): CureLine[] {
  if (!steps.slice(0, -1).some(({ command }) => command !== undefined)) {
    return fix === "" ? [] : [{ text: fix, continues: false }];
  }
  return steps.map(({ answer, command, text }, i) => ({
    text: command === undefined ? text : `${text}: ${command}`,
    continues: answer !== undefined && answer === steps[i - 1]?.answer,
  }));
}

/** Merges findings that have the same text, and keeps their order. */
export function mergeFindings(problems: readonly Problem[], regions: readonly RegionView[]): Finding[] {
  const merged = new Map<string, Finding>();
  for (const problem of problems) {
    const { urgent, region, node, what, fix = "" } = problem;
    const page = pageOf(problem);
    const key = JSON.stringify([urgent, what, fix, page]);
    const finding = merged.get(key) ?? { isUrgent: urgent, places: [], what: shorten(what), cure: linesOf(fix, problem.cure?.steps ?? []), page };
    const name = regions.find((one) => one.name === region)?.nodes.find((one) => one.node.id === node)?.name ?? node;
    finding.places.push(name === undefined ? region : `${name} in ${region}`);
    merged.set(key, finding);
  }
  return [...merged.values()];
}

/** Splits the text of a fix. A command is in backquotes, or follows a colon and lasts to the end of its clause. It may end with " ...". */
export function splitFix(fix: string): { text: string; isCommand: boolean }[] {
  return fix
    .split(/(`redoubt [^`]+`|(?<=^|: )redoubt .+?(?=(?<![. ])[.,](?: |$)|$))/)
    .map((text, i) => ({ text: i % 2 === 1 ? text.replaceAll("`", "") : text, isCommand: i % 2 === 1 }))
    .filter(({ text }) => text !== "");
}
