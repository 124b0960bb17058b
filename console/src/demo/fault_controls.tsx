// Causes single faults: it cuts, delays or degrades links, and kills or pauses nodes.
import { useState } from "preact/hooks";
import { useAction } from "../api/hooks";
import { Badge, Button, Choice, ErrorBox, SelectField, shell, Status, useConfirm } from "../design";
import { useCall } from "../session/context";
import { useParam } from "../shell/route";
import { type DevNode, type Faults, inject, revivalOf, stoppedNodes } from "./faults";

const NODE_STATES = new Map([
  ["running", "Running"],
  ["killed", "Killed"],
  ["paused", "Paused"],
  ["ended", "Ended"],
]);

function LinkFaults({ faults, cause }: { faults: Faults; cause: (how: string) => void }) {
  const [from, setFrom] = useState(faults.regions[0] ?? "");
  const [chosen, setTo] = useState("");
  const [isOneWay, setOneWay] = useState(false);
  const others = faults.regions.filter((region) => region !== from);
  const to = others.includes(chosen) ? chosen : (others[0] ?? "");
  const button = (title: string, verb: string, amount = "") => (
    <Button small onClick={() => cause(`${verb} ${from} ${to}${amount}${isOneWay ? " --one-way" : ""}`)}>
      {title}
    </Button>
  );
  return (
    <section class="stack tight" aria-label="Faults of links">
      <div class="field-pair">
        <SelectField label="Link from" value={from} onValue={setFrom} options={faults.regions} />
        <SelectField label="Link to" value={to} onValue={setTo} options={others} />
      </div>
      <Choice checked={isOneWay} onCheck={setOneWay}>
        Only in this direction
      </Choice>
      <div class="row">
        {button("Cut", "partition")}
        {button("Delay 500 ms", "delay", " 500ms")}
        {button("Drop 30%", "drop", " 30%")}
        <Button small onClick={() => cause("heal")}>
          Heal all links
        </Button>
      </div>
      <ul>
        {faults.links.map((link) => (
          <li key={link}>
            <Status tone="bad">{link}</Status>
          </li>
        ))}
      </ul>
    </section>
  );
}

interface FaultControlsProps {
  faults: Faults;
  /** The region that serves the page, and the region that has listed the faults. */
  base: string;
  via: string;
  onChange: () => void;
}

export function FaultControls({ faults, base, via, onChange }: FaultControlsProps) {
  const call = useCall();
  const [isOpen, setOpen] = useParam("faults");
  const { error, run } = useAction(onChange);
  const { confirm, dialog } = useConfirm(onChange);
  const count = faults.links.length + stoppedNodes(faults).length;
  const cause = (how: string) => void run(() => inject(call, via, how));

  // Behind a forwarded port, or the one port of --test, any node of the base region may be the page's server.
  const server = faults.nodes.find((node) => node.port === location.port);
  const stop = (verb: "Kill" | "Pause", node: DevNode) => {
    const witness = faults.nodes.find((other) => other.region !== node.region && other.state === "running")?.region;
    const act = () => inject(call, node.region === via ? (witness ?? via) : via, `${verb.toLowerCase()} ${node.name}`);
    if (server === undefined ? node.region !== base : node !== server) {
      void run(act);
      return;
    }
    const command = <code>{shell`redoubt fault ${verb === "Kill" ? "start" : "resume"} ${node.name}`}</code>;
    const effect = (
      <p>
        This page was loaded from {node.name}, and may not work without it. To bring the node back, run {command}.
      </p>
    );
    confirm({ title: `${verb} ${node.name}`, effect, label: verb, danger: true, act });
  };
  const nodeRow = (node: DevNode) => {
    const isRunning = node.state === "running";
    const verb = isRunning ? "Kill" : node.state === "paused" ? "Resume" : "Start";
    return (
      <li key={node.name} class="row">
        <span class="node-name">{node.name}</span>
        <Status tone={isRunning ? "good" : "bad"}>{NODE_STATES.get(node.state) ?? node.state}</Status>
        <span class="row push">
          {isRunning && (
            <Button small label={`Pause ${node.name}`} onClick={() => stop("Pause", node)}>
              Pause
            </Button>
          )}
          <Button
            key="toggle"
            small
            label={`${verb} ${node.name}`}
            onClick={() => (isRunning ? stop("Kill", node) : cause(revivalOf(node)))}
          >
            {verb}
          </Button>
        </span>
      </li>
    );
  };
  return (
    <details class="faults" open={isOpen !== ""} onToggle={(event) => setOpen(event.currentTarget.open ? "open" : "")}>
      <summary>Cause other faults {count > 0 && <Badge tone="bad">{count} in force</Badge>}</summary>
      <div class="stack">
        <ErrorBox error={error} />
        <div class="columns">
          {faults.regions.length > 1 && <LinkFaults faults={faults} cause={cause} />}
          <ul class="stack tight" aria-label="Nodes to kill or pause">
            {faults.nodes.map(nodeRow)}
          </ul>
        </div>
      </div>
      {dialog}
    </details>
  );
}
