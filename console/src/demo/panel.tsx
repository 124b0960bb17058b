// The demonstration of `redoubt dev`: start a writer, kill the primary region, and watch another take over with nothing lost.
import { Eraser } from "lucide-preact";
import { useEffect, useState } from "preact/hooks";
import { useAction, useQuery } from "../api/hooks";
import { Button, Card, count, duration, ErrorBox, NeedsPermission, Stat, toast } from "../design";
import { useAnyRegion } from "../session/any_region";
import { useCall, useSession } from "../session/context";
import { fetchAbout } from "../session/providers";
import { useMayEach } from "../session/rights";
import { FaultControls } from "./fault_controls";
import { parseFaults, repair } from "./faults";
import { type Run, setRun, takeoverOf, useRun } from "./run";
import { ACTIONS, cleanUp } from "./setup";
import { narrate, nextStep, type Place } from "./steps";
import { Timeline } from "./timeline";
import { findGroup, resumeWriter, stopWriter } from "./writer";

const TITLE = "Failover demonstration";
const INVITATION = "In three clicks: start a writer, kill the primary region, and verify that another took over with nothing lost.";
const REGIONS_MIN = 3;
const POLL_MS = 2000;

function Figures({ run }: { run: Run }) {
  const takeover = takeoverOf(run);
  const lost = run.verification?.lost.length;
  return (
    <div class="demo-figures">
      <Stat label="Writes" note="acknowledged">
        {count(run.writes.length)}
      </Stat>
      <Stat label="Takeover" note={run.killedAt === undefined && takeover ? "without writes" : "after the kill"}>
        {takeover === undefined ? "–" : duration(takeover.first.at - Math.min(run.killedAt ?? takeover.last.at, takeover.first.at))}
      </Stat>
      <Stat label="Lost" note={lost === undefined ? "not verified" : "verified"}>
        {lost === undefined ? "–" : <span class={`lost ${lost === 0 ? "good" : "bad"}`}>{count(lost)}</span>}
      </Stat>
    </div>
  );
}

function Buttons({
  place,
  run,
  onError,
  refresh,
}: {
  place: Place;
  run: Run | null;
  onError: (error: unknown) => void;
  refresh: () => void;
}) {
  const { call, base, faults } = place;
  const stepping = useAction();
  const cleaning = useAction();
  const leftover = useQuery(() => findGroup(call, base), [run === null]);
  const step = nextStep(place, run);
  const perform = (work: () => Promise<void>) => async () => {
    onError(null);
    await work().catch(onError);
    refresh();
  };
  const clean = async () => {
    stopWriter();
    await repair(call, base, faults);
    await cleanUp(call, base);
    setRun(null);
    leftover.reload();
    toast("Removed the demonstration's group and secret.");
  };
  return (
    <>
      {(run !== null || (leftover.value ?? null) !== null) && (
        <Button kind="quiet" icon={Eraser} busy={cleaning.busy} disabled={stepping.busy} onClick={() => void cleaning.run(perform(clean))}>
          Clean up
        </Button>
      )}
      <Button
        key="step"
        kind={step.isDanger === true ? "danger" : "primary"}
        icon={step.icon}
        disabled={cleaning.busy}
        busy={stepping.busy || step.work === undefined}
        onClick={() => void stepping.run(perform(step.work!))}
      >
        {step.title}
      </Button>
    </>
  );
}

function Demonstration({ base }: { base: string }) {
  const call = useCall();
  const { region: selected, witnesses } = useSession();
  const run = useRun();
  const [error, setError] = useState<unknown>(null);
  const listed = useAnyRegion<{ answer: string }>("InjectFault", { how: "list" }, { every: POLL_MS, region: base });
  const rights = useMayEach(ACTIONS, undefined, base);
  const missing = ACTIONS.find((_, i) => rights?.[i] === false);
  const faults = listed.value && parseFaults(listed.value.value.answer);
  const sites = (faults?.regions ?? []).filter((region) => !witnesses.includes(region));
  const hasRegions = faults === null || sites.length >= REGIONS_MIN;
  const isPossible = faults !== null && hasRegions && rights !== undefined && missing === undefined;
  useEffect(() => {
    if (isPossible) {
      resumeWriter(call);
    }
  }, [isPossible]);

  const lost = run?.verification?.lost;
  const outcome = lost === undefined ? "plain" : lost.length === 0 ? "good" : "bad";
  const text = hasRegions ? (
    run !== null && isPossible ? (
      narrate(run)
    ) : (
      INVITATION
    )
  ) : (
    <>
      The demonstration needs three regions, and none of them may be a witness. Run <code>redoubt dev</code> without{" "}
      <code>--regions</code>.
    </>
  );
  return (
    <Card
      title={TITLE}
      about={
        <span role="status" class={`demo-text ${outcome}`}>
          {text}
        </span>
      }
      actions={isPossible && <Buttons place={{ call, base, selected, faults, sites }} run={run} onError={setError} refresh={listed.reload} />}
    >
      {hasRegions && missing !== undefined && <NeedsPermission action={missing} />}
      <ErrorBox error={error ?? listed.error} />
      {run !== null && isPossible && (
        <div class="demo-run">
          <Timeline run={run} />
          <Figures run={run} />
        </div>
      )}
      {faults !== null && <FaultControls faults={faults} base={base} via={listed.value?.region ?? base} onChange={listed.reload} />}
    </Card>
  );
}

export function DemoPanel() {
  const server = useQuery(fetchAbout, []);
  return server.value === null ? <ErrorBox error={server.error} retry={server.reload} /> : <Demonstration base={server.value.region} />;
}
