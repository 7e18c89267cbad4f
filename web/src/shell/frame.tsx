// What the daemon's page and the static site share: the header, the title and the focus.
import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { Confirmation } from "../common/dialog";
import { Choice } from "../common/form";
import { Notices } from "../common/notices";
import { kOverlayPages, type Route } from "../common/router";
import { Tab } from "../common/tab";
import { chooseTheme, theme } from "../common/theme";

export function Place({ address, isCurrent, children }: {
  address: string; isCurrent: boolean; children: ComponentChildren;
}) {
  return <a href={address} {...(isCurrent ? { "aria-current": "page" as const } : {})}>{children}</a>;
}

/** `places` follow the name, and `children` the choice of colours. `manual` is an address. */
export function Header({ now, manual, places, children }: {
  now: Route; manual: string; places?: ComponentChildren; children?: ComponentChildren;
}) {
  return (
    <header class="top">
      <a class="skip" href="#content" onClick={(event) => {
        event.preventDefault();
        document.getElementById("content")?.focus();
      }}>Skip to the content</a>
      <a class="brand" href="#/"><img src={`${import.meta.env.BASE_URL}icon.svg`} alt="" width="22" height="22" />
        Grapevine</a>
      <nav class="places" aria-label="Main pages">
        {places}
        <Place address="#/walk" isCurrent={now.page === "walk"}>Learn gossip</Place>
        <Place address="#/lab" isCurrent={now.page === "lab"}>Lab</Place>
        <Place address={manual} isCurrent={now.page === "manual"}>Manual</Place>
      </nav>
      <span class="spring" />
      <Choice label={<span class="visually-hidden">Colours</span>} class="quiet" value={theme.value} onChoose={chooseTheme}
        options={[["system", "System colours"], ["light", "Light"], ["dark", "Dark"]]} />
      {children}
    </header>
  );
}

/** `home` is the text of the link to the first page. */
export function NoSuchPage({ address, home }: { address: string; home: string }) {
  return (
    <main id="content" tabIndex={-1}>
      <h1>No such page</h1>
      <p>The address <code>{address}</code> is not known. <a href="#/">{home}</a></p>
    </main>
  );
}

function titleOf(now: Route): string {
  switch (now.page) {
    case "overlay": return `${now.entry || kOverlayPages[now.part]} – ${now.overlay} – Grapevine`;
    case "lab": return "Lab – Grapevine";
    case "walk": return "Learn gossip – Grapevine";
    case "manual": return "Manual – Grapevine";
    case "overlays": case "unknown": return "Grapevine";
  }
}

export function Frame({ now, children }: { now: Route; children: ComponentChildren }) {
  const title = titleOf(now);
  const isFirst = useRef(true);
  // A new page begins at its top, and has the focus if the link to it is gone.
  useEffect(() => {
    window.scrollTo(0, 0);
    if (document.activeElement === document.body && !isFirst.current) document.getElementById("content")?.focus({ preventScroll: true });
    isFirst.current = false;
  }, [title]);
  return (
    <>
      <Tab title={title} />
      {children}
      <Notices />
      <Confirmation />
    </>
  );
}
