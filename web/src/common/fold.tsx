import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

/** Makes its content only while it is open, because that may start a run. */
export function Fold({ title, class: name, children }: { title: string; class: string; children: ComponentChildren }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class={name} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{title}</summary>
      {isOpen && children}
    </details>
  );
}
