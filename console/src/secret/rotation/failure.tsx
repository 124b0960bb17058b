// Explains why a rotation does not go on.
import { Button, Card, count, Details, Notice, Status, Time, type Tone, useConfirm } from "../../design";
import { useCall } from "../../session/context";
import { useMay } from "../../session/rights";
import type { Description } from "../description";
import { failureOf, pendingVersion, type Rotation, type Run, STEPS } from "./state";

const ADVICE = new Map([
  ["createSecret", "Check that the function can reach Redoubt, and may read and write the secret. The audit trail has its calls."],
  ["setSecret", "Check that the database or service can be reached, and that it accepts the current value."],
  ["testSecret", "The new value does not work. The database or service may already expect it, and refuse the current one."],
  ["finishSecret", "The new value works. Check that the function may call UpdateSecretVersionStage."],
]);

interface Props {
  secret: Description;
  rotation: Rotation;
  /** The selected region accepts changes of the secret. */
  isWritable: boolean;
  onChange: () => void;
}

function Steps({ failed }: { failed: string }) {
  const at = STEPS.indexOf(failed);
  const outcome = (i: number): [Tone, string] => (i < at ? ["good", "Passed"] : i === at ? ["bad", "Failed"] : ["plain", "Not reached"]);
  return (
    <ol class="rotation-steps" aria-label="Steps of the last attempt">
      {STEPS.map((step, i) => {
        const [tone, title] = outcome(i);
        return (
          <li key={step} class={tone}>
            <code>{step}</code>
            <Status tone={tone}>{title}</Status>
          </li>
        );
      })}
    </ol>
  );
}

/** Removing AWSPENDING ends the rotation, and lets another one begin. */
function Abandon({ secret, isWritable, onChange }: Omit<Props, "rotation">) {
  const call = useCall();
  const may = useMay("secretsmanager:UpdateSecretVersionStage", secret.ARN);
  const { confirm, dialog } = useConfirm(onChange);
  const RemoveFromVersionId = pendingVersion(secret);
  const abandon = () =>
    confirm({
      title: "Abandon this rotation?",
      effect:
        "Its version loses the label AWSPENDING and is deleted later. If the database or service already has the new value, " +
        "that version is the only copy of it.",
      label: "Abandon",
      typed: secret.Name,
      done: "The rotation was abandoned.",
      act: () => call("secretsmanager.UpdateSecretVersionStage", { SecretId: secret.ARN, VersionStage: "AWSPENDING", RemoveFromVersionId }),
    });
  return (
    <>
      {may === true && isWritable && RemoveFromVersionId !== undefined && <Button onClick={abandon}>Abandon</Button>}
      {dialog}
    </>
  );
}

function TryAgain({ secret, isWritable, onChange }: Omit<Props, "rotation">) {
  const call = useCall();
  const may = useMay("redoubt:RunRotation");
  const { confirm, dialog } = useConfirm(onChange);
  const retry = () =>
    confirm({
      title: "Try again now?",
      effect: "The next attempt begins at once, with the same new version.",
      label: "Try again",
      done: "The attempt has begun.",
      act: () => call("redoubt.RunRotation", { secret: secret.ARN, how: "retry" }),
    });
  return (
    <>
      {may === true && isWritable && <Button onClick={retry}>Try again</Button>}
      {dialog}
    </>
  );
}

function FailingRun({ run, rotation, ...props }: Props & { run: Run }) {
  const { step, cause } = failureOf(run);
  const isRetrying = rotation.due_ms === undefined || rotation.due_ms <= Date.now();
  const actions = (
    <>
      <TryAgain {...props} />
      <Abandon {...props} />
    </>
  );
  return (
    <Card title="The rotation is failing" about="Each attempt begins again with the first step." actions={actions}>
      {step !== undefined && <Steps failed={step} />}
      <Notice tone="bad" title={cause}>
        {ADVICE.get(step ?? "")}
      </Notice>
      <Details
        items={[
          ["Began", <Time key="began" ms={run.began_ms} />],
          ["Failed attempts", count(run.failures)],
          ["Next attempt", isRetrying ? "Now" : <Time key="next" ms={rotation.due_ms} />],
          ["New version", <code key="version">{run.token}</code>],
        ]}
      />
    </Card>
  );
}

export function Trouble(props: Props) {
  const { run, promoted_in: promotedIn, left_pending: left, state, past } = props.rotation;
  if (promotedIn !== undefined) {
    return (
      <Notice tone="bad" title="The rotation is paused">
        A replica was promoted in {promotedIn}, and a new value would lock out its clients. Decide with <code>redoubt region rejoin</code>.
      </Notice>
    );
  }
  if (run !== undefined) {
    return run.failures > 0 && state === "failing" ? <FailingRun {...props} run={run} /> : null;
  }
  if (state === "overdue") {
    return (
      <Notice tone="warn" title="The rotation is overdue">
        It could not begin. Check that the region has a leader, and that no hanging functions take all places.
      </Notice>
    );
  }
  if (left !== undefined) {
    return (
      <Notice tone="warn" title="A rotation was left unfinished" action={<Abandon {...props} />}>
        Version <code>{left}</code> still has the label AWSPENDING. A scheduled rotation goes on with it, and no other can begin.
      </Notice>
    );
  }
  const last = past[0];
  return state === "scheduled" && last?.outcome === "failed" ? (
    <Notice tone="warn" title={last.test ? "The last test failed" : "The last rotation failed"}>
      {failureOf(last).cause}
    </Notice>
  ) : null;
}
