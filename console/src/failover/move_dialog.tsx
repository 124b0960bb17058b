// The dialog of a switchover or a failover: the choice of the new primary, its dry run, the progress and the result.
import { LoaderCircle } from "lucide-preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { useAction, useQuery } from "../api/hooks";
import { Button, Choice, Dialog, ErrorBox, Loading, Notice, Status, TextField } from "../design";
import { useAnyRegion } from "../session/any_region";
import { useCall } from "../session/context";
import { useMay } from "../session/rights";
import { MemberTiles, StateLabel } from "./members";
import { candidatesOf, type Group, type GroupDetails, hasPrimary, type Member, memberState } from "./model";
import { type Move, type MoveAnswer, type MoveOperation, planMove, runMove } from "./move";

const PROGRESS_MS = 300;
const CONFLICTS_NOTE = "If the former primary returns, it keeps such changes as conflicts.";

function Plan({ plan, move }: { plan: MoveAnswer; move: Move }) {
  if (!plan.can_move) {
    return (
      <Notice tone="bad" role="alert" title={`The group cannot move to ${move.target}`}>
        {plan.obstacle}
      </Notice>
    );
  }
  if (plan.method === "none") {
    return (
      <Notice role="status" title={`${plan.primary} is the primary already`}>
        {plan.note}
      </Notice>
    );
  }
  if (plan.method === "switchover") {
    return (
      <Notice tone="good" role="status" title="The dry run found no obstacle">
        {move.operation === "FailoverGroup" && "The primary answers, so this will be a switchover. "}
        {plan.primary} finishes its rotations and hands over to {move.target}. Writes wait for a moment, and nothing is lost.
      </Notice>
    );
  }
  return plan.may_lose_changes ? (
    <Notice tone="bad" role="alert" title="This failover can lose data">
      <div class="stack tight">
        <p>
          {plan.missing} {CONFLICTS_NOTE}
        </p>
        <p>Make sure that the missing regions are down. A primary that is only cut off may go on taking writes.</p>
        {plan.note !== undefined && <p>{plan.note}</p>}
      </div>
    </Notice>
  ) : (
    <Notice tone="warn" role="status" title={`${move.target} will take over without a handover`}>
      {plan.note ?? "The dry run found no change that would be lost."}
    </Notice>
  );
}

function Result({ result }: { result: MoveAnswer }) {
  const title = `${result.primary} is now the primary, in epoch ${result.epoch}`;
  if (result.may_lose_changes) {
    return (
      <Notice tone="warn" role="status" title={title}>
        {result.missing} {CONFLICTS_NOTE} {result.note}
      </Notice>
    );
  }
  return (
    <Notice tone="good" role="status" title={title}>
      {result.method === "switchover" ? "Nothing was lost." : result.note}
    </Notice>
  );
}

function Waiting({ target }: { target: string }) {
  const [seconds, setSeconds] = useState(0);
  useEffect(() => {
    const timer = window.setInterval(() => setSeconds((last) => last + 1), 1000);
    return () => window.clearInterval(timer);
  }, []);
  return (
    <Notice icon={LoaderCircle} role="status" title={`Waiting for ${target} to catch up and take over`}>
      The move goes on if you close this dialog. <span aria-hidden="true">{seconds} s</span>
    </Notice>
  );
}

/** A person who may not describe the group sees no states. */
function LiveMembers({ move }: { move: Move }) {
  const { value, error } = useAnyRegion<GroupDetails>(
    "DescribeFailoverGroup",
    { group: move.group },
    { every: PROGRESS_MS, region: move.via },
  );
  return value !== null && error === null ? <MemberTiles group={value.value} /> : null;
}

interface TargetsProps {
  group: Group | GroupDetails;
  targets: readonly string[];
  target: string;
  onTarget: (region: string) => void;
}

