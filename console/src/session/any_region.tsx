// Administrative reads that must work while a region is lost. They are signed for a region that answers.
import { useEffect, useRef } from "preact/hooks";
import { isTemporary, Refusal, withTimeout } from "../api/aws";
import { type Query, useQuery } from "../api/hooks";
import { sleep } from "../api/sleep";
import { Notice } from "../design";
import { hrefWith, setParams, useRoute } from "../shell/route";
import { useCall, useSession } from "./context";
import { useRights } from "./rights";

/** A region that lacks one peer needs two seconds to describe a group. After this time the next region is asked too. */
const NEXT_REGION_MS = 3000;
/** A status needs up to 8 s if regions are cut off. A request that hangs for longer must not leave an old answer on the page. */
const TIMEOUT_MS = 10_000;

export interface Answer<T> {
  /** The region that has answered. Further requests are signed for it. */
  region: string;
  value: T;
}

type Read<T> = (region: string, signal: AbortSignal) => Promise<T>;

/**
 * Tries the regions in their order, and returns the first answer. The list can grow meanwhile, as it does just after a reload. Only the
 * first region's error counts, because another region may not know the person or the group at all.
 */
function firstAnswer<T>(regions: () => readonly string[], read: Read<T>, outer: AbortSignal): Promise<Answer<T>> {
  const finished = new AbortController();
  const signal = AbortSignal.any([outer, finished.signal]);
  const tried: string[] = [];
  let pending = 0;
  let firstError: Error;
  let timer = 0;
  return new Promise<Answer<T>>((resolve, reject) => {
    const startNext = () => {
      const region = regions().find((one) => !tried.includes(one));
      window.clearTimeout(timer);
      if (signal.aborted || (region === undefined && pending === 0)) {
        reject(firstError);
        return;
      }
      timer = window.setTimeout(startNext, NEXT_REGION_MS);
      if (region !== undefined) {
        tried.push(region);
        pending++;
        read(region, signal).then(
          (value) => resolve({ region, value }),
          (error: unknown) => onError(region, error as Error),
        );
      }
    };
    const onError = (region: string, error: Error) => {
      pending--;
      if (region === tried[0]) {
        firstError = error;
        if (!isTemporary(error)) {
          reject(error);
          return;
        }
      }
      startNext();
    };
    startNext();
  }).finally(() => finished.abort());
}

/** Returns a function that sends an administrative read, or fails with a denial of its own if the person may not send it. */
export function useAllowedRead(): <T>(operation: string, input: object, region: string, signal: AbortSignal) => Promise<T> {
  const call = useCall();
  const may = useRights();
  return async (operation, input, region, signal) => {
    if (!(await may(`redoubt:${operation}`, undefined, region))) {
      throw new Refusal("AccessDenied", `You need the permission redoubt:${operation} in ${region}.`, 403);
    }
    return call(`redoubt.${operation}`, input, { region, signal: withTimeout(signal, TIMEOUT_MS) });
  };
}

interface PollOptions {
  every: number;
  /** The region to try first. The default is the selected one. */
  region?: string;
}

/** Repeats an administrative read. It turns to other regions if one does not answer, and then stays with the one that does. */
export function useAnyRegion<T>(operation: string, input: object, { every, region }: PollOptions): Query<Answer<T>> {
  const session = useSession();
  const read = useAllowedRead();
  const last = useRef<string | null>(null);
  const known = useRef(session.regions);
  known.current = session.regions;
  const poll = async (signal: AbortSignal) => {
    const first = region ?? session.region;
    const regions = () => [last.current ?? first, first, ...known.current];
    const answer = await firstAnswer(regions, (one, own) => read<T>(operation, input, one, own), signal);
    last.current = answer.region;
    return answer;
  };
  return useQuery(poll, [operation, JSON.stringify(input)], { every });
}

export function OtherRegionNotice({ via }: { via: string }) {
  const { region } = useSession();
  return via === region ? null : (
    <Notice tone="warn">
      {region} did not answer, so this page sends its requests to {via}.
    </Notice>
  );
}

interface Outcome {
  error: unknown;
  isWaiting: boolean;
}

/** Returns a region that answers while the selected one does not. A refusal names it. If no answer arrives, the regions are asked in turn. */
function useReachableRegion({ error, isWaiting }: Outcome): string | undefined {
  const { region, regions } = useSession();
  const call = useCall();
  const input = { Checks: [{ Action: "secretsmanager:ListSecrets", Resource: "*" }] };
  const ask: Read<unknown> = (one, signal) => call("secretsmanager.CheckAccess", input, { region: one, signal: withTimeout(signal, TIMEOUT_MS) });
  const search = async (signal: AbortSignal) => {
    await sleep(error === null ? NEXT_REGION_MS : 0);
    return firstAnswer(() => [region, ...regions], ask, signal);
  };
  const enabled = error === null ? isWaiting : !(error instanceof Refusal);
  const found = useQuery(search, [region, regions.length, error, enabled], { enabled }).value?.region;
  return error instanceof Refusal ? error.reachableRegion : found === region ? undefined : found;
}

/** Leaves a region that is lost, judging by the outcome of a request. If the person has chosen that region, it only offers a link. */
export function LostRegionNotice(outcome: Outcome) {
  const { region } = useSession();
  const { params } = useRoute();
  const reachable = useReachableRegion(outcome);
  const isChosen = params.has("region");
  const lost = params.get("lost");

  useEffect(() => {
    if (reachable !== undefined && !isChosen) {
      setParams({ region: reachable, lost: region });
    }
  }, [reachable, isChosen]);

  if (reachable !== undefined && isChosen) {
    return (
      <Notice tone="warn">
        {region} does not answer. <a href={hrefWith({ region: reachable, lost: region })}>Continue in {reachable}</a>
      </Notice>
    );
  }
  return lost === null || lost === region || !/^[a-z]+(-[a-z]+)+-\d+$/.test(lost) ? null : (
    <Notice tone="warn">
      {lost} did not answer, so this page shows {region}. Secrets that only {lost} has are missing.
    </Notice>
  );
}
