// "Embed it in C++": a program on the daemon's own rumor mongering, with explanations.

import source from "../../../examples/rumor/main.cpp?raw";
import { kExampleExplanations } from "./build_words";
import { Listing } from "./listing";
import { stepsOf } from "./source_text";

const kHowToRun = [
  "cmake --preset dev",
  "cmake --build --preset dev --target example_rumor",
  "build/dev/example_rumor         # 20 members, k = 2",
  "build/dev/example_rumor 100 1   # 100 members, k = 1: which ones are missed?",
].join("\n");

export function Library() {
  return (
    <article class="own">
      <h1>Embed it in C++</h1>
      <div class="own-text">
        <p>
          In <a href="#/walk/build">Build your own</a> you write the algorithm. This C++ program takes
          it from the daemon. The core of Grapevine has no sockets and no clock: your program
          passes in the received messages and the time, and sends what the core returns.
        </p>
        <p>This needs the sources of Grapevine. In their folder:</p>
        <pre class="own-terminal" tabIndex={0}>{kHowToRun}</pre>
      </div>
      <h2><code>examples/rumor/main.cpp</code></h2>
      {stepsOf(source, kExampleExplanations).map(({ line, lines, words }) => (
        <div key={line}>
          {words !== "" && <p class="own-text">{words}</p>}
          <Listing label={`Lines from ${line}`} comment="//"
            lines={lines.map((text, index) => ({ change: "same", number: line + index, text }))} />
        </div>
      ))}
    </article>
  );
}
