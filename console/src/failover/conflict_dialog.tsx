// Shows a conflict's value beside the secret's current value, and offers to restore or discard it.
import { Lock } from "lucide-preact";
import { changing, Refusal } from "../api/aws";
import { useQuery } from "../api/hooks";
import { Button, CodeBlock, Dialog, Loaded, Loading, NeedsPermission, Notice, plural, type Question, shell, Time } from "../design";
import { type Call, useCall, useSession } from "../session/context";
import { useMay } from "../session/rights";
import { ChangeTable, summaryOf } from "../value/changes";
import { Expiring } from "../value/forgetting";
import { compare, type Value } from "../value/value";

export interface Conflict {
  id: string;
  /** The region that keeps the conflict. */
  region: string;
  group: string;
  account: string;
  name: string;
  kind: "change" | "deletion";
  changed_ms?: number;
  /** The kept AWSCURRENT version. It is absent if there is no value to restore. */
  version_id?: string;
  values: number;
  /** The number of kept values that the secret lacks. */
  missing: number;
}

async function readBoth(call: Call, { id, region }: Conflict, secretId: string, signal: AbortSignal) {
  const ifAbsent = (error: unknown) => {
    if (error instanceof Refusal && error.code === "ResourceNotFoundException") {
      return null;
    }
    throw error;
  };
  const [kept, current] = await Promise.all([
    call<{ secret_string?: string; secret_binary?: string }>("redoubt.RevealGroupConflict", { id }, { region, signal }),
    call<Value>("secretsmanager.GetSecretValue", { SecretId: secretId }, { region, signal }).catch(ifAbsent),
  ]);
  const keptValue = kept.secret_binary === undefined ? { SecretString: kept.secret_string ?? "" } : { SecretBinary: kept.secret_binary };
  return { hasCurrent: current !== null, changes: compare(current ?? {}, keptValue) };
}

function Values({ conflict, secretId }: { conflict: Conflict; secretId: string }) {
  const call = useCall();
  const both = useQuery((signal) => readBoth(call, conflict, secretId, signal), []);
  return (
    <Loaded query={both}>
      {({ hasCurrent, changes }) => (
        <div class="stack tight">
          <p class="muted">{hasCurrent ? `Keys after a restore: ${summaryOf(changes)}.` : "The secret has no current value."}</p>
          <ChangeTable changes={changes} titles={["Current value", `Kept in ${conflict.region}`]} />
        </div>
      )}
    </Loaded>
  );
}

function Comparison({ conflict }: { conflict: Conflict }) {
  const session = useSession();
  const { region, account, name } = conflict;
  const partition = session.arn.split(":")[1] ?? "aws";
  const secretId = account === session.account ? name : `arn:${partition}:secretsmanager:${region}:${account}:secret:${name}`;
  const mayReveal = useMay("redoubt:RevealGroupConflict", undefined, region);
  const mayRead = useMay("secretsmanager:GetSecretValue", secretId, region);
  if (mayReveal === false || mayRead === false) {
    return <NeedsPermission action={mayReveal === false ? "redoubt:RevealGroupConflict" : "secretsmanager:GetSecretValue"} />;
  }
  return mayReveal && mayRead ? (
    <Expiring>
      <Values conflict={conflict} secretId={secretId} />
    </Expiring>
  ) : (
    <Loading />
  );
}

const restoring = (call: Call, { id, region, name }: Conflict): Question => ({
  title: `Restore the kept value of ${name}`,
  effect: (
    <p>
      Applications in all members will read the value that {region} has kept. It becomes a new AWSCURRENT version, and the secret is created
      again if it is gone. The conflict stays until you discard it.
    </p>
  ),
  label: "Restore value",
  done: `The kept value of ${name} is now current.`,
  act: () => changing(call("redoubt.RestoreGroupConflict", { id }, { region })),
});

const discarding = (call: Call, { id, region, name }: Conflict): Question => ({
  title: `Discard the conflict of ${name}`,
  effect: (
    <p>{region} deletes its kept copy, with that copy's labels, tags and policy. The secret does not change. This cannot be undone.</p>
  ),
  label: "Discard conflict",
  typed: name,
  done: `Discarded the conflict of ${name}.`,
  act: () => changing(call("redoubt.DiscardGroupConflict", { id }, { region })),
});

interface ConflictDialogProps {
  conflict: Conflict;
  confirm: (question: Question) => void;
  onClose: () => void;
}

export function ConflictDialog({ conflict, confirm, onClose }: ConflictDialogProps) {
  const call = useCall();
  const { id, region, missing } = conflict;
  const hasValue = conflict.version_id !== undefined;
  const mayRestore = useMay("redoubt:RestoreGroupConflict", undefined, region) === true && hasValue;
  const mayDiscard = useMay("redoubt:DiscardGroupConflict", undefined, region) === true;
  const ask = (question: Question) => {
    onClose();
    confirm(question);
  };
  return (
    <Dialog title={`Conflict of ${conflict.name}`} wide={hasValue} onClose={onClose}>
      <p>
        A failover lost a {conflict.kind} that {region} had made to this secret
        {conflict.changed_ms !== undefined && (
          <>
            {" "}
            (<Time ms={conflict.changed_ms} />)
          </>
        )}
        .{conflict.kind === "deletion" && " To repeat the deletion, delete the secret again."}
      </p>
      {hasValue && <Comparison conflict={conflict} />}
      {missing > 0 && (
        <Notice tone="plain" icon={Lock} title={`Discarding would destroy the only copy of ${plural(missing, "value")}`}>
          <details>
            <summary>Only a command on a node can do that</summary>
            <CodeBlock text={shell`sudo redoubt failover-group conflicts --discard ${id} --region ${region} --force`} label="Copy the command" />
          </details>
        </Notice>
      )}
      <div class="form-buttons">
        <Button onClick={onClose}>Close</Button>
        {mayDiscard && (
          <Button disabled={missing > 0} onClick={() => ask(discarding(call, conflict))}>
            Discard
          </Button>
        )}
        {mayRestore && (
          <Button kind="primary" onClick={() => ask(restoring(call, conflict))}>
            Restore
          </Button>
        )}
      </div>
    </Dialog>
  );
}
