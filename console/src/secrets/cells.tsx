// The cells of one secret's row. Colours and icons are kept for what needs attention, so a routine state is muted text.
import { Clock, RefreshCw, Trash2 } from "lucide-preact";
import { Badge, plural, Status, Time } from "../design";
import type { Replica, Tag } from "../secret/description";
import { accountOf } from "../secret/identity";
import { href } from "../shell/route";
import { type Entry, isReplica } from "./browse";
import { listHref } from "./view";

const REPLICAS_SHOWN = 3;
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

const tagsOf = (entry: Entry, isWanted: (tag: Tag) => boolean = () => true): string[] =>
  (entry.Tags ?? []).filter(isWanted).map((tag) => (tag.Value === "" ? tag.Key : `${tag.Key}=${tag.Value}`));

/** Says where the secret is, as a short text and the rest of its phrase. Returns undefined if a replica is not known to be in sync. */
function routineOf(entry: Entry, region: string): [string, string] | undefined {
  const all = replicasOf(entry);
  if (isReplica(entry, region)) {
    return [`Replica of ${entry.PrimaryRegion ?? ""}`, ""];
  }
  if (entry.ReplicasHidden === true || all.some(({ Status: status }) => status !== "InSync")) {
    return undefined;
  }
  if (entry.FailoverGroup !== undefined) {
    // The number covers only the listed replicas, which can be fewer than the group's members.
    return [`Group ${entry.FailoverGroup}`, all.length > 0 ? `, ${plural(all.length, "replica")} in sync` : ""];
  }
  return all.length > 0 ? [all.map(({ Region }) => Region).join(", "), " in sync"] : ["Not replicated", ""];
}

/** The facts that hold for every row. The list states them once, and leaves them out of the rows. */
export interface Shared {
  regions: string | undefined;
  tags: string[];
}

export function sharedBy(entries: readonly Entry[], region: string): Shared {
  const [first, ...others] = entries;
  if (first === undefined || others.length === 0) {
    return { regions: undefined, tags: [] };
  }
  const regions = routineOf(first, region)?.join("");
  return {
    regions: others.every((entry) => routineOf(entry, region)?.join("") === regions) ? regions : undefined,
    tags: tagsOf(first).filter((tag) => others.every((entry) => tagsOf(entry).includes(tag))),
  };
}

export function Tags({ tags, shown }: { tags: string[]; shown: number }) {
  return (
    <span class="secret-tags optional" hidden={tags.length === 0}>
      {tags.slice(0, shown).map((tag) => (
        <a key={tag} href={listHref({ tag })} title={`Show the secrets with the tag ${tag}`}>
          <Badge>
            <bdi>{tag}</bdi>
          </Badge>
        </a>
      ))}
      {tags.length > shown && (
        <small class="muted" title={tags.slice(shown).join("\n")}>
          +{tags.length - shown}
        </small>
      )}
    </span>
  );
}

export function NameCell({ entry, shared }: { entry: Entry; shared: Shared }) {
  // A tag such as team=payments on payments/db only repeats the folder.
  const folders = entry.Name.split("/").slice(0, -1);
  const tags = tagsOf(entry, ({ Value }) => Value === "" || !folders.includes(Value)).filter((tag) => !shared.tags.includes(tag));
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
        <small class="muted clip optional" title={entry.Description}>
          <bdi>{entry.Description}</bdi>
        </small>
      )}
      <Tags tags={tags} shown={1} />
      {troubles !== "" && (
        <small class="problem" title={troubles}>
          {troubles}
        </small>
      )}
    </div>
  );
}

function ReplicaState({ replica: { Region, Status: status }, name }: { replica: Replica; name: string }) {
  return status === "Failed" ? (
    <a href={href(["secrets", name, "replication"])}>
      <Status tone="bad">{Region} failed</Status>
    </a>
  ) : (
    <Status icon={Clock}>
      {Region} {status === "InProgress" ? "pending" : status.toLowerCase()}
    </Status>
  );
}

export function RegionsCell({ entry, region }: { entry: Entry; region: string }) {
  const routine = routineOf(entry, region);
  if (routine !== undefined) {
    return (
      <span class="muted clip" title={routine.join("")}>
        {routine[0]}
        <span class="visually-hidden">{routine[1]}</span>
      </span>
    );
  }
  const replicas = replicasOf(entry).filter(({ Status: status }) => status !== "InSync");
  const more = replicas.slice(REPLICAS_SHOWN);
  return (
    <div class="regions-cell">
      {replicas.slice(0, REPLICAS_SHOWN).map((replica) => (
        <ReplicaState key={replica.Region} replica={replica} name={entry.Name} />
      ))}
      {more.length > 0 && (
        <span class="muted" title={more.map((replica) => `${replica.Region}: ${replica.Status}`).join("\n")}>
          +{more.length}
        </span>
      )}
      {entry.ReplicasHidden === true && <Status>Replicated, state unknown</Status>}
    </div>
  );
}

export function RotationCell({ entry }: { entry: Entry }) {
  switch (entry.RotationState) {
    case undefined:
      return <span class="visually-hidden">Off</span>;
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
