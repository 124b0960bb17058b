// Form controls with their labels.
import { Search } from "lucide-preact";
import { cloneElement, type ComponentChildren, type InputHTMLAttributes, type VNode } from "preact";
import { useId } from "preact/hooks";

interface Labelled {
  label: string;
  hint?: ComponentChildren;
  /** Says what is wrong with the value, in place of the hint. */
  problem?: string | undefined;
}

/** Labels its only child, which is an input, a select or a textarea. */
export function Field({ label, hint, problem, children }: Labelled & { children: VNode }) {
  const id = useId();
  const note = problem ?? hint;
  const described = note === undefined ? {} : { "aria-describedby": `${id}-note` };
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {cloneElement(children, { id, "aria-invalid": problem === undefined ? undefined : true, ...described })}
      {note !== undefined && <small id={`${id}-note`} class={problem === undefined ? "muted" : "problem"}>{note}</small>}
    </div>
  );
}

interface Controlled {
  value: string;
  onValue: (value: string) => void;
}

// InputHTMLAttributes is a union type. This applies Omit to each member, because Omit on the whole union drops attributes such as `list`.
type Uncontrolled<Attributes> = Attributes extends unknown ? Omit<Attributes, "value" | "label"> : never;
type InputProps = Uncontrolled<InputHTMLAttributes>;

export function TextField({ label, hint, problem, value, onValue, ...rest }: Labelled & Controlled & InputProps) {
  return (
    <Field label={label} hint={hint} problem={problem}>
      <input spellcheck={false} autocomplete="off" {...rest} value={value} onInput={(event) => onValue(event.currentTarget.value)} />
    </Field>
  );
}

export type Option = string | readonly [value: string, title: string];

export function SelectField({ label, hint, problem, value, onValue, options }: Labelled & Controlled & { options: readonly Option[] }) {
  const pairs = options.map((option) => (typeof option === "string" ? ([option, option] as const) : option));
  return (
    <Field label={label} hint={hint} problem={problem}>
      <select value={value} onChange={(event) => onValue(event.currentTarget.value)}>
        {pairs.map(([option, title]) => <option key={option} value={option}>{title}</option>)}
      </select>
    </Field>
  );
}

/** A field for toolbars. Its label is also its placeholder. */
export function SearchField({ label, value, onValue, ...rest }: { label: string } & Controlled & InputProps) {
  // The cast is needed because Preact's types refuse role="combobox" on type="search", which the quick search uses.
  const attributes = { type: "search", ...rest } as InputHTMLAttributes;
  return (
    <div class="search-field">
      <Search />
      <input
        aria-label={label} placeholder={label} spellcheck={false} autocomplete="off" {...attributes}
        value={value} onInput={(event) => onValue(event.currentTarget.value)}
      />
    </div>
  );
}

interface ChoiceProps {
  checked: boolean;
  onCheck: (checked: boolean) => void;
  /** Makes this a radio button of the named group, instead of a check box. */
  radio?: string;
  disabled?: boolean;
  hint?: ComponentChildren;
  children: ComponentChildren;
}

export function Choice({ checked, onCheck, radio, disabled, hint, children }: ChoiceProps) {
  return (
    <label class="choice">
      <input
        type={radio === undefined ? "checkbox" : "radio"} name={radio} checked={checked} disabled={disabled}
        onChange={(event) => onCheck(event.currentTarget.checked)}
      />
      <span>{children}{hint !== undefined && <small class="muted">{hint}</small>}</span>
    </label>
  );
}
