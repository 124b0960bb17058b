// A card for each region, with its nodes.
import { Crown } from "lucide-preact";
import { Badge, Card, Details, duration, listOf, size, Status } from "../design";
import { WITNESS_HINT } from "../failover/model";
import { shorten } from "./findings";
import type { NodeView, RegionView } from "./model";
import type { Region } from "./status";

function NodeRow({ view: { node, name, role, state } }: { view: NodeView }) {
  const facts = [role, node.version, node.disk_free === undefined ? undefined : `${size(node.disk_free)} free`];
  return (
    <li>
      <bdi class="clip mono" title={`${name}, node ${node.id}`}>
        {name}
      </bdi>
      <Status tone={state.tone} title={node.checks?.not_ready}>
        {state.word}
      </Status>
      <small class="muted">{facts.filter((fact) => fact !== undefined).join(" · ")}</small>
    </li>
  );
}

function Backup({ backup }: { backup: NonNullable<Region["backup"]> }) {
  if (backup.failing || backup.damaged === true) {
    return <Status tone="bad">{backup.failing ? "Failing" : "Damaged"}</Status>;
  }
  return (
    <>{backup.log_lag_ms === undefined ? "Pending" : backup.log_lag_ms === 0 ? "Up to date" : `${duration(backup.log_lag_ms)} behind`}</>
  );
}

function explain({ report, state }: RegionView): string | undefined {
  if (report === undefined) {
    return state.word === "AWS" ? "This peer is AWS Secrets Manager." : "This region was not asked for a report.";
  }
  if (!report.answers) {
    return `No report: ${shorten(report.why ?? "the reason is unknown")}.`;
  }
  if (report.witness === true) {
    return WITNESS_HINT;
  }
  return report.reached_by === undefined ? undefined : `This report came through ${report.reached_by}.`;
}

export function RegionCard({ region, isCurrent }: { region: RegionView; isCurrent: boolean }) {
  const { name, state, nodes, primaryOf, report } = region;
  const note = isCurrent ? explain(region) : undefined;
  const backup = isCurrent ? report?.backup : undefined;
  return (
    <Card title={name} actions={<Badge tone={state.tone}>{state.word}</Badge>}>
      {nodes.length > 0 && (
        <ul class="nodes">
          {nodes.map((view) => (
            <NodeRow key={view.node.id} view={view} />
          ))}
        </ul>
      )}
      {note !== undefined && <p class="muted small">{note}</p>}
      {(primaryOf.length > 0 || backup !== undefined) && (
        <Details
          items={[
            primaryOf.length > 0 && [
              "Primary of",
              <Status tone="info" icon={Crown}>
                <bdi>{listOf(primaryOf)}</bdi>
              </Status>,
            ],
            backup !== undefined && ["Backups", <Backup backup={backup} />],
          ]}
        />
      )}
    </Card>
  );
}
