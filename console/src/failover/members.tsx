// The members of a group: as a row of tiles, and as the table on the group's page.
import { Crown, Eye, Plus } from "lucide-preact";
import { Badge, Button, Card, type Column, count, duration, Notice, Status, Table } from "../design";
import { type Group, type GroupDetails, type Member, membersOf, memberState, type State, WITNESS_HINT, witnessesOf } from "./model";

export const StateLabel = ({ state: [tone, word] }: { state: State }) => <Status tone={tone}>{word}</Status>;

const PrimaryBadge = () => (
  <Badge tone="info" icon={Crown}>
    Primary
  </Badge>
);

const WitnessBadge = () => (
  <Badge icon={Eye} title={WITNESS_HINT}>
    Witness
  </Badge>
);

export const RoleBadge = ({ group, region }: { group: Group; region: string }) =>
  region === group.primary ? <PrimaryBadge /> : witnessesOf(group).includes(region) ? <WitnessBadge /> : null;

/** The tiles show no states unless the group has its details. */
export function MemberTiles({ group }: { group: Group | GroupDetails }) {
  const states = "members" in group ? group.members : [];
  return (
    <ul class="member-tiles" aria-label="Members">
      {[...membersOf(group), ...witnessesOf(group)].map((region) => {
        const member = states.find((one) => one.region === region);
        return (
          <li key={region} class={region === group.primary ? "is-primary" : ""}>
            <span class="row">
              <strong>{region}</strong>
              <RoleBadge group={group} region={region} />
            </span>
            {member && <StateLabel state={memberState(member)} />}
          </li>
        );
      })}
    </ul>
  );
}

function MemberProblems({ member }: { member: Member }) {
  const failures = (member.names ?? []).filter((pending) => pending.failure !== undefined);
  return (
    <>
      {member.refusal !== undefined && (
        <Notice tone="bad" title={`${member.region} refuses the group`}>
          {member.refusal}
        </Notice>
      )}
      {failures.length > 0 && (
        <Notice tone="bad" title={`${member.region} cannot store ${count(member.failed ?? failures.length)} of the secrets`}>
          <ul>
            {failures.map(({ name, failure }) => (
              <li key={name}>
                <code>{name}</code>: {failure}
              </li>
            ))}
          </ul>
        </Notice>
      )}
    </>
  );
}

interface MembersCardProps {
  group: GroupDetails;
  /** These are undefined if the change is not possible. */
  onAdd: (() => void) | undefined;
  onRemove: ((region: string) => void) | undefined;
}

const figure = (value: number | undefined, format = count): string => (value === undefined ? "–" : format(value));

export function MembersCard({ group, onAdd, onRemove }: MembersCardProps) {
  const removal = ({ region, is_witness: isWitness }: Member) =>
    (isWitness === true || (region !== group.primary && membersOf(group).length > 2)) && (
      <Button small kind="quiet" label={`Remove ${region}`} onClick={() => onRemove?.(region)}>
        Remove
      </Button>
    );
  const columns: Column<Member>[] = [
    {
      title: "Region",
      cell: ({ region }) => (
        <span class="row">
          <strong>{region}</strong>
          <RoleBadge group={group} region={region} />
        </span>
      ),
    },
    { title: "State", cell: (member) => <StateLabel state={memberState(member)} /> },
    { title: "Lag", class: "number optional", cell: (member) => figure(member.lag_ms, duration) },
    { title: "Changes behind", class: "number optional", cell: (member) => figure(member.behind) },
    { title: "Secrets pending", class: "number optional", cell: (member) => figure(member.pending) },
    ...(onRemove === undefined ? [] : [{ title: "Actions", class: "actions", cell: removal }]),
  ];
  return (
    <Card
      title="Members"
      actions={
        onAdd && (
          <Button small icon={Plus} onClick={onAdd}>
            Add member
          </Button>
        )
      }
    >
      {group.members.map((member) => (
        <MemberProblems key={member.region} member={member} />
      ))}
      <Table label="Members and their states" columns={columns} rows={group.members} keyOf={(member) => member.region} />
    </Card>
  );
}
