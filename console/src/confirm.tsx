// A confirmation dialog for actions that destroy something, or that change what applications and users can read.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Decide, Dialog, ErrorBox, useAct } from "./ui";

export interface Question {
  title: string;
  /** The consequence of the action. */
  effect: string;
  /** The text of the button that confirms. */
  label: string;
  act: () => Promise<unknown>;
}

function Confirm({ question, onClose }: { question: Question; onClose: () => void }) {
  const { busy, error, onSubmit } = useAct(onClose);
  // Cancel is the first button and gets the focus, so a second press of Enter does not confirm.
  return (
    <Dialog title={question.title} onClose={onClose}>
      <form onSubmit={onSubmit(question.act)}>
        <p>{question.effect}</p>
        <ErrorBox error={error} />
        <Decide label={question.label} isGrave busy={busy} onClose={onClose} />
      </form>
    </Dialog>
  );
}

/** The caller renders `dialog`. `refresh` runs whenever the dialog closes, because a failed action may have been partly applied. */
export function useConfirm(refresh: () => void): { confirm: (question: Question) => void; dialog: ComponentChildren } {
  const [question, confirm] = useState<Question | null>(null);
  return { confirm, dialog: question !== null && <Confirm question={question} onClose={() => { confirm(null); refresh(); }} /> };
}
