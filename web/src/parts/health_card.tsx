// The health of this member, and whether all members have the same view and receive events in time.
import { useState } from "preact/hooks";
import { useAction } from "../common/requests";
import { ageText, bytesText, counted, valueText } from "../common/words";
import type { OverlayStore } from "../daemon/overlay_store";
import type { Overlay, QueryResult } from "../daemon/openapi";

/**
 * The differences between views are summed over this many of the newest samples, one per second.
 */
const kAgreementSamples = 5;

/** Lifeguard's local health: 0 is healthy. */
function healthText(localHealth: number): string {
  if (localHealth === 0) return "healthy";
  if (localHealth <= 2) return "a little slow: it waits longer before it suspects others";
  return "slow: it suspects no other member";
}

/** How many comparisons of views found a difference; null if too few samples are known. */
export function differencesOf(syncRates: (number | null)[]): number | null {
  const known = syncRates.slice(-kAgreementSamples).filter((rate): rate is number => rate !== null);
  if (known.length < kAgreementSamples) return null;
  return Math.round(known.reduce((sum, rate) => sum + rate, 0));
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
  const differences = differencesOf(store.rates.columns(["syncs"])[1] ?? []);
  const ask = async () => {
    setAnswer(agreementText(await store.request<QueryResult>("POST", ["queries"], { body: { name: "config" } })));
  };
  return (
    <>
      <dt>Agreement</dt>
      <dd>
        {differences === null && <span class="quiet">comparing …</span>}
        {differences === 0 && <span class="status alive">✓ no view differed in the last {kAgreementSamples} s</span>}
        {differences !== null && differences > 0 && (
          <span class="status suspect">
            ▲ views differed in {counted(differences, "comparison")} in the last {kAgreementSamples} s
          </span>
        )}
        <div class="quiet">
          View fingerprint <code>{overlay.view_fingerprint}</code>
          {view !== null && `; ${counted(view.size, "member")}, unchanged for ${ageText(Date.now() - view.seen_at_ms)}`}
        </div>
        <button type="button" disabled={isRunning} onClick={() => void run(ask)}>
          {isRunning ? "Asking …" : "Ask all members"}
        </button>
        <div role="status">{problem === "" ? answer : problem}</div>
      </dd>
    </>
  );
}

function Pressure({ pressure }: Overlay) {
  if (pressure === undefined) return <>no member is behind</>;
  return (
    <span class="status suspect">
      ▲ limited to {pressure.limit} events/s for {ageText(pressure.since_ms)}, because {pressure.member_name} is
      {" "}{counted(pressure.backlog, "event")} behind
    </span>
  );
}

export function HealthCard({ store }: { store: OverlayStore }) {
  const overlay = store.overlay.value;
  if (overlay === null) return <section class="card"><p role="status">Loading …</p></section>;
  const count = (name: string, one: string, many?: string) => counted(overlay.counters[name] ?? 0, one, many);
  return (
    <section class="card" aria-labelledby="health-title">
      <h2 id="health-title">This member</h2>
      <dl class="facts">
        <dt>Name</dt><dd>{overlay.member_name}, {overlay.bind}, incarnation {overlay.incarnation}</dd>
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
          sent by {overlay.dissemination}; {bytesText(overlay.counters["retained_event_bytes"] ?? 0)} kept for members
          that were unreachable
          <div class="quiet">{count("event_gaps_total", "gap")}, {count("event_requests_total", "request")} for missing events</div>
        </dd>
        <dt>Encryption</dt><dd>{overlay.cipher}, keys {overlay.key_ids.join(", ")}</dd>
        <dt>Paths</dt><dd>{count("paths_troubled", "member")} not reached directly, {count("sessions", "session")}</dd>
      </dl>
    </section>
  );
}
