// What a reader of the page can use at once, and where the manual is. The program does not contain
// it, and a page may not link to a local file.
import { kOverlayPages, type OverlayPage } from "../common/router";

const kAnswers: Record<OverlayPage, string> = {
  overview: "Is anything wrong, how is it cured, and what has happened?",
  services: "What runs where, and when was it down?",
  members: "Which hosts are alive, and with which version?",
  events: "What is published now, and which program is behind or loses events?",
  state: "Which keys exist? Click a key to see who changed it, and to put an earlier value back.",
  aggregates: "What are the sums and averages over all members?",
  queries: "What does each member answer to a question?",
  sql: "Which members, services or keys match a statement?",
  gossip: "How are the members connected? Invite a host here.",
};

export function Manual() {
  return (
    <main id="content" tabIndex={-1} class="narrow stack">
      <h1>The manual</h1>
      <section class="card">
        <h2>How gossip works</h2>
        <p><a href="#/walk">Learn gossip</a> explains it step by step. In <a href="#/lab">the lab</a> you run your own experiments.</p>
      </section>
      <section class="card">
        <h2>What the pages of an overlay answer</h2>
        <dl class="facts">
          {Object.entries(kOverlayPages).flatMap(([page, title]) => [
            <dt key={page}>{title}</dt>, <dd key={`${page} answer`}>{kAnswers[page as OverlayPage]}</dd>,
          ])}
        </dl>
      </section>
      <section class="card">
        <h2>The whole manual</h2>
        <p>
          The daemon does not serve it. The deb and rpm packages install it as Markdown files, with the contents
          in <code class="wrap">/usr/share/doc/grapevine/docs/README.md</code>. A tarball has it in <code>share/doc/grapevine</code>.
        </p>
        <p>To read and search it in a browser, run this in the source, and open the address that it prints:</p>
        <pre class="command">{"./dev site\npython3 -m http.server -b 127.0.0.1 -d build/site"}</pre>
        <p><code>grapevine help all</code> lists all commands, and <code>--help</code> explains each.</p>
      </section>
    </main>
  );
}
