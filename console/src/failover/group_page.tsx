// The page of one failover group.
import { Pencil, SearchX, Trash2 } from "lucide-preact";
import { useState } from "preact/hooks";
import { isRefusal } from "../api/aws";
import { Badge, Button, Card, Details, Empty, Loaded, Menu, Notice, PageHeader, useConfirm } from "../design";
import { OtherRegionNotice, useAnyRegion } from "../session/any_region";
import { useCall, useSession } from "../session/context";
import { useMay } from "../session/rights";
import { href } from "../shell/route";
import { ConflictsCard } from "./conflicts";
import { AddMemberDialog, deletionQuestion, RemoveMemberDialog, SettingsDialog } from "./group_dialogs";
import { MembersCard, StateLabel } from "./members";
import {
  type GroupDetails,
  groupState,
  hasPrimary,
  lastTakeover,
  majorityState,
  membersOf,
  MODE_TITLES,
  modeOf,
  scopeOf,
  witnessesOf,
} from "./model";
import { MoveButtons } from "./move_buttons";
import { ReadinessCard } from "./readiness";

const POLL_MS = 1000;

function Warnings({ group }: { group: GroupDetails }) {
  if (!hasPrimary(group) && group.moving_to === undefined) {
    return (
      <Notice tone="bad" title={`${group.primary} does not answer as the primary`}>
        The other members serve reads, but cannot write.{" "}
        {group.automatic === true && group.has_majority === true ? "A failover should begin by itself." : "If that lasts, fail over."}
      </Notice>
    );
  }
  if (group.has_majority === false) {
    return (
      <Notice tone="bad" title="No majority of the members is available">
        No write is acknowledged. If the missing members do not return soon, change the mode to asynchronous.
      </Notice>
    );
  }
  return group.handover_failure === undefined ? null : (
    <Notice tone="warn" title="The last switchover had no effect">
      {group.handover_failure}
    </Notice>
  );
}

function SettingsCard({ group, onEdit }: { group: GroupDetails; onEdit: (() => void) | undefined }) {
  const mode = modeOf(group);
  const takeover = lastTakeover(group);
  const mappings = (text: string) =>
    text.split(" ").map((mapping) => (
      <p key={mapping}>
        <code>{mapping}</code>
      </p>
    ));
  return (
    <Card
      title="Settings"
      actions={
        onEdit && (
          <Button small icon={Pencil} label="Edit settings" onClick={onEdit}>
            Edit
          </Button>
        )
      }
    >
      <Details
        items={[
          ["Mode", MODE_TITLES[mode]],
          mode !== "asynchronous" && ["Majority", <StateLabel state={majorityState(group)} />],
          mode === "automatic" && [
            "Failover",
            <StateLabel state={group.can_fail_over ? ["good", "Possible now"] : ["warn", "Not possible now"]} />,
          ],
          (group.preferred ?? []).length > 0 && ["Preferred", group.preferred?.join(", ")],
          ["Reads", group.reads === "linearizable" ? "Linearizable" : "Local"],
          ["Account", group.account],
          ["Epoch", group.epoch],
          takeover !== undefined && ["Primary", takeover],
          group.keys !== "" && ["KMS keys", mappings(group.keys)],
          group.functions !== "" && ["Functions", mappings(group.functions)],
        ]}
      />
    </Card>
  );
}

type OpenDialog = "settings" | "add" | { remove: string } | null;

function GroupBody({ group, via, reload }: { group: GroupDetails; via: string; reload: () => void }) {
  const session = useSession();
  const [open, setOpen] = useState<OpenDialog>(null);
  const mayChange = useMay("redoubt:UpdateFailoverGroup", undefined, via) === true && hasPrimary(group);
  const members = membersOf(group);
  const outsiders = session.regions.filter((region) => !members.includes(region));
  const witnesses = session.witnesses.filter((region) => group.acks === "majority" && !witnessesOf(group).includes(region));
  const onClose = () => {
    setOpen(null);
    reload();
  };
  const props = { group, via, onClose };
  return (
    <>
      <Warnings group={group} />
      <div class="with-aside">
        <div class="stack">
          <MembersCard
            group={group}
            onAdd={mayChange && outsiders.length + witnesses.length > 0 ? () => setOpen("add") : undefined}
            onRemove={mayChange && group.members.length > 2 ? (region) => setOpen({ remove: region }) : undefined}
          />
          <ReadinessCard key={`${group.epoch} ${group.regions} ${witnessesOf(group).join()}`} group={group} via={via} />
          <ConflictsCard regions={members} group={group.name} />
        </div>
        <SettingsCard group={group} onEdit={mayChange ? () => setOpen("settings") : undefined} />
      </div>
      {open === "settings" && <SettingsDialog {...props} />}
      {open === "add" && <AddMemberDialog {...props} regions={outsiders} witnesses={witnesses} />}
      {typeof open === "object" && open !== null && <RemoveMemberDialog {...props} region={open.remove} />}
    </>
  );
}

export function GroupPage({ name }: { name: string }) {
  const call = useCall();
  const session = useSession();
  const described = useAnyRegion<GroupDetails>("DescribeFailoverGroup", { group: name }, { every: POLL_MS });
  const { confirm, dialog } = useConfirm(described.reload);
  const group = described.value?.value;
  const via = described.value?.region ?? session.region;
  const mayDelete = useMay("redoubt:DeleteFailoverGroup", undefined, via) === true;
  const crumbs = [{ title: "Failover", href: href(["failover"]) }];

  if (isRefusal(described.error, "ResourceNotFound")) {
    return (
      <>
        <PageHeader title={name} crumbs={crumbs} />
        <Empty icon={SearchX} title="There is no such failover group">
          It may have been deleted.
        </Empty>
      </>
    );
  }
  const [tone, word] = group === undefined || described.error !== null ? (["plain", "State unknown"] as const) : groupState(group);
  const actions = group && (
    <>
      <MoveButtons group={group} via={via} isMain onMoved={described.reload} />
      <Menu
        label="More actions"
        items={[
          mayDelete && { title: "Delete group", icon: Trash2, danger: true, onSelect: () => confirm(deletionQuestion(call, group, via)) },
        ]}
      />
    </>
  );
  return (
    <>
      <PageHeader title={name} crumbs={crumbs} badges={group && <Badge tone={tone}>{word}</Badge>} actions={actions}>
        {group && <span class={group.prefix === "" ? "" : "mono"}>{scopeOf(group)}</span>}
      </PageHeader>
      <OtherRegionNotice via={via} />
      <Loaded query={described} action="redoubt:DescribeFailoverGroup">
        {({ value }) => <GroupBody group={value} via={via} reload={described.reload} />}
      </Loaded>
      {dialog}
    </>
  );
}
