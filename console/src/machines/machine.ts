// Enrolled and invited machines, and their health.
import type { Tone } from "../design";
import type { Call } from "../session/context";

export interface Machine {
  account: string;
  name: string;
  arn: string;
  role: string;
  state: string;
  endpoint_state?: string;
  address?: string;
  enrolled_ms?: number;
  renewed_ms?: number;
  expires_ms: number;
}

export interface Health {
  tone: Tone;
  title: string;
  advice?: string;
}

/** A machine without the agent renews once an hour, so it may be this late without a fault. */
const GRACE_MAX_MS = 2 * 3_600_000;

const STATES = new Map<string, Health>([
  ["enrolled", { tone: "good", title: "Healthy" }],
  ["invited", { tone: "info", title: "Invited" }],
  ["invitation expired", { tone: "warn", title: "Invitation expired", advice: "Invite the machine again." }],
  ["not renewed", { tone: "bad", title: "Certificate expired", advice: "Revoke the machine, and invite it again." }],
  ["role deleted", { tone: "bad", title: "Role deleted", advice: "Revoke the machine, and invite it for another role." }],
]);

/** A certificate is due for renewal after a third of its lifetime. */
function isOverdue({ renewed_ms: renewed = 0, expires_ms: expires }: Machine, now: number): boolean {
  const lifetime = expires - renewed;
  return now > renewed + lifetime / 3 + Math.min(lifetime / 6, GRACE_MAX_MS);
}

export function healthOf(machine: Machine, now: number): Health {
  if (machine.state === "enrolled" && isOverdue(machine, now)) {
    return { tone: "warn", title: "Renewal overdue", advice: "Run redoubt machine renew on the machine before its certificate expires." };
  }
  if (machine.state === "enrolled" && machine.endpoint_state === "outdated") {
    return { tone: "warn", title: "Outdated", advice: "It lacks a new URL or authority. Run redoubt machine renew on the machine." };
  }
  return STATES.get(machine.state) ?? { tone: "plain", title: machine.state };
}

export const needsAttention = ({ tone }: Health): boolean => tone !== "good" && tone !== "info";

export async function listMachines(call: Call, signal: AbortSignal): Promise<Machine[]> {
  const found: Machine[] = [];
  let after: string | undefined;
  do {
    const page = await call<{ machines?: Machine[]; next?: string }>("redoubt.ListMachines", { after }, { signal });
    found.push(...(page.machines ?? []));
    after = page.next;
  } while (after);
  return found;
}
