// The pages of the static site. An empty address shows the beginning of the walk.
import { parseRoute, route } from "../common/router";
import Lab from "../lab/index";
import Walk from "../walk/index";
import { Frame, Header, NoSuchPage, Place } from "./frame";

const kHome = "#/walk";

export function Site() {
  const now = route.value.page === "overlays" ? parseRoute(kHome) : route.value;
  return (
    <Frame now={now}>
      <Header places={<>
        <Place address={kHome} isCurrent={now.page === "walk"}>Walk</Place>
        <Place address="#/lab" isCurrent={now.page === "lab"}>Lab</Place>
      </>} />
      {now.page === "walk" ? <Walk chapter={now.chapter} />
        : now.page === "lab" ? <Lab link={now.link} />
          : <NoSuchPage address={location.hash} home="How gossip works" />}
    </Frame>
  );
}
