// Forms and their fields.
import type { AllHTMLAttributes, ComponentChildren, ComponentProps } from "preact";
import { useRef } from "preact/hooks";
import { withLineEndsOf, withLineFeeds } from "./line_ends";

/** The daemon often answers between the two clicks of a double click. */
function ignoreRepeatedClick(event: MouseEvent): void {
  const isSubmit = event.target instanceof HTMLButtonElement && event.target.type === "submit";
  if (isSubmit && event.detail > 1) event.preventDefault();
}

function ignoreHeldEnter(event: KeyboardEvent): void {
  const isTyping = event.target instanceof HTMLTextAreaElement;
  if (event.key === "Enter" && event.repeat && !isTyping) event.preventDefault();
}

/**
 * Calls `onSubmit` instead of loading another page: once for a double click or a held key, and not
 * while the promise of the last call is pending.
 */
export function Form({ onSubmit, ...form }: Omit<ComponentProps<"form">, "onSubmit"> & { onSubmit?: () => unknown }) {
  const isPending = useRef(false);
  const submit = async (event: Event) => {
    event.preventDefault();
    if (isPending.current) return;
    isPending.current = true;
    try {
      await onSubmit?.();
    } finally {
      isPending.current = false;
    }
  };
  return (
    <form class="stack" {...form} onClick={ignoreRepeatedClick} onKeyDown={ignoreHeldEnter}
      onSubmit={(event) => void submit(event)} />
  );
}

// Without maxLength: a browser cuts a pasted text in silence. The daemon refuses one that is too long.
type Attributes = Pick<AllHTMLAttributes, "required" | "placeholder" | "pattern" | "min" | "max" | "readOnly" |
  "spellcheck" | "list" | "aria-describedby">;

interface FieldProperties extends Attributes {
  label: ComponentChildren;
  value: string;
  onText: (text: string) => void;
  /** "field" puts the label above, "quiet" before the input. */
  class?: "field" | "quiet";
}

export function TextField({ label, onText, class: name = "field", ...input }:
  FieldProperties & { type?: "text" | "search" | "number" | "password"; autocomplete?: "off" }) {
  return (
    <label class={name}>{label}{" "}
      <input {...(input as ComponentProps<"input">)} onInput={(event) => onText(event.currentTarget.value)} />
    </label>
  );
}

/**
 * Keeps the CRs of `value`, which the browser's element would drop. They come from the last `value`
 * that the reader did not type, so the result does not depend on the edits that led to it.
 */
export function TextArea({ label, value, onText, class: name = "field", ...area }:
  FieldProperties & { rows: number }) {
  const texts = useRef({ original: value, typed: value });
  const edit = (edited: string) => {
    const original = value === texts.current.typed ? texts.current.original : value;
    texts.current = { original, typed: withLineEndsOf(original, edited) };
    onText(texts.current.typed);
  };
  return (
    <label class={name}>{label}
      <textarea {...area} value={withLineFeeds(value)}
        onInput={(event) => edit(event.currentTarget.value)} />
    </label>
  );
}

/** `options` are values with their titles; `false` is left out. */
export function Choice<T extends string>({
  label, value, options, onChoose, class: name = "field", disabled = false, title = "",
}: {
  label: ComponentChildren;
  value: T;
  options: readonly (readonly [T, ComponentChildren] | false)[];
  onChoose: (value: T) => void;
  class?: string;
  disabled?: boolean;
  title?: string;
}) {
  return (
    <label class={name} title={title}>{label}{" "}
      <select disabled={disabled} value={value} onChange={(event) => onChoose(event.currentTarget.value as T)}>
        {options.map((each) => each !== false && <option key={each[0]} value={each[0]}>{each[1]}</option>)}
      </select>
    </label>
  );
}

export function Checkbox({ label, isChecked, onCheck, ...attributes }: {
  label: ComponentChildren; isChecked: boolean; onCheck: (isChecked: boolean) => void;
} & Omit<ComponentProps<"label">, "label">) {
  return (
    <label {...attributes}>
      <input type="checkbox" checked={isChecked} onChange={(event) => onCheck(event.currentTarget.checked)} />{" "}{label}
    </label>
  );
}
