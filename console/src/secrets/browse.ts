// The operation BrowseSecrets (docs/reference/browse.md), and its substitute in regions of a former release.
import { isRefusal } from "../api/aws";
import type { Replica, Tag } from "../secret/description";
import { useCall } from "../session/context";
import { useRights } from "../session/rights";

export const STATES = [
  "All",
  "Failing",
  "ReplicaFailed",
  "RotationFailing",
  "Unchecked",
  "Rotating",
  "Replicated",
  "Replica",
  "Deleted",
  "AtRisk",
] as const;
export type State = (typeof STATES)[number];

export interface Entry {
  ARN: string;
  Name: string;
  Description?: string;
  Tags?: Tag[];
  LastChangedDate?: number;
  DeletedDate?: number;
  PrimaryRegion?: string;
  FailoverGroup?: string;
  ReplicationStatus?: Replica[];
  CrossAccountReplicas?: { ReplicaSecretARN: string; ReplicationStatus?: string; StatusMessage?: string }[];
  ReplicasHidden?: boolean;
  /** `Unknown` is for a region of a former release. */
  RotationState?: "Scheduled" | "Running" | "Failing" | "Overdue" | "Unfinished" | "AtPrimary" | "Unknown" | undefined;
  NextRotationDate?: number;
}

export interface Folder {
  Name: string;
  SecretCount: number;
  FailingCount: number;
  HasFolders: boolean;
}

export interface Listing {
  /** `Basic` means that ListSecrets has answered, which knows no folders, counts or states. */
  Access: "All" | "Granted" | "None" | "Basic";
  SecretList?: Entry[];
  MatchCount?: number;
  Offset?: number;
  NextToken?: string | undefined;
  PreviousToken?: string;
  Counts?: { State: State; SecretCount: number }[];
  Folders?: Folder[];
  FolderCount?: number;
  Incomplete?: boolean;
}

export interface BrowseRequest {
  Prefix?: string;
  Search?: string;
  Tag?: string | undefined;
  State?: State;
  SortBy?: string;
  SortOrder?: "asc" | "desc";
  IncludeCounts?: boolean;
  MaxResults: number;
  NextToken?: string | undefined;
}

export type Browse = (request: BrowseRequest, signal?: AbortSignal) => Promise<Listing>;

export const countOf = (listing: Listing | null, state: State): number | undefined =>
  listing?.Counts?.find((one) => one.State === state)?.SecretCount;

/** A member of a failover group also has another primary region, but it knows the other members and passes changes on. */
export const isReplica = (entry: Entry, region: string): boolean =>
  (entry.PrimaryRegion ?? region) !== region && entry.ReplicationStatus === undefined && entry.ReplicasHidden !== true;

function listSecretsInput({ Prefix, Search, Tag = "", SortBy, SortOrder, MaxResults, NextToken }: BrowseRequest): object {
  const [, key, value] = /^([^=]*)=?(.*)$/s.exec(Tag) ?? [];
  const filters = Object.entries({ name: Prefix, all: Search?.trim(), "tag-key": key, "tag-value": value });
  return {
    Filters: filters.filter(([, text]) => Boolean(text)).map(([Key, text]) => ({ Key, Values: [text] })),
    SortBy: SortBy === "last-changed-date" ? SortBy : "name",
    IncludePlannedDeletion: true,
    SortOrder,
    MaxResults,
    NextToken,
  };
}

export function useBrowse(): Browse {
  const call = useCall();
  const may = useRights();
  return async (request, signal) => {
    const options = signal === undefined ? {} : { signal };
    try {
      return await call<Listing>("secretsmanager.BrowseSecrets", request, options);
    } catch (error) {
      if (!isRefusal(error, "UnknownOperationException")) {
        throw error;
      }
    }
    if (!(await may("secretsmanager:ListSecrets"))) {
      return { Access: "None" };
    }
    type Page = { SecretList: (Entry & { RotationEnabled?: boolean })[]; NextToken?: string };
    const page = await call<Page>("secretsmanager.ListSecrets", listSecretsInput(request), options);
    const entries = page.SecretList.map((entry): Entry => ({
      ...entry,
      ReplicasHidden: entry.PrimaryRegion !== undefined,
      RotationState: entry.RotationEnabled === true ? "Unknown" : undefined,
    }));
    return { Access: "Basic", SecretList: entries, NextToken: page.NextToken };
  };
}
