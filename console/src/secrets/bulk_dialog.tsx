// The dialog of an action on several secrets: its choices, its progress, and the secrets for which it has failed.
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { Button, count, Dialog, FormButtons, Notice, plural, SelectField, TextField, toast } from "../design";
import { useCall, useSession } from "../session/context";
import { useRights } from "../session/rights";
import type { Entry } from "./browse";
import { type BulkAction, type Choices, obstacleOf } from "./bulk_actions";
import { type Progress, runOnEach } from "./bulk_run";

const NAMES_SHOWN = 5;
/** Deleting more secrets than the dialog names could stop many applications unnoticed, so the person types their number. */
const needsTyping = (action: BulkAction, total: number): boolean => action.operation === "DeleteSecret" && total > NAMES_SHOWN;

interface FormProps {
  action: BulkAction;
  targets: readonly Entry[];
  skipped: string;
  onStart: (choices: Choices) => void;
  onCancel: () => void;
}

function useDefaults(): { defaults: Choices; others: string[] } {
  const { region, regions } = useSession();
  const others = regions.filter((other) => other !== region);
  return { defaults: { key: "", value: "", region: others[0] ?? "", days: "30" }, others };
}

function ChoicesForm({ action, targets, skipped, onStart, onCancel }: FormProps) {
  const { defaults, others } = useDefaults();
  const [choices, setChoices] = useState(defaults);
  const [typed, setTyped] = useState("");
  const has = (field: keyof Choices) => action.fields.includes(field);
  const bind = (field: keyof Choices) => ({ value: choices[field], onValue: (text: string) => setChoices({ ...choices, [field]: text }) });
  const phrase = `delete ${String(targets.length)}`;
  const mustType = needsTyping(action, targets.length);
  const submit = (event: Event) => {
    event.preventDefault();
    onStart(choices);
  };
  return (
    <form onSubmit={submit}>
      <ul class="bulk-names">
        {targets.slice(0, NAMES_SHOWN).map((entry) => (
          <li key={entry.ARN} class="clip">
            {entry.Name}
          </li>
        ))}
        {targets.length > NAMES_SHOWN && <li class="muted">and {count(targets.length - NAMES_SHOWN)} more</li>}
      </ul>
      {skipped !== "" && <p class="muted">{skipped}</p>}
      <p>{action.effect}</p>
      {has("key") && <TextField label="Key" required maxLength={128} {...bind("key")} />}
      {has("value") && <TextField label="Value" maxLength={256} {...bind("value")} />}
      {has("region") && others.length > 0 && <SelectField label="Replicate to" options={others} {...bind("region")} />}
      {has("region") && others.length === 0 && <TextField label="Replicate to" placeholder="eu-west-1" required {...bind("region")} />}
      {has("days") && <TextField label="Recovery window in days" type="number" min={7} max={30} required {...bind("days")} />}
      {mustType && <TextField label={`Type "${phrase}" to confirm`} value={typed} onValue={setTyped} />}
      <FormButtons
        label={`${action.verb} ${plural(targets.length, "secret")}`}
        danger={action.operation === "DeleteSecret"}
        disabled={mustType && typed.trim() !== phrase}
        busy={false}
        onCancel={onCancel}
      />
    </form>
  );
}

