// Starts a backup and follows it. The region's status does not report the failure of a backup that somebody has started.
import { Archive } from "lucide-preact";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useAction } from "../api/hooks";
import { sleep } from "../api/sleep";
import { Button, ErrorBox, messageOf, plural, toast } from "../design";
import { type Call, useCall } from "../session/context";
import { useMay, useRights } from "../session/rights";
import type { BackupStatus } from "./status";

const POLL_MS = 500;

interface Started {
  backup: string;
  node: string;
}

interface Job {
  done: boolean;
  error?: string;
  secrets: number;
}

/** Returns null if the person has left the page before the end. */
async function resultOf(call: Call, { backup, node }: Started, hasLeft: () => boolean): Promise<Job | null> {
  while (!hasLeft()) {
    const job = await call<Job>("redoubt.ReadBackup", { backup, id: node }).catch((error: unknown) => {
      throw new Error(`The backup has started, but its result is unknown. ${messageOf(error)}`);
    });
    if (job.done) {
      return job;
    }
    await sleep(POLL_MS);
  }
  return null;
}

/** The page renders `button` in its header, and `failure` below. */
export function useBackUpNow(status: BackupStatus | null, reload: () => void): { button: ComponentChildren; failure: ComponentChildren } {
  const call = useCall();
  const may = useRights();
  const mayCreate = useMay("redoubt:CreateBackup");
  const action = useAction(reload);
  const hasLeft = useRef(false);
  useLayoutEffect(() => () => void (hasLeft.current = true), []);

  const backUp = async () => {
    const started = await call<Started>("redoubt.CreateBackup");
    if (!(await may("redoubt:ReadBackup"))) {
      toast("The backup has started. “Last backup” changes when it has succeeded.", "info");
      return;
    }
    const job = await resultOf(call, started, () => hasLeft.current);
    if (job?.error !== undefined) {
      throw new Error(`The backup has failed: ${job.error}`);
    }
    if (job !== null) {
      toast(`Backed up ${plural(job.secrets, "secret")}.`);
    }
  };
  const button = mayCreate === true && status?.target !== undefined && (
    <Button kind="primary" icon={Archive} busy={action.busy || status.running !== undefined} onClick={() => void action.run(backUp)}>
      Back up now
    </Button>
  );
  return { button, failure: <ErrorBox error={action.error} /> };
}
