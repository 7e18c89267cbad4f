// The first page of the static site, for a visitor who has not heard of gossip.
import "./opening.css";

export const kManual = "manual/index.html";

export function Opening() {
  return (
    <main id="content" tabIndex={-1} class="opening">
      <h1>Why gossip matters</h1>
      <p>A shop runs on a hundred servers, and one of them loses power. Until the others notice, they keep sending
        customers to it. A central server could watch them all, but that server can fail too.</p>
      <p>With gossip, each server checks a few others and passes on what it has heard. The number of servers that know
        the news multiplies in every round, so a few rounds reach thousands. Lost messages hardly matter, and no server
        is essential.</p>
      <ul>
        <li class="card"><a href="#/walk">Learn gossip</a>
          See a rumor spread, and servers find each other and notice a crash, step by step.</li>
        <li class="card"><a href="#/lab">Open the lab</a>
          Spread a rumor among a thousand servers, kill some, or cut the network.</li>
        <li class="card"><a href={kManual}>Read the manual</a>
          Grapevine uses gossip to carry messages, share state and find services.
          These pages run its code in your browser.</li>
      </ul>
    </main>
  );
}