function Outcome({ progress, total, isOver, onEnd }: { progress: Progress; total: number; isOver: boolean; onEnd: () => void }) {
  const { succeeded, failures } = progress;
  const rest = total - succeeded - failures.length;
  const summary = `${count(succeeded)} succeeded, ${count(failures.length)} failed${rest > 0 ? `, ${count(rest)} not attempted` : ""}`;
  const buttons = useRef<HTMLDivElement>(null);
  useEffect(() => buttons.current?.querySelector("button")?.focus(), []);
  return (
    <>
      {isOver ? (
        <Notice tone={failures.length > 0 ? "bad" : "plain"} role="alert" title={summary}>
          The unchanged secrets stay selected.
        </Notice>
      ) : (
        <label class="stack tight">
          {count(total - rest)} of {count(total)} done
          <progress max={total} value={total - rest} />
        </label>
      )}
      {failures.length > 0 && (
        <ul class="bulk-failures" tabIndex={0} aria-label="Failures">
          {failures.map(({ name, reason }) => (
            <li key={name}>
              <strong>{name}</strong>
              <p class="muted small">{reason}</p>
            </li>
          ))}
        </ul>
      )}
      <div class="form-buttons" ref={buttons}>
        <Button onClick={onEnd}>{isOver ? "Close" : "Stop"}</Button>
      </div>
    </>
  );
}

function describeSkipped(obstacles: readonly string[]): string {
  const parts = [...new Set(obstacles)].map((reason) => `${count(obstacles.filter((other) => other === reason).length)} (${reason})`);
  return parts.length === 0 ? "" : `Skipped: ${parts.join(", ")}.`;
}

interface BulkDialogProps {
  action: BulkAction;
  selected: readonly Entry[];
  /** Receives the secrets that the action has changed, or null if it has not started. */
  onClose: (changed: readonly Entry[] | null) => void;
}

export function BulkDialog({ action, selected, onClose }: BulkDialogProps) {
  const call = useCall();
  const may = useRights();
  const { region } = useSession();
  const { defaults } = useDefaults();
  const [progress, setProgress] = useState<Progress | null>(null);
  const [isOver, setOver] = useState(false);
  const run = useMemo(() => ({ stop: new AbortController(), changed: [] as Entry[], hasStarted: false, isGone: false }), []);
  const targets = selected.filter((entry) => obstacleOf(action, entry, region) === false);
  const skipped = describeSkipped(selected.flatMap((entry) => obstacleOf(action, entry, region) || []));

  const start = async (choices: Choices) => {
    if (run.hasStarted) {
      return;
    }
    run.hasStarted = true;
    setProgress({ succeeded: 0, failures: [] });
    const permission = `secretsmanager:${action.operation}`;
    // The questions are asked together, so that they share requests. If one fails, the action's own answer decides.
    const allowed = new Map(targets.map((entry) => [entry, may(permission, entry.ARN).catch(() => true)]));
    const work = async (entry: Entry) => {
      if ((await allowed.get(entry)) === false) {
        throw new Error(`You need the permission ${permission} on this secret.`);
      }
      const answer = await call<object>(`secretsmanager.${action.operation}`, { SecretId: entry.ARN, ...action.input(choices) });
      action.check?.(answer, choices);
      run.changed.push(entry);
    };
    const { succeeded } = await runOnEach(targets, work, run.stop.signal, setProgress);
    setOver(true);
    if (succeeded === targets.length) {
      toast(`${action.done} ${plural(succeeded, "secret")}. ${skipped}`);
      onClose(run.changed);
    } else if (run.isGone) {
      toast(
        `The action stopped when you left the page. ${action.done} ${count(succeeded)} of ${plural(targets.length, "secret")}.`,
        "warn",
      );
    }
  };
  useEffect(() => {
    if (action.effect === undefined) {
      void start(defaults);
    }
  }, []);
  useLayoutEffect(() => () => {
    run.isGone = true;
    run.stop.abort();
  }, []);

  const end = () => (run.hasStarted && !isOver ? run.stop.abort() : onClose(run.hasStarted ? run.changed : null));
  return (
    <Dialog title={`${action.verb} ${plural(targets.length, "secret")}`} onClose={end}>
      {progress !== null && <Outcome progress={progress} total={targets.length} isOver={isOver} onEnd={end} />}
      {progress === null && action.effect !== undefined && (
        <ChoicesForm action={action} targets={targets} skipped={skipped} onStart={(choices) => void start(choices)} onCancel={end} />
      )}
    </Dialog>
  );
}
