// The pages of a daemon: the header with its links, and the page that the address names.
import { useEffect } from "preact/hooks";
import { notify } from "../common/notices";
import { kOverlayPages, overlayAddress, route, type OverlayPage, type OverlayRoute, type Route } from "../common/router";
import { momentText } from "../common/words";
import { logOut } from "../daemon/login";
import { silentSince } from "../daemon/presence";
import { loginProblem, session } from "../daemon/session";
import { canPlay } from "../lab/catalogue";
import Lab from "../lab/index";
import Overlays from "../pages/overlays";
import Walk from "../walk/index";
import { Frame, Header, NoSuchPage, Place } from "./frame";
import { Login } from "./login";
import { Manual } from "./manual";
import { OverlayFrame } from "./overlay";

function OverlayTabs({ now }: { now: OverlayRoute }) {
  const { overlay, part } = now;
  return (
    <nav class="tabs" aria-label={`Pages of ${overlay}`}>
      {Object.entries(kOverlayPages).map(([name, title]) => (
        <Place key={name} address={overlayAddress(overlay, name as OverlayPage)} isCurrent={name === part}>{title}</Place>
      ))}
    </nav>
  );
}

function Silence() {
  const since_ms = silentSince.value;
  return (
    <div class="silence" role="alert">
      {since_ms !== null && (
        <p>
          <strong>The daemon has not answered since {momentText(since_ms)}.</strong> You see what was known then. This page
          keeps trying.
        </p>
      )}
    </div>
  );
}

function DaemonHeader({ now }: { now: Route }) {
  const shown = now.page === "overlay" && session.value !== null ? now : null;
  return (
    <Header now={now} manual="#/manual" places={
      <>
        <Place address="#/" isCurrent={now.page === "overlays"}>Overlays</Place>
        {shown !== null && <a href={overlayAddress(shown.overlay)} aria-current="true">{shown.overlay}</a>}
      </>
    }>
      {session.value !== null && <button type="button" onClick={() => void logOut()}>Log out</button>}
      {shown !== null && <OverlayTabs now={shown} />}
      <Silence />
    </Header>
  );
}

function Page({ now }: { now: Route }) {
  if (now.page === "walk") return <Walk chapter={now.chapter} />;
  if (now.page === "manual") return <Manual />;
  if (now.page === "lab") return canPlay.value ? <Lab link={now.link} /> : <Login />;
  if (session.value === null) return <Login />;
  switch (now.page) {
    case "overlays": return <Overlays />;
    case "overlay": return <OverlayFrame route={now} />;
    case "unknown": return <NoSuchPage address={now.address} home="All overlays" />;
  }
}

export function Layout() {
  const now = route.value;
  // With a login there is no form that could show why a link has failed.
  useEffect(() => {
    if (session.value !== null && loginProblem.value !== "") notify("problem", loginProblem.value);
  }, [loginProblem.value]);
  return (
    <div class={silentSince.value === null ? "" : "silent"}>
      <Frame now={now}>
        <DaemonHeader now={now} />
        <Page now={now} />
      </Frame>
    </div>
  );
}
