// The tables of users, groups, roles and managed policies.
import { Plus, ShieldPlus, Users } from "lucide-preact";
import { Badge, Button, type Column, count, Empty, Loaded, Notice, PageHeader, Table, Tabs, Time } from "../design";
import { useMay, useMayEach } from "../session/rights";
import { href, setParams, useParam } from "../shell/route";
import { type ListName, useDirectory } from "./directory";
import { GrantDialog } from "./grant_dialog";
import { type Entry, isBuiltIn, type Kind, KINDS, nameOf, policyHref, principalHref } from "./iam";
import { Listing, ListSearch } from "./listing";
import { NewManagedPolicy, NewPrincipal } from "./new_entry";
import { GroupsCell, LastUseCell, PoliciesCell } from "./user_cells";

export const LISTS: readonly ListName[] = ["Users", "Groups", "Roles", "Policies"];

const PURPOSES: Record<ListName, string> = {
  Users: "A user is a person or a program with access keys of its own.",
  Groups: "A group gives its policies to all of its members.",
  Roles: "People, services and machines assume a role to get temporary credentials.",
  Policies: "A managed policy can be attached to many users, groups and roles.",
};

export const LIST_ACTIONS = LISTS.map((list) => `iam:List${list}`);
export const GRANT_ACTIONS = KINDS.map((kind) => `iam:Put${kind}Policy`);

function columnsOf(kind: Kind | undefined): Column<Entry>[] {
  const name: Column<Entry> = {
    title: "Name",
    class: kind === undefined ? "wide" : "wide partly",
    cell: (entry) => (
      <>
        <a href={kind === undefined ? policyHref(entry.Arn) : principalHref({ kind, name: nameOf(entry) })}>{nameOf(entry)}</a>
        {entry.Description && (
          <small class="muted below">
            <bdi>{entry.Description}</bdi>
          </small>
        )}
      </>
    ),
  };
  if (kind === "User") {
    const userOf = (entry: Entry) => ({ kind, name: nameOf(entry) });
    return [
      name,
      { title: "Groups", class: "optional", cell: (entry) => <GroupsCell user={userOf(entry)} /> },
      { title: "Own policies", class: "optional", cell: (entry) => <PoliciesCell user={userOf(entry)} /> },
      { title: "Last use of a key", cell: (entry) => <LastUseCell user={userOf(entry)} /> },
    ];
  }
  return kind === undefined
    ? [
        name,
        { title: "Type", cell: (policy) => (isBuiltIn(policy.Arn) ? <Badge>Built in</Badge> : <Badge tone="info">Managed</Badge>) },
        {
          title: "Attached",
          class: "number optional",
          cell: (policy) => (isBuiltIn(policy.Arn) ? "–" : count(policy.AttachmentCount ?? 0)),
        },
        { title: "Changed", class: "optional", cell: (policy) => <Time seconds={isBuiltIn(policy.Arn) ? undefined : policy.UpdateDate} /> },
      ]
    : [
        name,
        { title: "ARN", class: "optional", cell: (entry) => <code class="muted">{entry.Arn}</code> },
        { title: "Created", cell: (entry) => <Time seconds={entry.CreateDate} /> },
      ];
}

const kindOf = (list: ListName): Kind | undefined => KINDS.find((kind) => `${kind}s` === list);

function Directory({ list }: { list: ListName }) {
  const kind = kindOf(list);
  const listed = useDirectory(list);
  const mayCreate = useMay(`iam:Create${kind ?? "Policy"}`) === true;
  const [form, setForm] = useParam("form");
  const noun = list.toLowerCase();
  const close = () => setForm("");
  const empty = (
    <Empty icon={Users} title={`No ${noun} yet`}>
      {PURPOSES[list]}
    </Empty>
  );
  return (
    <>
      <div class="row">
        {listed.may !== false && <ListSearch label={`Search ${noun}`} />}
        <span class="push" />
        {mayCreate && (
          <Button icon={Plus} onClick={() => setForm("new")}>
            New {(kind ?? "Policy").toLowerCase()}
          </Button>
        )}
      </div>
      <Loaded {...listed}>
        {(entries) => (
          <Listing rows={entries} textOf={(entry) => `${entry.Path}${nameOf(entry)} ${entry.Description ?? ""}`} empty={empty}>
            {(shown) => <Table label={list} columns={columnsOf(kind)} rows={shown} keyOf={(entry) => entry.Arn} />}
          </Listing>
        )}
      </Loaded>
      {form === "new" && mayCreate && (kind ? <NewPrincipal kind={kind} onClose={close} /> : <NewManagedPolicy onClose={close} />)}
    </>
  );
}

/** Without `chosen`, the page shows the first list that the person may read. */
export function DirectoryPage({ chosen }: { chosen: ListName | undefined }) {
  const mayList = useMayEach(LIST_ACTIONS);
  const mayGrant = useMayEach(GRANT_ACTIONS);
  const [form, setForm] = useParam("form");
  const [secret] = useParam("grant");
  const lists = LISTS.filter((list, i) => mayList?.[i] === true || list === chosen);
  const kinds = KINDS.filter((_, i) => mayGrant?.[i] === true);
  const current = chosen ?? lists[0] ?? (mayList && "Users");
  const kind = kinds.find((one) => `${one}s` === current) ?? kinds[0];
  const wantsGrant = form === "grant" || secret !== "";
  const closeGrant = () => setParams({ form: undefined, grant: undefined });
  const tabs = lists.map((list) => ({ title: list, href: href(["access", list.toLowerCase()]), isCurrent: list === current }));
  const button = (
    <Button kind="primary" icon={ShieldPlus} onClick={() => setForm("grant")}>
      Grant access
    </Button>
  );
  return (
    <>
      <PageHeader title="Access" actions={kind && button}>
        Users, groups, roles and their policies.
      </PageHeader>
      {wantsGrant && mayGrant && !kind && (
        <Notice tone="plain">To grant access, you need one of the permissions {GRANT_ACTIONS.join(", ")}.</Notice>
      )}
      {tabs.length > 0 && <Tabs label="Kinds of entries" tabs={tabs} />}
      {current && <Directory key={current} list={current} />}
      {wantsGrant && kind && <GrantDialog key={secret} kind={kind} kinds={kinds} secret={secret} onClose={closeGrant} />}
    </>
  );
}
