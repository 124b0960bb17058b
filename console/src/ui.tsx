// Components and hooks that all pages share: loading, empty and error states, dialogs, times and sizes.
import type { ComponentChildren } from "preact";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { Refusal } from "./aws";

const NEXT: Record<string, string> = {
  AccessDeniedException: "Ask an administrator of the account to allow this action.",
  ExpiredTokenException: "The session has expired. Sign out and sign in again.",
  UnrecognizedClientException: "Check the access key ID, and whether the key is active.",
  InvalidSignatureException: "Check the secret access key and the region.",
  ServiceUnavailable: "The server is temporarily unavailable. Try again in a moment.",
};

/** Returns the first line of an error's message. */
export const sentence = (error: unknown): string => (error instanceof Error ? error.message.replace(/\n[^]*/, "") : "Something went wrong.");

export function ErrorBox({ error, again }: { error: unknown; again?: () => void }) {
  if (error === null || error === undefined) {
    return null;
  }
  const next = error instanceof Refusal ? NEXT[error.code] : undefined;
  return (
    <div class="error" role="alert">
      <p>{sentence(error)}</p>
      {next !== undefined && <p class="quiet">{next}</p>}
      {again !== undefined && <button onClick={again}>Try again</button>}
    </div>
  );
}

export function Card({ title, children, action }: { title: string; children: ComponentChildren; action?: ComponentChildren }) {
  return (
    <section class="card" aria-label={title}>
      <div class="row"><h2>{title}</h2>{action !== undefined && <span class="right">{action}</span>}</div>
      {children}
    </section>
  );
}

export function Loading({ what }: { what: string }) {
  return <p class="loading" role="status">{what}…</p>;
}

export function Empty({ children }: { children: ComponentChildren }) {
  return <div class="empty">{children}</div>;
}

/** Indents JSON, and returns any other text unchanged. */
export const pretty = (text: string): string => {
  try {
    return JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    return text;
  }
};

export interface Asked<T> {
  readonly value: T | null;
  readonly error: unknown;
  readonly again: () => void;
}

/** Calls `ask` again when `keys` change, and every `every` milliseconds while the page is visible. An error keeps the last value. */
export function useAsked<T>(ask: (signal: AbortSignal) => Promise<T>, keys: readonly unknown[], every = 0): Asked<T> {
  const [value, setValue] = useState<T | null>(null);
  const [error, setError] = useState<unknown>(null);
  const [round, setRound] = useState(0);
  const latest = useRef(ask);
  latest.current = ask;

  useEffect(() => {
    const ending = new AbortController();
    let timer = 0;
    const turn = async () => {
      // A single call is never repeated, so it must also be made in a background tab.
      if (every === 0 || !document.hidden) {
        try {
          const answer = await latest.current(ending.signal);
          if (!ending.signal.aborted) {
            setValue(answer);
            setError(null);
          }
        } catch (refused) {
          if (!ending.signal.aborted) {
            setError(refused);
          }
        }
      }
      if (every > 0 && !ending.signal.aborted) {
        timer = window.setTimeout(() => void turn(), every);
      }
    };
    void turn();
    return () => {
      ending.abort();
      window.clearTimeout(timer);
    };
  }, [...keys, round]);
  return { value, error, again: useCallback(() => setRound((now) => now + 1), []) };
}

const UNITS: readonly (readonly [number, string])[] = [[86_400_000, "d"], [3_600_000, "h"], [60_000, "min"], [1000, "s"]];

/** Formats a duration, such as "3 h" or "850 ms". */
export function duration(ms: number): string {
  for (const [size, unit] of UNITS) {
    if (ms >= size) {
      return `${ms < 10 * size && unit === "s" ? (ms / size).toFixed(1) : Math.floor(ms / size)} ${unit}`;
    }
  }
  return `${Math.max(0, Math.round(ms))} ms`;
}

/** Formats a size, such as "1.5 GiB". */
export function size(bytes: number): string {
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  while (bytes >= 1024 && unit < units.length - 1) {
    bytes /= 1024;
    unit++;
  }
  return `${unit === 0 ? bytes : bytes.toFixed(1)} ${units[unit] ?? ""}`;
}

/** Wraps content that may be wider than the page, so that it can also be scrolled with the keyboard. */
export function Scroll({ label, children }: { label: string; children: ComponentChildren }) {
  return <div class="scroll" role="region" aria-label={label} tabIndex={0}>{children}</div>;
}

export function Badge({ tone, children }: { tone: "good" | "warn" | "bad" | "plain"; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

/** Shows a time as "3 h ago", with the full timestamp as a tooltip. */
export function Moment({ at }: { at: number | undefined }) {
  if (at === undefined) {
    return <>–</>;
  }
  const ms = at * 1000 - Date.now();
  const text = ms > 0 ? `in ${duration(ms)}` : `${duration(-ms)} ago`;
  return <time dateTime={new Date(at * 1000).toISOString()} title={new Date(at * 1000).toISOString()}>{text}</time>;
}

type Act = () => Promise<unknown>;

/** Runs a one-off action, and tracks whether it is busy or has failed. `onSubmit` wraps an action as a form's submit handler. */
export function useAct(then?: () => void): { busy: boolean; error: unknown; run: (act: Act) => Promise<boolean>; onSubmit: (act: Act) => (event: Event) => void } {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const run = async (act: Act): Promise<boolean> => {
    setBusy(true);
    setError(null);
    try {
      await act();
      then?.();
      return true;
    } catch (refused) {
      setError(refused);
      return false;
    } finally {
      setBusy(false);
    }
  };
  return { busy, error, run, onSubmit: (act) => (event) => { event.preventDefault(); void run(act); } };
}

/** A modal dialog. The browser keeps the keyboard focus inside it, and Escape closes it. */
export function Dialog({ title, onClose, children }: { title: string; onClose: () => void; children: ComponentChildren }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const shown = dialog.current;
    shown?.showModal();
    return () => shown?.close();
  }, []);
  return (
    <dialog ref={dialog} aria-label={title} onCancel={(event) => { event.preventDefault(); onClose(); }}>
      <h2>{title}</h2>
      {children}
    </dialog>
  );
}

export function Decide({ label, busy, onClose, disabled = false, isGrave = false }:
    { label: string; busy: boolean; onClose: () => void; disabled?: boolean; isGrave?: boolean }) {
  return (
    <p class="row end">
      <button type="button" onClick={onClose}>Cancel</button>
      <button class={isGrave ? "grave" : "primary"} disabled={busy || disabled}>{busy ? "…" : label}</button>
    </p>
  );
}

export function CopyButton({ text, label = "Copy" }: { text: () => string | Promise<string>; label?: string }) {
  const [done, setDone] = useState(false);
  const copy = async () => {
    await navigator.clipboard.writeText(await text());
    setDone(true);
    window.setTimeout(() => setDone(false), 1500);
  };
  return <button class="small" onClick={() => void copy()} aria-live="polite">{done ? "Copied" : label}</button>;
}
