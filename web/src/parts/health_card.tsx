// The health of this member, and whether all members have the same view and receive events in time.
import { useState } from "preact/hooks";
import { useAction } from "../common/requests";
import { ageText, bytesText, counted, valueText } from "../common/words";
import type { OverlayStore } from "../daemon/overlay_store";
import type { Overlay, QueryResult } from "../daemon/openapi";
import { may } from "../daemon/session";
import { Mark } from "./status";

/** The views agree if this many of the newest samples, one per second, have no difference. */
const kAgreementSamples = 5;
/** After each join or change the views differ for a moment. That is a warning only if it lasts this many samples. */
export const kDisagreementSamples = 30;

/** Lifeguard's local health: 0 is healthy. */
function healthText(localHealth: number): string {
  if (localHealth === 0) return "healthy";
  if (localHealth <= 2) return "a little slow: it waits longer before it suspects others";
  return "slow: it suspects no other member";
}

/** From the rates at which comparisons of views found a difference. */
export function agreementOf(syncRates: (number | null)[]): "unknown" | "equal" | "changing" | "different" {
  const isEqualAt = (back: number) =>
    syncRates.slice(-back - kAgreementSamples, syncRates.length - back).every((rate) => !rate);
  if (syncRates.length < kAgreementSamples || syncRates.slice(-kAgreementSamples).includes(null)) return "unknown";
  if (isEqualAt(0)) return "equal";
  const backs = Array.from({ length: kDisagreementSamples - kAgreementSamples + 1 }, (_, back) => back);
  return syncRates.length < kDisagreementSamples || backs.some(isEqualAt) ? "changing" : "different";
}

/** Which members answered a query for their settings, and whether these are equal. */
export function agreementText({ answers, missing }: QueryResult): string {
  const settings = new Set(answers.map(valueText));
  const total = counted(answers.length + missing.length, "member");
  const answered = missing.length === 0 ? `All ${total} answered`
    : `${answers.length} of ${total} answered; no answer from ${missing.map((each) => each.name).join(", ")}`;
  return `${answered}. ${settings.size <= 1 ? "Their settings are equal" : `They have ${settings.size} different settings`}.`;
}

function Agreement({ store, overlay }: { store: OverlayStore; overlay: Overlay }) {
  const [answer, setAnswer] = useState("");
  const { isRunning, problem, run } = useAction();
  void store.samplesVersion.value;
  const view = store.view.value;
  const agreement = agreementOf(store.rates.columns(["syncs"])[1] ?? []);
  const ask = async () => {
    setAnswer(agreementText(await store.request<QueryResult>("POST", ["queries"], { body: { name: "config" } })));
  };
  return (
    <>
      <dt>Agreement</dt>
      <dd>
        {agreement === "unknown" && <span class="quiet">comparing …</span>}
        {agreement === "equal" && <>no view differed in the last {kAgreementSamples} s</>}
        {agreement === "changing" && <>a change is spreading</>}
        {agreement === "different" && (
          <span class="status tone-warning"><Mark tone="warning" /> views have differed for {kDisagreementSamples} s or more</span>
        )}
        <div class="quiet">
          View fingerprint <code>{overlay.view_fingerprint}</code>
          {view !== null && `; ${counted(view.size, "member")}, unchanged for ${ageText(Date.now() - view.seen_at_ms)}`}
        </div>
        {may("publish") && (
          <button type="button" disabled={isRunning} onClick={() => void run(ask)}>
            {isRunning ? "Asking …" : "Ask all members"}
          </button>
        )}
        <div role="status">{problem === "" ? answer : problem}</div>
      </dd>
    </>
  );
}

function Pressure({ pressure }: Overlay) {
  if (pressure === undefined) return <>no member is behind</>;
  return (
    <span class="status tone-warning">
      <Mark tone="warning" /> limited to {pressure.limit} events/s for {ageText(pressure.since_ms)}, because {pressure.member_name} is
      {" "}{counted(pressure.backlog, "event")} behind
    </span>
  );
}

/** The protocol of gossiperl has none of these. */
function NativeFacts({ store, overlay }: { store: OverlayStore; overlay: Overlay }) {
  const count = (name: string, one: string, many?: string) => counted(overlay.counters[name] ?? 0, one, many);
  return (
    <>
      <dt>Detector</dt>
      <dd>
        {overlay.detector} ({overlay.profile}), {healthText(overlay.local_health)}
        <div class="quiet">
          {count("suspicions_total", "suspicion")}, {count("deaths_total", "death")} found by this member,{" "}
          {count("last_chances_saved_total", "false death")} prevented by a last probe,{" "}
          {count("refutations_total", "accusation")} of this member refuted
        </div>
      </dd>
      <Agreement store={store} overlay={overlay} />
      <dt>Publishing</dt><dd><Pressure {...overlay} /></dd>
      <dt>Events</dt>
      <dd>
        sent by {overlay.dissemination}; {bytesText(overlay.counters["retained_event_bytes"] ?? 0)} of recent events
        are kept, in case a member asks for them
        <div class="quiet">{count("event_gaps_total", "gap")}, {count("event_requests_total", "request")} for missing events</div>
      </dd>
      <dt>Encryption</dt><dd>{overlay.cipher}, keys {overlay.key_ids.join(", ")}</dd>
      <dt>Paths</dt><dd>{count("paths_troubled", "member")} not reached directly, {count("sessions", "session")}</dd>
    </>
  );
}

export function HealthCard({ store }: { store: OverlayStore }) {
  const overlay = store.overlay.value;
  if (overlay === null) return <section class="card"><p role="status">Loading …</p></section>;
  return (
    <section class="card" aria-labelledby="health-title">
      <h2 id="health-title">This member</h2>
      <dl class="facts">
        <dt>Name</dt><dd>{overlay.member_name}, {overlay.bind}, incarnation {overlay.incarnation}</dd>
        {store.isGossiperl ? <><dt>Protocol</dt><dd>gossiperl, {overlay.cipher}</dd></>
          : <NativeFacts store={store} overlay={overlay} />}
      </dl>
    </section>
  );
}
