// The frame of all pages: the header with its links, and the page that the address names.
import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { Confirmation } from "../common/dialog";
import { Choice } from "../common/form";
import { Notices, notify } from "../common/notices";
import { kOverlayPages, overlayAddress, route, type OverlayPage, type OverlayRoute, type Route } from "../common/router";
import { Tab } from "../common/tab";
import { chooseTheme, theme } from "../common/theme";
import { momentText } from "../common/words";
import { logOut } from "../daemon/login";
import { silentSince } from "../daemon/presence";
import { loginProblem, session } from "../daemon/session";
import Lab from "../lab/index";
import Overlays from "../pages/overlays";
import Walk from "../walk/index";
import { Login } from "./login";
import { OverlayFrame } from "./overlay";

function Place({ address, isCurrent, children }: { address: string; isCurrent: boolean; children: ComponentChildren }) {
  return <a href={address} {...(isCurrent ? { "aria-current": "page" as const } : {})}>{children}</a>;
}

function OverlayTabs({ overlay, part }: OverlayRoute) {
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

function Header({ now }: { now: Route }) {
  const shown = now.page === "overlay" && session.value !== null ? now : null;
  return (
    <header class="top">
      <a class="skip" href="#content" onClick={(event) => {
        event.preventDefault();
        document.getElementById("content")?.focus();
      }}>Skip to the content</a>
      <a class="brand" href="#/"><img src={`${import.meta.env.BASE_URL}icon.svg`} alt="" width="22" height="22" />
        Grapevine</a>
      <nav class="places" aria-label="Main pages">
        <Place address="#/" isCurrent={now.page === "overlays"}>Overlays</Place>
        {shown !== null && <a href={overlayAddress(shown.overlay)} aria-current="true">{shown.overlay}</a>}
        <Place address="#/lab" isCurrent={now.page === "lab"}>Lab</Place>
        <Place address="#/walk/1" isCurrent={now.page === "walk"}>Walk</Place>
      </nav>
      <span class="spring" />
      <Choice label={<span class="visually-hidden">Colours</span>} class="quiet" value={theme.value} onChoose={chooseTheme}
        options={[["system", "System colours"], ["light", "Light"], ["dark", "Dark"]]} />
      {session.value !== null && <button type="button" onClick={() => void logOut()}>Log out</button>}
      {shown !== null && <OverlayTabs {...shown} />}
      <Silence />
    </header>
  );
}

function Page({ now }: { now: Route }) {
  if (now.page === "walk") return <Walk chapter={now.chapter} />;
  if (session.value === null) return <Login />;
  switch (now.page) {
    case "overlays": return <Overlays />;
    case "overlay": return <OverlayFrame route={now} />;
    case "lab": return <Lab link={now.link} />;
    case "unknown":
      return (
        <main id="content" tabIndex={-1}>
          <h1>No such page</h1>
          <p>The address <code>{now.address}</code> is not known. <a href="#/">All overlays</a></p>
        </main>
      );
  }
}

function titleOf(now: Route): string {
  switch (now.page) {
    case "overlay": return `${now.entry || kOverlayPages[now.part]} – ${now.overlay} – Grapevine`;
    case "lab": return "Lab – Grapevine";
    case "walk": return "How gossip works – Grapevine";
    case "overlays": case "unknown": return "Grapevine";
  }
}

export function Layout() {
  const now = route.value;
  const title = titleOf(now);
  const isFirst = useRef(true);
  // A new page begins at its top, and has the focus if the link to it is gone.
  useEffect(() => {
    window.scrollTo(0, 0);
    if (document.activeElement === document.body && !isFirst.current) document.getElementById("content")?.focus({ preventScroll: true });
    isFirst.current = false;
  }, [title]);
  // With a login there is no form that could show why a link has failed.
  useEffect(() => {
    if (session.value !== null && loginProblem.value !== "") notify("problem", loginProblem.value);
  }, [loginProblem.value]);
  return (
    <div class={silentSince.value === null ? "" : "silent"}>
      <Tab title={title} />
      <Header now={now} />
      <Page now={now} />
      <Notices />
      <Confirmation />
    </div>
  );
}
