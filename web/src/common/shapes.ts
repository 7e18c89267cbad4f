/** How good a state is. Each tone has a shape, and a colour in the class `tone-NAME`. */
export type Tone = "well" | "warning" | "error" | "paused" | "info";

/** Paths in a square from -6 to 6: a disc, a triangle, a cross, two bars and a ring. */
export const kShapes: Record<Tone, string> = {
  well: "M0-5a5 5 0 0 0 0 10a5 5 0 0 0 0-10",
  warning: "M0-5.6L6 5H-6Z",
  error: "M-3.6-5.4L0-1.8 3.6-5.4 5.4-3.6 1.8 0 5.4 3.6 3.6 5.4 0 1.8-3.6 5.4-5.4 3.6-1.8 0-5.4-3.6Z",
  paused: "M-4.5-5h3.4v10h-3.4ZM1.1-5h3.4v10H1.1Z",
  info: "M0-4.5a4.5 4.5 0 0 0 0 9a4.5 4.5 0 0 0 0-9ZM0-2.7a2.7 2.7 0 0 1 0 5.4a2.7 2.7 0 0 1 0-5.4Z",
};
