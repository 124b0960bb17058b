// The dialogs that change an existing group.
import { useState } from "preact/hooks";
import { changing } from "../api/aws";
import { Notice, type Question, SelectField, toast } from "../design";
import type { Call } from "../session/context";
import { href, navigate } from "../shell/route";
import { ChangeDialog } from "./change_dialog";
import { type GroupDetails, hasPrimary, WITNESS_HINT, witnessesOf } from "./model";
import { OptionFields } from "./option_fields";
import { changedOptions, optionsOf } from "./options";

export interface GroupDialogProps {
  group: GroupDetails;
  via: string;
  onClose: () => void;
}

export function SettingsDialog({ group, via, onClose }: GroupDialogProps) {
  const [before] = useState(() => optionsOf(group));
  const [options, setOptions] = useState(before);
  const changes = changedOptions(before, options);
  const dropsMajority = changes["acks"] === "1";
  return (
    <ChangeDialog
      title={`Settings of ${group.name}`}
      label="Save"
      operation="UpdateFailoverGroup"
      via={via}
      danger={dropsMajority}
      request={Object.keys(changes).length > 0 ? { group: group.name, ...changes } : null}
      onDone={() => toast(`Changed the group ${group.name}.`)}
      onClose={onClose}
    >
      <OptionFields options={options} onOptions={setOptions} memberCount={group.members.length} />
      {dropsMajority && (
        <Notice tone="warn" role="status" title="A failover can then lose the latest writes">
          {group.primary} will acknowledge writes alone, reads will be local, and there will be no automatic failover.
          {group.has_majority === false &&
            " Make sure that the missing members are down. If they are only cut off, both sides may take writes."}
        </Notice>
      )}
    </ChangeDialog>
  );
}

interface AddMemberProps extends GroupDialogProps {
  regions: readonly string[];
  witnesses: readonly string[];
}

export function AddMemberDialog({ group, via, regions, witnesses, onClose }: AddMemberProps) {
  const [region, setRegion] = useState(regions[0] ?? witnesses[0] ?? "");
  const isWitness = witnesses.includes(region);
  return (
    <ChangeDialog
      title={`Add a member to ${group.name}`}
      label="Add member"
      operation="UpdateFailoverGroup"
      via={via}
      needsReview
      request={{ group: group.name, [isWitness ? "add_witness" : "add_region"]: region }}
      onDone={() => toast(`${region} is joining the group.`)}
      onClose={onClose}
    >
      <SelectField
        label="Region"
        value={region}
        onValue={setRegion}
        options={[...regions, ...witnesses.map((name) => [name, `${name} (witness)`] as const)]}
        hint={isWitness ? WITNESS_HINT : "The region gets every secret of the group. It can take over when its first copy is complete."}
      />
    </ChangeDialog>
  );
}

export function RemoveMemberDialog({ group, via, region, onClose }: GroupDialogProps & { region: string }) {
  const [isWitness] = useState(witnessesOf(group).includes(region));
  return (
    <ChangeDialog
      title={`Remove ${region} from ${group.name}`}
      label="Remove member"
      operation="UpdateFailoverGroup"
      via={via}
      danger
      request={{ group: group.name, [isWitness ? "remove_witness" : "remove_region"]: region }}
      onDone={() => toast(`Removed ${region} from the group.`)}
      onClose={onClose}
    >
      {isWitness ? (
        <p>{region} loses its vote, and deletes its sealed copy.</p>
      ) : (
        <>
          <p>{region} keeps its copies, but nothing updates them. Applications that read there will get outdated values.</p>
          <p>Applications that call the other members can go on signing for {region} and using its ARNs.</p>
        </>
      )}
      {group.acks === "majority" && group.members.length === 3 && (
        <Notice tone="warn">A majority of the two remaining members is both, so writes stop when either region is lost.</Notice>
      )}
    </ChangeDialog>
  );
}

/** Only the primary can delete a group. Without the primary, each member can leave by itself. */
export function deletionQuestion(call: Call, group: GroupDetails, via: string): Question {
  const isLeaving = !hasPrimary(group);
  const act = async () => {
    const request = { group: group.name, force: isLeaving };
    const answer = await changing(call<{ is_deleted: boolean }>("redoubt.DeleteFailoverGroup", request, { region: via }));
    toast(answer.is_deleted ? `Deleted the group ${group.name}.` : `${via} has left the group ${group.name}.`);
    navigate(href(["failover"]));
  };
  const effect = isLeaving ? (
    <p>
      {group.primary} does not answer as the primary, so only {via} leaves the group. Its copies become ordinary secrets whose primary
      region is {group.primary}. To keep them writable, fail over instead. If {group.primary} answers again by then, the whole group is
      deleted.
    </p>
  ) : (
    <div class="stack">
      <p>No secret is deleted. The secrets become ordinary primaries in {group.primary}, with read-only replicas in the other members.</p>
      {!group.is_settled && (
        <Notice tone="warn" title="Not every member is in sync">
          A member that has missed a secret's deletion keeps an orphaned replica.
        </Notice>
      )}
    </div>
  );
  const title = isLeaving ? `Let ${via} leave ${group.name}` : `Delete the group ${group.name}`;
  return { title, effect, label: isLeaving ? "Leave group" : "Delete group", typed: group.name, act };
}
