// The pages of the static site. An empty address shows the opening.
import { route } from "../common/router";
import Lab from "../lab/index";
import Walk from "../walk/index";
import { Frame, Header, NoSuchPage } from "./frame";
import { kManual, Opening } from "./opening";

export function Site() {
  const now = route.value;
  return (
    <Frame now={now}>
      <Header now={now} manual={kManual} />
      {now.page === "walk" ? <Walk chapter={now.chapter} />
        : now.page === "lab" ? <Lab link={now.link} />
          : now.page === "overlays" ? <Opening />
            : <NoSuchPage address={location.hash} home="Why gossip matters" />}
    </Frame>
  );
}
