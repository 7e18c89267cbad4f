// Users' texts can contain characters, such as U+202E, that reverse the rest of a line.
import { options } from "preact";

/** Embeddings, overrides and isolates. Hebrew and Arabic are readable without them. */
const kDirectionControls = /[\u202a-\u202e\u2066-\u2069]/g;

/** Replaces each of these characters with its number: "<U+202E>". */
export function escapeDirection(text: string): string {
  return text.replace(kDirectionControls, (control) => `<U+${control.charCodeAt(0).toString(16).toUpperCase()}>`);
}

function escapeChildren(children: unknown): unknown {
  if (typeof children === "string") return escapeDirection(children);
  return Array.isArray(children) ? children.map(escapeChildren) : children;
}

/**
 * Escapes all text and tooltips that are rendered from now on, so that no component can forget it.
 * Links and the values of fields stay exact, because requests are made from them.
 */
export function escapeRenderedText(): void {
  const next = options.vnode?.bind(options);
  options.vnode = (node) => {
    const properties = node.props as { children?: unknown; title?: unknown };
    if (properties.children !== undefined) properties.children = escapeChildren(properties.children);
    if (typeof properties.title === "string") properties.title = escapeDirection(properties.title);
    next?.(node);
  };
}
