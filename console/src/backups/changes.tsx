// Shows what has changed since a point in time, which is the plan of `redoubt backup undo`.
import { useState } from "preact/hooks";
import { useQuery } from "../api/hooks";
import { Button, Card, CodeBlock, type Column, count, ErrorBox, Notice, plural, shell, Status, Table, TextField, type Tone } from "../design";
import { type Call, useCall } from "../session/context";
import { useMay } from "../session/rights";
import { useParam } from "../shell/route";

const ACTION = "redoubt:ListChangesSince";

interface Change {
  kind: string;
  account?: string;
  name: string;
  outcome: string;
  details: string[];
}

interface Changes {
  done: boolean;
  moment_ms: number;
  warnings: string[];
  /** The number of all changes. `changes` has only the first ones. */
  count: number;
  changes: Change[];
}

const OUTCOMES: Record<string, [Tone, string]> = {
  recreated: ["warn", "Brings it back"],
  changed: ["warn", "Changes it back"],
  removed: ["warn", "Removes it"],
  kept: ["plain", "Keeps it as it is"],
  new: ["plain", "Leaves it: it is new"],
  refused: ["bad", "Cannot restore it"],
};

function Outcome({ outcome }: { outcome: string }) {
  const [tone, text] = OUTCOMES[outcome] ?? ["plain", outcome];
  return <Status tone={tone}>{text}</Status>;
}

const COLUMNS: readonly Column<Change>[] = [
  { title: "What", cell: ({ kind, name }) => <code>{`${kind}/${name}`}</code> },
  { title: "Account", class: "optional", cell: ({ account }) => account ?? "All" },
  { title: "An undo", cell: ({ outcome }) => <Outcome outcome={outcome} /> },
  { title: "Details", class: "wide", cell: ({ details }) => details.map((detail) => <div class="change-detail" key={detail}>{detail}</div>) },
];

/** The server waits a few seconds for the comparison, and then has to be asked again. */
async function readChanges(call: Call, ms: number, signal: AbortSignal): Promise<Changes> {
  for (;;) {
    const answer = await call<Changes>("redoubt.ListChangesSince", { at_ms: ms }, { signal });
    if (answer.done) {
      return answer;
    }
  }
}

function Result({ result, since }: { result: Changes; since: string }) {
  const rows = result.changes.map((change, index) => ({ ...change, index }));
  return (
    <>
      {result.warnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning.charAt(0).toUpperCase() + warning.slice(1)}
        </Notice>
      ))}
      <p role="status">
        {result.count === 0 ? "Nothing differs" : plural(result.count, "difference")} from the state at {new Date(result.moment_ms).toISOString()}.
        {result.count > rows.length && ` The table has the first ${count(rows.length)}. The command below lists all of them.`}
      </p>
      {result.count > 0 && (
        <>
          <Table label="Changes" columns={COLUMNS} rows={rows} keyOf={(row) => String(row.index)} />
          <p>To take changes back, run this on a node. Replace “everything” by names from the table to restore only those. The command asks first.</p>
          <CodeBlock text={shell`redoubt backup undo everything --at ${since}`} label="Copy the command" />
        </>
      )}
    </>
  );
}

export function ChangesCard() {
  const call = useCall();
  const may = useMay(ACTION);
  const [since, setSince] = useParam("since");
  const ms = Date.parse(`${since}Z`);
  const isValid = !Number.isNaN(ms);
  const [typed, setTyped] = useState(isValid ? since : "");
  const [round, setRound] = useState(0);
  const { value, error } = useQuery((signal) => readChanges(call, ms, signal), [ms, round], { enabled: may === true && isValid });
  const submit = (event: Event) => {
    event.preventDefault();
    setSince(typed);
    setRound(round + 1);
  };
  if (may !== true) {
    return null;
  }
  return (
    <Card title="What has changed" about="Compares identities, machines, settings, KMS keys and secrets with the backups. This changes nothing.">
      <form class="row changes-form" onSubmit={submit}>
        <TextField label="Since (UTC)" type="datetime-local" step="any" required value={typed} onValue={setTyped} />
        <Button type="submit" busy={isValid && value === null && error === null}>
          Compare
        </Button>
      </form>
      <ErrorBox error={error} />
      {value !== null && <Result result={value} since={new Date(ms).toISOString()} />}
    </Card>
  );
}
