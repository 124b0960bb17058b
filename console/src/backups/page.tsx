// The page Backups shows the state of the selected region's backups, starts one, and compares them with the present.
import { ArchiveX } from "lucide-preact";
import { withTimeout } from "../api/aws";
import { useQuery } from "../api/hooks";
import { Card, CodeBlock, count, Details, duration, Empty, Loaded, Notice, PageHeader, plural, Stat, Status, Time } from "../design";
import { useCall, useSession } from "../session/context";
import { useMay } from "../session/rights";
import { ChangesCard } from "./changes";
import { useBackUpNow } from "./start";
import { type BackupStatus, hasFault, isIntact, problemsOf } from "./status";

const READ = "redoubt:ReadBackupStatus";
const POLL_MS = 2000;
const TIMEOUT_MS = 10_000;
const OVERDUE_POLL_MS = 10_000;
const OVERDUE_KINDS = ["backup_overdue", "backup_unproven"];

/** ReadBackupStatus does not have the intervals, so only the region's status knows whether something is overdue. */
function Overdue({ status }: { status: BackupStatus }) {
  const call = useCall();
  const { value } = useQuery(
    (signal) => call<{ problems: { kind?: string; what: string }[] }>("redoubt.ReadStatus", { how: "here", polling: true }, { signal }),
    [status.newest_ms, status.proven_ms],
    { enabled: useMay("redoubt:ReadStatus"), every: OVERDUE_POLL_MS },
  );
  const overdue = value?.problems.filter((problem) => OVERDUE_KINDS.includes(problem.kind ?? "")) ?? [];
  return (
    <>
      {overdue.map((problem) => (
        <Notice key={problem.kind} tone="warn">
          {problem.what}
        </Notice>
      ))}
    </>
  );
}

function RecentChanges({ status: { log_error: error, log_lag_ms: lag } }: { status: BackupStatus }) {
  const label = "Recent changes";
  if (error !== undefined) {
    return (
      <Stat label={label} note={lag ? `${duration(lag)} behind` : undefined}>
        <Status tone="bad">Failing</Status>
      </Stat>
    );
  }
  if (lag === undefined) {
    return (
      <Stat label={label} note="Not covered until the next backup">
        <Status tone="warn">Waiting</Status>
      </Stat>
    );
  }
  return (
    <Stat label={label} note="Sent continuously">
      {lag === 0 ? <Status tone="good">Backed up</Status> : `${duration(lag)} behind`}
    </Stat>
  );
}

function Figures({ status }: { status: BackupStatus }) {
  const { running, checked_ms: checked } = status;
  const progress = running && `Backing up: ${plural(running.rows, "row")} in ${duration(running.took_ms)}`;
  // The leader learns of the backups in the target by its first check.
  const none = checked === undefined ? "Unknown" : "Never";
  const reach = status.log_error === undefined && status.log_lag_ms !== undefined ? "To any point in time" : "Except for recent changes";
  return (
    <div class="stats backup-figures">
      <Stat label="Last backup" note={progress ?? (checked === undefined ? undefined : `${plural(status.backups, "backup")} kept`)}>
        <Time ms={status.newest_ms} none={none} />
      </Stat>
      <RecentChanges status={status} />
      <Stat label="Last verified" note={status.proving === true ? "A test restore is running" : "By a test restore"}>
        <Time ms={status.proven_ms} none={none} />
      </Stat>
      <Stat label="Restorable since" note={status.complete_since_ms === undefined ? undefined : reach}>
        <Time ms={status.complete_since_ms} none="Unknown" />
      </Stat>
    </div>
  );
}

function Objects({ status }: { status: BackupStatus }) {
  if (hasFault(status)) {
    return (
      <Status tone="bad">
        <span>
          Fault found <Time ms={status.fault_found_ms} none="" />
        </span>
      </Status>
    );
  }
  if (status.unread_objects !== undefined) {
    return <Status>{count(status.unread_objects)} not checked yet</Status>;
  }
  return isIntact(status) ? <Status tone="good">Intact</Status> : <Status>Unknown</Status>;
}

function Restoring() {
  return (
    <Card title="Restore" about="A restore needs the region’s root key, so it runs on the command line.">
      <div class="stack tight">
        <h3>One secret, on one of the region’s nodes</h3>
        <CodeBlock text="redoubt backup restore-secret NAME --at TIME --config FILE" label="Copy the command for one secret" />
      </div>
      <div class="stack tight">
        <h3>Identities, keys or settings, on one of the region’s nodes</h3>
        <CodeBlock text="redoubt backup undo WHAT --at TIME --config FILE" label="Copy the command for an undo" />
      </div>
      <div class="stack tight">
        <h3>The whole region, on a new node that has never run</h3>
        <CodeBlock text="redoubt backup restore --at TIME --config FILE" label="Copy the command for the region" />
      </div>
    </Card>
  );
}

function Report({ status }: { status: BackupStatus }) {
  const { region } = useSession();
  if (status.target === undefined) {
    return (
      <Empty icon={ArchiveX} title={`${region} has no backups`}>
        <p>
          If its disks are lost, only the replicas in other regions remain. Set a folder or an S3 bucket as the target on every node, and
          restart the nodes.
        </p>
        <CodeBlock text={"[backup]\ntarget = /mnt/nas/redoubt"} label="Copy the setting" />
      </Empty>
    );
  }
  if (!status.leads) {
    return (
      <Notice tone="warn" title="The state of the backups is unknown">
        Only the leader makes backups, and no leader of {region} has reported.
      </Notice>
    );
  }
  return (
    <>
      {problemsOf(status).map(({ tone, title, lines }) => (
        <Notice key={title} tone={tone} title={title}>
          {lines.map((line) => (
            <p key={line}>{line}</p>
          ))}
        </Notice>
      ))}
      <Overdue status={status} />
      <Figures status={status} />
      <div class="columns backup-cards">
        <Card title="Target" about="The leader checks it regularly for missing and damaged objects.">
          <Details
            items={[
              ["Location", <code>{status.target}</code>],
              ["Oldest backup", <Time ms={status.oldest_ms} />],
              ["Last checked", <Time ms={status.checked_ms} none="Not yet" />],
              ["Objects", <Objects status={status} />],
            ]}
          />
        </Card>
        <Restoring />
      </div>
      <ChangesCard />
    </>
  );
}

export function BackupsPage() {
  const call = useCall();
  const { region } = useSession();
  const mayRead = useMay(READ);
  const read = (signal: AbortSignal) => call<BackupStatus>("redoubt.ReadBackupStatus", {}, { signal: withTimeout(signal, TIMEOUT_MS) });
  const query = useQuery(read, [], { enabled: mayRead, every: POLL_MS });
  const { button, failure } = useBackUpNow(query.value, query.reload);
  return (
    <>
      <PageHeader title="Backups" actions={button}>
        Encrypted copies of {region}.
      </PageHeader>
      {failure}
      <Loaded query={query} may={mayRead} action={READ}>
        {(status) => <Report status={status} />}
      </Loaded>
    </>
  );
}
