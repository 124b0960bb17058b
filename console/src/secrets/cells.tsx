// The cells of one secret's row.
import { ArrowLeftRight, Clock, Copy, RefreshCw, Trash2 } from "lucide-preact";
import { Badge, plural, Status, Time } from "../design";
import type { Replica } from "../secret/description";
import { accountOf } from "../secret/identity";
import { href } from "../shell/route";
import { type Entry, isReplica } from "./browse";
import { listHref } from "./view";

const REPLICAS_SHOWN = 3;
const TAGS_SHOWN = 1;
const SEVERITY = ["InSync", "InProgress", "Failed"];

/** Returns the replicas in other regions and the copies in other accounts, with the worst first. */
function replicasOf(entry: Entry): Replica[] {
  const copies = (entry.CrossAccountReplicas ?? []).map((copy) => ({
    Region: `account ${accountOf(copy.ReplicaSecretARN)}`,
    Status: copy.ReplicationStatus ?? "Unknown",
    StatusMessage: copy.StatusMessage ?? "",
  }));
  return [...(entry.ReplicationStatus ?? []), ...copies].sort((a, b) => SEVERITY.indexOf(b.Status) - SEVERITY.indexOf(a.Status));
}

/** Returns a sentence for each thing that is failing. */
export function troublesOf(entry: Entry): string[] {
  const failed = replicasOf(entry).filter((replica) => replica.Status === "Failed");
  return [
    ...failed.map(
      (replica) => `${replica.Region}: ${replica.StatusMessage?.replace(/^Replication failed: /, "") ?? "The replica has failed."}`,
    ),
    ...(entry.RotationState === "Failing" ? ["The rotation is failing."] : []),
    ...(entry.RotationState === "Overdue" ? ["The rotation is overdue."] : []),
  ];
}

export function NameCell({ entry }: { entry: Entry }) {
  const tags = (entry.Tags ?? []).map((tag) => (tag.Value === "" ? tag.Key : `${tag.Key}=${tag.Value}`));
  const troubles = troublesOf(entry).join(" ");
  const leaf = entry.Name.replace(/\/+$/, "").lastIndexOf("/") + 1;
  return (
    <div class="secret-cell">
      <a class="secret-name" href={href(["secrets", entry.Name])}>
        <span class="muted">{entry.Name.slice(0, leaf)}</span>
        {entry.Name.slice(leaf)}
      </a>
      {entry.DeletedDate !== undefined && (
        <Badge tone="warn" icon={Trash2}>
          Deleted <Time seconds={entry.DeletedDate} />
        </Badge>
      )}
      {troubles === "" && entry.Description !== undefined && (
        <small class="muted clip" title={entry.Description}>
          <bdi>{entry.Description}</bdi>
        </small>
      )}
      <span class="secret-tags optional" hidden={tags.length === 0}>
        {tags.slice(0, TAGS_SHOWN).map((tag) => (
          <a key={tag} href={listHref({ tag })} title={`Show the secrets with the tag ${tag}`}>
            <Badge>
              <bdi>{tag}</bdi>
            </Badge>
          </a>
        ))}
        {tags.length > TAGS_SHOWN && (
          <small class="muted" title={tags.slice(TAGS_SHOWN).join("\n")}>
            +{tags.length - TAGS_SHOWN}
          </small>
        )}
      </span>
      {troubles !== "" && (
        <small class="problem" title={troubles}>
          {troubles}
        </small>
      )}
    </div>
  );
}

function ReplicaState({ replica: { Region, Status: status }, name }: { replica: Replica; name: string }) {
  switch (status) {
    case "InSync":
      return (
        <Status tone="good" title="In sync">
          {Region}
          <span class="visually-hidden"> in sync</span>
        </Status>
      );
    case "Failed":
      return (
        <a href={href(["secrets", name, "replication"])}>
          <Status tone="bad">{Region} failed</Status>
        </a>
      );
    default:
      return (
        <Status icon={Clock}>
          {Region} {status === "InProgress" ? "pending" : status.toLowerCase()}
        </Status>
      );
  }
}

export function RegionsCell({ entry, region }: { entry: Entry; region: string }) {
  const all = replicasOf(entry);
  // The secrets of a group usually have the same replicas, so the cell shows their number instead of repeating the regions in every row.
  // The number covers only the listed replicas, which can be fewer than the group's members.
  const isRoutine = entry.FailoverGroup !== undefined && all.length > 0 && all.every(({ Status: status }) => status === "InSync");
  const replicas = isRoutine ? [] : all;
  const more = replicas.slice(REPLICAS_SHOWN);
  if (isReplica(entry, region)) {
    return (
      <Status icon={Copy} title="The primary region knows whether this replica is in sync.">
        Replica of {entry.PrimaryRegion}
      </Status>
    );
  }
  return (
    <div class="regions-cell">
      {replicas.slice(0, REPLICAS_SHOWN).map((replica) => (
        <ReplicaState key={replica.Region} replica={replica} name={entry.Name} />
      ))}
      {isRoutine && (
        <Status tone="good" title={all.map(({ Region }) => Region).join(", ")}>
          {plural(all.length, "replica")} in sync
        </Status>
      )}
      {more.length > 0 && (
        <span class="muted" title={more.map((replica) => `${replica.Region}: ${replica.Status}`).join("\n")}>
          +{more.length}
        </span>
      )}
      {entry.FailoverGroup !== undefined && (
        <Badge
          tone="info"
          icon={ArrowLeftRight}
          title={`Failover group ${entry.FailoverGroup}, with its primary in ${entry.PrimaryRegion ?? ""}`}
        >
          <span class="visually-hidden">Failover group </span>
          {entry.FailoverGroup}
        </Badge>
      )}
      {entry.ReplicasHidden === true && <Status>Replicated, state unknown</Status>}
      {all.length === 0 && entry.PrimaryRegion === undefined && <span class="muted">Not replicated</span>}
    </div>
  );
}

export function RotationCell({ entry }: { entry: Entry }) {
  switch (entry.RotationState) {
    case undefined:
      return <span class="muted">Off</span>;
    case "Scheduled":
      return (
        <Status icon={RefreshCw} title="The next rotation">
          <Time seconds={entry.NextRotationDate} none="On demand" />
        </Status>
      );
    case "Running":
      return (
        <Status tone="info" icon={RefreshCw}>
          Running
        </Status>
      );
    case "Failing":
    case "Overdue":
      return (
        <a href={href(["secrets", entry.Name, "rotation"])}>
          <Status tone="bad">{entry.RotationState}</Status>
        </a>
      );
    case "Unfinished":
      return (
        <Status tone="warn" title="The rotation is running or failing.">
          Unfinished
        </Status>
      );
    case "AtPrimary":
      return <Status icon={RefreshCw}>At the primary</Status>;
    case "Unknown":
      return <Status>On, state unknown</Status>;
  }
}
