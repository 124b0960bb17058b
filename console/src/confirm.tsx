// The question that precedes an action which destroys something, or changes what applications and people get.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Decide, Dialog, ErrorBox, useAct } from "./ui";

export interface Question {
  title: string;
  /** What follows from the action. */
  effect: string;
  /** The text of the button that confirms. */
  label: string;
  act: () => Promise<unknown>;
}

function Confirm({ question, onClose }: { question: Question; onClose: () => void }) {
  const { busy, error, run } = useAct(onClose);
  // Cancel is the first button and gets the focus, so a second press of Enter does not confirm.
  return (
    <Dialog title={question.title} onClose={onClose}>
      <form onSubmit={(event) => { event.preventDefault(); void run(question.act); }}>
        <p>{question.effect}</p>
        <ErrorBox error={error} />
        <Decide label={question.label} isGrave busy={busy} onClose={onClose} />
      </form>
    </Dialog>
  );
}

/** The caller renders `dialog`. `refresh` runs whenever the dialog closes, because an action that failed may have been done in part. */
export function useConfirm(refresh: () => void): { confirm: (question: Question) => void; dialog: ComponentChildren } {
  const [question, confirm] = useState<Question | null>(null);
  return { confirm, dialog: question !== null && <Confirm question={question} onClose={() => { confirm(null); refresh(); }} /> };
}
