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

/** Returns the public URL, or else this page's origin. If that is a node's, the other nodes' URLs follow, with those of the selected region first. */
function useEndpoints(): string[] {
  const { region } = useSession();
  const call = useCall();
  const enabled = useMay("redoubt:ListEndpoints");
  const listed = useQuery((signal) => call<{ endpoints: string; public_urls?: string }>("redoubt.ListEndpoints", {}, { signal }), [region], { enabled });
  const urlOf = (entry: string) => entry.slice(entry.indexOf("=") + 1).replace(/\/+$/, "");
  const [first] = listed.value?.public_urls?.split(",") ?? [];
  const entries = listed.value?.endpoints.split(",") ?? [];
  const urls = new Set([...entries.filter((entry) => entry.startsWith(`${region}=`)), ...entries].map(urlOf));
  return first ? [urlOf(first)] : [location.origin, ...(urls.delete(location.origin) ? urls : [])];
}

export function UsageCard({ secret }: { secret: Description }) {
  const { region, account } = useSession();
  const [endpoint = location.origin, ...others] = useEndpoints();
  const [chosen, setChosen] = useState<(typeof KINDS)[number]>(KINDS[0]);
  const choices = KINDS.map((kind) => (
    <Button key={kind.name} kind="quiet" small aria-pressed={kind === chosen} onClick={() => setChosen(kind)}>
      {kind.title}
    </Button>
  ));
  return (
    <Card title="Use this secret" actions={choices}>
      <div class="stack tight">
        <CodeBlock text={commandsFor(secret, { endpoint, others, region, account })[chosen.name]} label="Copy the command" />
        <small class="muted usage-note">{chosen.about}</small>
        {chosen.name === "aws" && others.length > 0 && (
          <small class="muted">This URL leads to one node. In production, use the name of a load balancer before all nodes.</small>
        )}
      </div>
    </Card>
  );
}
