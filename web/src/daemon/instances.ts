// Instances of services: a loaded list, and the items of the stream after it.
import { kPendingItemsMax, pushBounded } from "./stream";
import type { ServiceInstance, ServiceItem, StreamItem } from "./openapi";

export interface KnownInstance extends ServiceInstance {
  /** When its status began, by the clock of this page. */
  since_ms: number;
}

/** Ids are unique only on their host. */
export function instanceKey({ host_id, id }: ServiceInstance): string {
  return `${host_id}/${id}`;
}

/** "10.0.0.7:80", "[::1]:80"; without a port only the address. */
export function addressText({ address, port }: ServiceInstance): string {
  if (port === 0) return address;
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}

export class InstanceTable {
  readonly instances = new Map<string, KnownInstance>();
  /** Items that arrive while the list is loaded; null: it is not loaded now. */
  private held: ServiceItem[] | null = [];

  /** `isWanted` chooses the instances of this table. */
  constructor(private readonly isWanted: (instance: ServiceInstance) => boolean = () => true) {}

  beginLoad(): void {
    this.held ??= [];
  }

  /** Instances that are not in the list are removed. Without a list the table stays as it is. */
  endLoad(list: readonly ServiceInstance[] | null, now_ms: number): void {
    const held = this.held ?? [];
    this.held = null;
    if (list !== null) {
      this.instances.clear();
      for (const instance of list) this.put(instance, now_ms);
    }
    this.apply(held, now_ms);
  }

  /** Returns false if items are missing, so that the list must be loaded again. */
  apply(items: readonly StreamItem[], now_ms: number): boolean {
    let isComplete = true;
    for (const item of items) {
      if (item.type === "missed") isComplete = false;
      if (item.type !== "service") continue;
      if (this.held !== null) isComplete = pushBounded(this.held, item, kPendingItemsMax) === 0 && isComplete;
      else if (item.kind === "removed") this.instances.delete(instanceKey(item.instance));
      else this.put(item.instance, now_ms);
    }
    return isComplete;
  }

  /** Those that are not available first, then by host and id. */
  sorted(): KnownInstance[] {
    const keys = new Map([...this.instances.values()].map((each) =>
      [each, `${each.is_available ? 1 : 0} ${each.host}\n${each.name}\n${instanceKey(each)}`]));
    return [...keys].sort(([, a], [, b]) => (a < b ? -1 : 1)).map(([instance]) => instance);
  }

  private put(instance: ServiceInstance, now_ms: number): void {
    if (!this.isWanted(instance)) return;
    this.instances.set(instanceKey(instance), { ...instance, since_ms: now_ms - instance.status_age_ms });
  }
}