function Targets({ group, targets, target, onTarget }: TargetsProps) {
  const states = "members" in group ? group.members : [];
  return (
    <fieldset>
      <legend>Move the primary from {group.primary} to</legend>
      {targets.map((region) => {
        const member = states.find((one) => one.region === region);
        return (
          <Choice key={region} radio="target" checked={region === target} onCheck={() => onTarget(region)}>
            <span class="row">
              {region}
              {member ? <StateLabel state={memberState(member)} /> : <Status>State unknown</Status>}
            </span>
          </Choice>
        );
      })}
    </fieldset>
  );
}

/** A primary that waits for lost members after a restart takes writes again after a failover to itself. */
function targetsOf(group: Group | GroupDetails, operation: MoveOperation): string[] {
  const answers = (member: Member) => member.region === group.primary && member.state !== "unreachable";
  const isWaiting = !("members" in group) || (!hasPrimary(group) && group.members.some(answers));
  return operation === "FailoverGroup" && isWaiting ? [...candidatesOf(group), group.primary] : candidatesOf(group);
}

interface MoveDialogProps {
  operation: MoveOperation;
  group: Group | GroupDetails;
  via: string;
  onClose: () => void;
}

export function MoveDialog({ operation, group, via, onClose }: MoveDialogProps) {
  const call = useCall();
  const [targets] = useState(() => targetsOf(group, operation));
  const [target, setTarget] = useState(targets[0] ?? "");
  const [typed, setTyped] = useState("");
  const [attempt, setAttempt] = useState(0);
  const [result, setResult] = useState<MoveAnswer | null>(null);
  const [closing] = useState(() => new AbortController());
  const { busy, error, onSubmit } = useAction();
  const move = { operation, group: group.name, target, via };
  const may = useMay(`redoubt:${operation}`, target, via);
  const { value: plan, error: planError } = useQuery((signal) => planMove(call, move, signal), [target, attempt], { enabled: may });
  useLayoutEffect(() => () => closing.abort(), []);

  // A loss is accepted only if the dry run on the screen has stated it. Otherwise the server refuses, and the dry run is repeated.
  const confirm = async () => {
    try {
      setResult(await runMove(call, move, plan?.may_lose_changes === true, closing.signal));
    } catch (failure) {
      setTyped("");
      setAttempt(attempt + 1);
      throw failure;
    }
  };
  const finish = (event: Event) => {
    event.preventDefault();
    onClose();
  };
  const isFailover = operation === "FailoverGroup";
  const verb = isFailover ? "Fail over" : "Switch over";
  const isPossible = plan !== null && plan.can_move && plan.method !== "none";
  const isPlanning = !busy && result === null;
  const isLocked = !isPossible || (isFailover && typed.trim() !== group.name);
  return (
    <Dialog title={`${verb} ${group.name}`} onClose={onClose}>
      <form onSubmit={result === null ? onSubmit(confirm) : finish}>
        {isPlanning ? (
          <div class="stack">
            <Targets group={group} targets={targets} target={target} onTarget={setTarget} />
            <ErrorBox error={error} />
            <ErrorBox error={planError} />
            {may === false && (
              <Notice tone="plain">
                You need the permission <code>redoubt:{operation}</code> for {target}.
              </Notice>
            )}
            {plan !== null && <Plan plan={plan} move={move} />}
            {may !== false && (plan ?? planError) === null && <Loading what="Running the dry run" />}
            {isFailover && isPossible && <TextField label={`Type ${group.name} to confirm`} value={typed} onValue={setTyped} />}
          </div>
        ) : (
          <div class="stack">
            {result === null ? <Waiting target={target} /> : <Result result={result} />}
            <LiveMembers move={move} />
          </div>
        )}
        <div class="form-buttons">
          {isPlanning && !isPossible && (plan ?? planError) !== null && (
            <Button kind="quiet" onClick={() => setAttempt(attempt + 1)}>
              Check again
            </Button>
          )}
          {result === null && <Button onClick={onClose}>{busy ? "Close" : "Cancel"}</Button>}
          <Button
            key="submit"
            type="submit"
            kind={isFailover && result === null ? "danger" : "primary"}
            busy={busy}
            disabled={isPlanning && isLocked}
          >
            {result === null ? `${verb} to ${target}` : "Done"}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
