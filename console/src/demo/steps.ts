// Decides what the demonstration's button does next, and what the panel says about the run.
import { Check, type LucideIcon, Play, RotateCcw, Zap } from "lucide-preact";
import { count, duration, plural } from "../design";
import type { Call } from "../session/context";
import { type Faults, inject, repair, stoppedNodes } from "./faults";
import { currentRun, type Run, setRun, takeoverOf, updateRun } from "./run";
import { prepare } from "./setup";
import { resumeWriter, stopWriter, verify } from "./writer";

export interface Step {
  title: string;
  icon: LucideIcon;
  isDanger?: boolean;
  /** A step without work waits for the regions. */
  work?: () => Promise<void>;
}

export interface Place {
  call: Call;
  /** The region that serves the page, and the region that the page shows. */
  base: string;
  selected: string;
  faults: Faults;
  /** The regions that can be full members of a group. */
  sites: string[];
}

async function start({ call, base, selected, sites }: Place): Promise<void> {
  setRun(await prepare(call, base, selected, sites));
  resumeWriter(call);
}

/** The time is taken before the request, so the takeover's time is never understated. */
async function kill(call: Call, run: Run): Promise<void> {
  updateRun({ killedAt: Date.now() });
  try {
    await inject(call, run.base, `kill ${run.victim}`);
  } catch (error) {
    updateRun({ killedAt: undefined });
    throw error;
  }
}

async function stopAndVerify(call: Call): Promise<void> {
  stopWriter();
  updateRun({ verification: await verify(call, currentRun()!) });
}

export function nextStep(place: Place, run: Run | null): Step {
  const { call, base, faults } = place;
  const takeover = run === null ? undefined : takeoverOf(run);
  if (run !== null && takeover !== undefined && run.verification === undefined) {
    return { title: "Verify the writes", icon: Check, work: () => stopAndVerify(call) };
  }
  if (run !== null && run.endedAt === undefined) {
    const step = { title: `Kill ${run.victim}`, icon: Zap, isDanger: true };
    if (run.killedAt !== undefined) {
      return { title: "Waiting for a takeover", icon: Zap };
    }
    return run.writes.length === 0 ? step : { ...step, work: () => kill(call, run) };
  }
  const stopped = [...new Set(stoppedNodes(faults).map((node) => node.region))];
  if (stopped.length + faults.links.length > 0) {
    const title = stopped.length === 1 && faults.links.length === 0 ? `Bring back ${stopped[0]!}` : "Repair all faults";
    return { title, icon: RotateCcw, work: () => repair(call, base, faults) };
  }
  return { title: run === null ? "Start a writer" : "Run again", icon: Play, work: () => start(place) };
}

export function narrate(run: Run): string {
  const takeover = takeoverOf(run);
  const total = run.writes.length;
  if (run.verification !== undefined) {
    const { lost, primary } = run.verification;
    return lost.length === 0
      ? `${primary} took over, and nothing was lost. All ${count(total)} acknowledged writes were read back from it.`
      : `${primary} lacks ${count(lost.length)} of ${plural(total, "acknowledged write")}.`;
  }
  if (takeover !== undefined) {
    return `${takeover.first.primary} took over from ${takeover.last.primary}. Verify that it has every acknowledged write.`;
  }
  if (run.endedAt !== undefined) {
    return run.failure === undefined
      ? `The writer ended after ${duration(run.endedAt - run.startedAt)}, without a takeover.`
      : `The writer failed. ${run.failure}`;
  }
  return run.killedAt === undefined
    ? `This page writes to a secret four times a second. The primary ${run.victim} acknowledges each write once a majority has it.`
    : `${run.victim} is gone. The writer waits while the other regions agree on a new primary.`;
}
