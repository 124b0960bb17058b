// The cells that show a user's groups, policies and last use in the list of users.
import type { ComponentChildren } from "preact";
import { Time } from "../design";
import { useIam, useSession } from "../session/context";
import { useListOf } from "./directory";
import { arnOf, type AttachedPolicy, type Entry, nameOf, type Principal } from "./iam";
import { type Permitted, usePermitted } from "./permitted";

/** Nobody should take a user for harmless or unused because an answer is missing. */
function known(reads: Permitted<unknown>[], cell: () => ComponentChildren) {
  if (reads.some(({ may, query }) => may === false || query.error !== null)) {
    return <span class="muted">Unknown</span>;
  }
  return <>{reads.some(({ query }) => query.value === null) ? "…" : cell()}</>;
}

const namesOf = (names: string[]) => (names.length > 0 ? names.join(", ") : <span class="muted">None</span>);

export function GroupsCell({ user }: { user: Principal }) {
  const groups = useListOf<Entry>(user, "ListGroupsForUser", "Groups");
  return known([groups], () => namesOf((groups.query.value ?? []).map(nameOf)));
}

export function PoliciesCell({ user }: { user: Principal }) {
  const attached = useListOf<AttachedPolicy>(user, "ListAttachedUserPolicies", "AttachedPolicies");
  const inline = useListOf<string>(user, "ListUserPolicies", "PolicyNames");
  return known([attached, inline], () =>
    namesOf([...(attached.query.value ?? []).map(({ PolicyName }) => PolicyName), ...(inline.query.value ?? [])]),
  );
}

export function LastUseCell({ user }: { user: Principal }) {
  const iam = useIam();
  const arn = arnOf(useSession().account, user);
  const keys = useListOf<{ AccessKeyId: string }>(user, "ListAccessKeys", "AccessKeyMetadata");
  const ids = (keys.query.value ?? []).map(({ AccessKeyId }) => AccessKeyId);
  const lastUse = async (AccessKeyId: string) =>
    (await iam<{ AccessKeyLastUsed: { LastUsedDate?: number } }>("GetAccessKeyLastUsed", { AccessKeyId })).AccessKeyLastUsed.LastUsedDate;
  const uses = usePermitted("iam:GetAccessKeyLastUsed", arn, () => Promise.all(ids.map(lastUse)), [ids.join()]);
  const dates = (uses.query.value ?? []).filter((date) => date !== undefined);
  return known([keys, uses], () => (
    <Time seconds={dates.length > 0 ? Math.max(...dates) : undefined} none={ids.length > 0 ? "No use recorded" : "No access key"} />
  ));
}
