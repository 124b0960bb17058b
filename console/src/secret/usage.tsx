import { useState } from "preact/hooks";
import { useQuery } from "../api/hooks";
import { Button, Card, CodeBlock } from "../design";
import { useCall, useSession } from "../session/context";
import { useMay } from "../session/rights";
import { commandsFor } from "./commands";
import type { Description } from "./description";

const KINDS = [
  {
    name: "run",
    title: "redoubt run",
    about: (
      <>
        Starts a program with the value in a variable. <code>--env-from</code> sets a variable for each key.
      </>
    ),
  },
  {
    name: "get",
    title: "redoubt secret",
    about: (
      <>
        Prints the value. For one key, add <code>#KEY</code> to the secret's name.
      </>
    ),
  },
  { name: "aws", title: "AWS CLI", about: "Any AWS SDK works too, with this endpoint." },
] as const;

/** Returns the URLs of the other nodes, with those of the selected region first. It returns none if this page came through a balancer. */
function useOtherNodes(): string[] {
  const { region } = useSession();
  const call = useCall();
  const enabled = useMay("redoubt:ListEndpoints");
  const listed = useQuery((signal) => call<{ endpoints: string }>("redoubt.ListEndpoints", {}, { signal }), [region], { enabled });
  const entries = listed.value?.endpoints.split(",") ?? [];
  const ordered = [...entries.filter((entry) => entry.startsWith(`${region}=`)), ...entries];
  const urls = new Set(ordered.map((entry) => entry.slice(entry.indexOf("=") + 1).replace(/\/+$/, "")));
  return urls.delete(location.origin) ? [...urls] : [];
}

export function UsageCard({ secret }: { secret: Description }) {
  const { region, account } = useSession();
  const others = useOtherNodes();
  const [chosen, setChosen] = useState<(typeof KINDS)[number]>(KINDS[0]);
  const choices = KINDS.map((kind) => (
    <Button key={kind.name} kind="quiet" small aria-pressed={kind === chosen} onClick={() => setChosen(kind)}>
      {kind.title}
    </Button>
  ));
  return (
    <Card title="Use this secret" actions={choices}>
      <div class="stack tight">
        <CodeBlock text={commandsFor(secret, { endpoint: location.origin, others, region, account })[chosen.name]} label="Copy the command" />
        <small class="muted usage-note">{chosen.about}</small>
        {chosen.name === "aws" && others.length > 0 && (
          <small class="muted">This URL leads to one node. In production, use the name of a load balancer before all nodes.</small>
        )}
      </div>
    </Card>
  );
}
