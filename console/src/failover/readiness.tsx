// Runs TestFailoverGroup, in which each member checks whether it could take over.
import { Stethoscope } from "lucide-preact";
import { useState } from "preact/hooks";
import { useAction } from "../api/hooks";
import { Badge, Button, Card, ErrorBox, Loading, NeedsPermission, plural, Status, Time } from "../design";
import { useCall } from "../session/context";
import { useMay } from "../session/rights";
import { RoleBadge } from "./members";
import type { Group, State } from "./model";

interface MemberResult {
  region: string;
  state: string;
  checks: { check: string; outcome: string; detail: string }[];
}

interface TestResult {
  members: MemberResult[];
}

const ACTION = "redoubt:TestFailoverGroup";
const UNKNOWN: State = ["plain", "Unknown"];
const OUTCOMES = new Map<string, State>([
  ["ready", ["good", "Ready"]],
  ["not-ready", ["bad", "Not ready"]],
  ["ok", ["good", "Passed"]],
  ["failed", ["bad", "Failed"]],
]);

/** A member is unfolded unless it is ready. */
function MemberChecks({ member, group }: { member: MemberResult; group: Group }) {
  const [tone, word] = OUTCOMES.get(member.state) ?? UNKNOWN;
  const passed = member.checks.filter((check) => check.outcome === "ok").length;
  return (
    <details class="readiness" open={member.state !== "ready"}>
      <summary>
        <strong>{member.region}</strong> <Badge tone={tone}>{word}</Badge> <RoleBadge group={group} region={member.region} />{" "}
        <small class="optional">
          {passed} of {plural(member.checks.length, "check")} passed
        </small>
      </summary>
      <ul>
        {member.checks.map(({ check, outcome, detail }, i) => {
          const [checkTone, result] = OUTCOMES.get(outcome) ?? UNKNOWN;
          return (
            <li key={i}>
              <Status tone={checkTone}>
                <span class="check-name">{check}</span>
                <span class="visually-hidden">: {result}.</span>
              </Status>
              <span class={outcome === "ok" ? "muted" : ""}>{detail}</span>
            </li>
          );
        })}
      </ul>
    </details>
  );
}

/** The test runs only on request, because the members log in to databases and call rotation functions for it. */
export function ReadinessCard({ group, via }: { group: Group; via: string }) {
  const call = useCall();
  const may = useMay(ACTION, undefined, via);
  const { busy, error, run } = useAction();
  const [test, setTest] = useState<{ at: number; result: TestResult } | null>(null);
  const start = async () => {
    setTest(null);
    setTest({ result: await call<TestResult>("redoubt.TestFailoverGroup", { group: group.name }, { region: via }), at: Date.now() });
  };
  const members = test?.result.members ?? [];
  const about =
    test === null ? (
      "Each member checks its copy, KMS keys, rotation functions and databases. The test changes nothing."
    ) : (
      <>
        {members.filter((member) => member.state === "ready").length} of {members.length} members were ready <Time ms={test.at} />.
      </>
    );
  return (
    <Card
      title="Could each member take over?"
      about={<span role="status">{about}</span>}
      actions={
        may === true && (
          <Button small icon={Stethoscope} busy={busy} onClick={() => void run(start)}>
            Run test
          </Button>
        )
      }
    >
      {may === false && <NeedsPermission action={ACTION} />}
      <ErrorBox error={error} />
      {busy && <Loading what="Testing the members" />}
      {members.length > 0 && (
        <div>
          {members.map((member) => (
            <MemberChecks key={member.region} member={member} group={group} />
          ))}
        </div>
      )}
    </Card>
  );
}
