import type { ComponentChildren } from "preact";
import type { Status } from "../daemon/members";
import type { ServiceInstance } from "../daemon/openapi";

type ServiceStatus = ServiceInstance["status"];

const kServiceMarks = {
  passing: "●", warning: "▲", critical: "✖", starting: "○", flapping: "◆", maintenance: "■", unavailable: "✖",
};
const kMarks = { alive: "●", suspect: "▲", dead: "✖", left: "○" };

/** A status by shape, word and colour, or the number of members that have it. */
export function StatusBadge({ status, count }: { status: Status; count?: ComponentChildren }) {
  return (
    <span class={`status ${status}`}>
      <span aria-hidden="true">{kMarks[status]}</span> {count !== undefined && <><strong>{count}</strong> </>}{status}
    </span>
  );
}

/** The status of a service or check, by shape, word and colour. */
export function ServiceBadge({ status }: { status: ServiceStatus | "unavailable" }) {
  return <span class={`status ${status}`}><span aria-hidden="true">{kServiceMarks[status]}</span> {status}</span>;
}

/** An instance is not shown as passing if its host is gone, although the host said so last. */
export function shownStatus({ status, is_available }: Pick<ServiceInstance, "status" | "is_available">): ServiceStatus | "unavailable" {
  return !is_available && (status === "passing" || status === "warning") ? "unavailable" : status;
}
