// Source code with line numbers. A change has a colour, a sign, and a word for screen readers.

import "./build.css";
import type { Line } from "./difference";

const kSigns = { same: " ", added: "+", removed: "−" };

/** How a comment begins. */
type Comment = "#" | "//";

/** Each finds, in one line, a string or a comment. Python's descriptions count as comments. */
const kPieces = { "#": /(""".*|"[^"]*"|#.*)/, "//": /("[^"]*"|\/\/.*)/ };

function Coloured({ text, comment }: { text: string; comment: Comment }) {
  return (
    <>
      {text.split(kPieces[comment]).map((piece, index) => index % 2 === 0 ? piece
        : <span key={index} class={/^"(?!"")/.test(piece) ? "own-string" : "own-comment"}>{piece}</span>)}
    </>
  );
}

function Row({ line, comment }: { line: Line; comment: Comment }) {
  if (line.change === "skipped") return <span class="own-line own-skipped" aria-hidden="true" />;
  return (
    <span class={`own-line own-${line.change}`}>
      <span class="own-margin" aria-hidden="true">
        {String(line.change === "removed" ? "" : line.number).padStart(3)} {kSigns[line.change]}{" "}
      </span>
      {line.change !== "same" && <span class="visually-hidden">{line.change}: </span>}
      <Coloured text={line.text} comment={comment} />{"\n"}
    </span>
  );
}

export function Listing({ lines, label, comment }: { lines: readonly Line[]; label: string; comment: Comment }) {
  return (
    <pre class="own-listing" tabIndex={0} role="group" aria-label={label}>
      <code>{lines.map((line, index) => <Row key={index} line={line} comment={comment} />)}</code>
    </pre>
  );
}
