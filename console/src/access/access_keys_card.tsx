// A user's access keys.
import { Plus } from "lucide-preact";
import { useState } from "preact/hooks";
import { useAction } from "../api/hooks";
import {
  Button,
  Card,
  type Column,
  CopyButton,
  Details,
  Dialog,
  ErrorBox,
  Loaded,
  Menu,
  messageOf,
  Status,
  Table,
  Time,
  useConfirm,
} from "../design";
import { useCall, useIam, useSession } from "../session/context";
import { useMay } from "../session/rights";
import { useListOf, useMayOn } from "./directory";
import { arnOf, memberOf, type Principal } from "./iam";
import { Effect } from "./own_access";
import { usePermitted } from "./permitted";

interface AccessKey {
  AccessKeyId: string;
  Status: string;
  CreateDate?: number;
  SecretAccessKey?: string;
}

interface KeyUse {
  AccessKeyLastUsed: { LastUsedDate?: number; ServiceName: string; Region: string };
}

/** Nobody should delete a key as unused because the answer is missing, so a failure is shown as "unknown". */
function LastUse({ user, id }: { user: Principal; id: string }) {
  const iam = useIam();
  const arn = arnOf(useSession().account, user);
  const { query, may, action } = usePermitted("iam:GetAccessKeyLastUsed", arn, () =>
    iam<KeyUse>("GetAccessKeyLastUsed", { AccessKeyId: id }),
  );
  if (may === false || query.error !== null) {
    return <>Last use unknown. {may === false ? `You need the permission ${action}.` : messageOf(query.error)}</>;
  }
  const use = query.value?.AccessKeyLastUsed;
  if (use?.LastUsedDate === undefined) {
    return <>{use === undefined ? "…" : "No use recorded"}</>;
  }
  return (
    <>
      Last used <Time seconds={use.LastUsedDate} /> ({use.ServiceName}, {use.Region})
    </>
  );
}

function NewKey({ created, onClose }: { created: AccessKey; onClose: () => void }) {
  const id = (
    <>
      <code>{created.AccessKeyId}</code> <CopyButton text={() => created.AccessKeyId} label="Copy the ID" />
    </>
  );
  const secret = (
    <>
      •••••••••••••••• <CopyButton text={() => created.SecretAccessKey ?? ""} label="Copy the secret" />
    </>
  );
  return (
    <Dialog title="New access key" onClose={onClose}>
      <p>Copy the secret access key now. Redoubt does not show it again.</p>
      <Details
        items={[
          ["Access key ID", id],
          ["Secret access key", secret],
        ]}
      />
      <div class="form-buttons">
        <Button kind="primary" onClick={onClose}>
          Done
        </Button>
      </div>
    </Dialog>
  );
}

/** An administrator's call also ends the key's sessions. IAM's call leaves them alive, as in AWS. */
function useWithdrawal() {
  const [iam, call] = [useIam(), useCall()];
  const { account } = useSession();
  const endsSessions = useMay("redoubt:ChangeIdentities") === true;
  const withdraw = async (how: string, input: Record<string, string>) => {
    if (!endsSessions) {
      await iam(how, input);
      return;
    }
    const reply = await call<{ sessions_ended?: boolean }>("redoubt.ChangeIdentities", { how, account, document: JSON.stringify(input) });
    if (reply.sessions_ended !== true) {
      throw new Error("The key is refused, but its sessions still work, because the upgrade is not finished. Use End sessions.");
    }
  };
  const sessions = endsSessions
    ? "The sessions that began with this key end for good."
    : "Its sessions keep working. If the key has leaked, ask an administrator to end the user's sessions.";
  return { withdraw, sessions };
}

export function AccessKeysCard({ user }: { user: Principal }) {
  const iam = useIam();
  const keys = useListOf<AccessKey>(user, "ListAccessKeys", "AccessKeyMetadata");
  const mayCreate = useMayOn("CreateAccessKey", user);
  const mayUpdate = useMayOn("UpdateAccessKey", user);
  const mayDelete = useMayOn("DeleteAccessKey", user);
  const [created, setCreated] = useState<AccessKey | null>(null);
  const creating = useAction(keys.query.reload);
  const { confirm, dialog } = useConfirm(keys.query.reload);
  const who = memberOf(user);
  const { withdraw, sessions } = useWithdrawal();

  const create = async () => setCreated((await iam<{ AccessKey: AccessKey }>("CreateAccessKey", who)).AccessKey);
  const setActive = (AccessKeyId: string, isActive: boolean) => {
    const label = isActive ? "Activate" : "Deactivate";
    confirm({
      title: `${label} ${AccessKeyId}?`,
      label,
      danger: !isActive,
      done: `${label}d the access key.`,
      effect: isActive ? (
        `Everybody who has this key can act as ${user.name} again.`
      ) : (
        <Effect subject={user}>Programs that use this key are refused until you activate it again. {sessions}</Effect>
      ),
      act: () => (isActive ? iam : withdraw)("UpdateAccessKey", { ...who, AccessKeyId, Status: isActive ? "Active" : "Inactive" }),
    });
  };
  const remove = (AccessKeyId: string) =>
    confirm({
      title: `Delete ${AccessKeyId}?`,
      label: "Delete",
      typed: user.name,
      done: "Deleted the access key.",
      effect: <Effect subject={user}>Programs that use this key are refused from now on. The key cannot be restored. {sessions}</Effect>,
      act: () => withdraw("DeleteAccessKey", { ...who, AccessKeyId }),
    });
  const menu = ({ AccessKeyId: id, Status: status }: AccessKey) => (
    <Menu
      small
      label={`Actions for ${id}`}
      items={[
        mayUpdate && { title: status === "Active" ? "Deactivate" : "Activate", onSelect: () => setActive(id, status !== "Active") },
        mayDelete && { title: "Delete", danger: true, onSelect: () => remove(id) },
      ]}
    />
  );
  const columns: Column<AccessKey>[] = [
    {
      title: "Access key ID",
      class: "wide",
      cell: (key) => (
        <>
          <code>{key.AccessKeyId}</code>
          <small class="muted below">
            <LastUse user={user} id={key.AccessKeyId} />
          </small>
        </>
      ),
    },
    { title: "Status", cell: (key) => <Status tone={key.Status === "Active" ? "good" : "plain"}>{key.Status}</Status> },
    { title: "Created", class: "optional", cell: (key) => <Time seconds={key.CreateDate} /> },
    { title: "Actions", class: "actions", cell: menu },
  ];
  const button = (
    <Button small icon={Plus} busy={creating.busy} onClick={() => void creating.run(create)}>
      New access key
    </Button>
  );
  return (
    <>
      <Card title="Access keys" actions={mayCreate && button}>
        <ErrorBox error={creating.error} />
        <Loaded {...keys}>
          {(rows) =>
            rows.length === 0 ? (
              <p class="muted">{user.name} has no access keys.</p>
            ) : (
              <Table label="Access keys" columns={columns} rows={rows} keyOf={(key) => key.AccessKeyId} />
            )
          }
        </Loaded>
      </Card>
      {created !== null && <NewKey created={created} onClose={() => setCreated(null)} />}
      {dialog}
    </>
  );
}
