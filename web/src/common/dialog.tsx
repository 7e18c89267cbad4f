// Dialogs: a form, and the question before an action. The browser's <dialog> keeps the focus
// inside.
import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useId, useRef } from "preact/hooks";
import { Form } from "./form";
import { notify } from "./notices";
import { useAction } from "./requests";

interface DialogProperties {
  title: string;
  onClose: () => void;
  children: ComponentChildren;
}

export function Dialog({ title, onClose, children }: DialogProperties) {
  const element = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useEffect(() => {
    const dialog = element.current;
    const before = document.activeElement;
    dialog?.showModal();
    // Browsers do not return the focus when the element is removed.
    return () => {
      dialog?.close();
      if (before instanceof HTMLElement) before.focus();
    };
  }, []);
  return (
    <dialog
      ref={element} class="dialog" aria-labelledby={titleId} onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
    >
      <header class="row">
        <h2 id={titleId}>{title}</h2>
        <span class="spring" />
        <button type="button" class="plain" aria-label="Close" onClick={onClose}>×</button>
      </header>
      {children}
    </dialog>
  );
}

/** A dialog with fields and one action. It closes when the action has succeeded, or shows the error. */
export function FormDialog<T>({ title, onClose, children, button, done, action, isDangerous = false }: DialogProperties & {
  /** The name of the action. */
  button: string;
  /** The message after it. */
  done: string | ((result: T) => string);
  action: () => Promise<T>;
  /** The action cannot be undone, so Enter chooses Cancel. */
  isDangerous?: boolean;
}) {
  const { isRunning, problem, run } = useAction();
  const submit = async () => {
    const result = await action();
    notify("done", typeof done === "string" ? done : done(result));
    onClose();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      {/* A disabled button would lose the focus. */}
      <Form onSubmit={() => run(submit)}>
        {children}
        <p class="problem" role="alert">{problem}</p>
        <div class="row end">
          <button type="button" autofocus={isDangerous} onClick={onClose}>Cancel</button>
          <button type="submit" class={isDangerous ? "danger" : "primary"} aria-disabled={isRunning}>{button}</button>
        </div>
      </Form>
    </Dialog>
  );
}

export interface Question {
  title: string;
  /** What the action does. */
  text: string;
  /** The name of the action. */
  button: string;
}

const asked = signal<(Question & { done: string; action: () => Promise<unknown> }) | null>(null);

/** Asks the reader to confirm the action, runs it, and shows `done` or the error. */
export function confirmAndDo(question: Question, done: string, action: () => Promise<unknown>): void {
  asked.value = { ...question, done, action };
}

export function Confirmation() {
  const now = asked.value;
  if (now === null) return null;
  const close = () => {
    // The action of a cancelled question can end while the next question is open.
    if (asked.value === now) asked.value = null;
  };
  return <FormDialog {...now} isDangerous onClose={close}><p>{now.text}</p></FormDialog>;
}
