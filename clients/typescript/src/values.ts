// What applications give and get. Fields of answers have the names of the HTTP API.

/** In Node, what is not given comes from GRAPEVINE_URL and so on, or from the daemon's files. */
export interface Options {
  overlay?: string;
  /** http://, https://, or in Node unix:PATH. In browsers the default is the page's origin. */
  url?: string;
  /** A function is called again when the daemon refuses its token. */
  token?: string | (() => string | Promise<string>);
  /** Node only. */
  tokenFile?: string;
  /** Node only: the daemon's state folder. With it, only GRAPEVINE_OVERLAY is read. */
  state?: string;
  /** Node only: a PEM file with the certificate authorities to trust. */
  ca?: string;
  /** How long a call waits for a daemon that is away or busy. Default: 30 seconds. */
  timeoutMs?: number;
  /** Gets the failures that happen in the background. Default: console.warn. */
  onError?: (error: Error) => void;
}

/** The signal ends one call, which rejects with its reason. A change may still have happened. */
export interface Abortable {
  signal?: AbortSignal;
}

/** Also accepts the index that `keys.map(client.get.bind(client))` passes, which has no effect. */
export interface AbortableOrIndex extends Abortable {
  /** TypeScript accepts a number only if the two types have a member in common. */
  valueOf?(): unknown;
}

export interface CallOptions extends Abortable {
  /** Whether the request may be repeated after `NoAnswer`. */
  isIdempotent?: boolean;
  /** For all attempts together. Without it and without a signal, the client's timeout applies. */
  timeoutMs?: number;
}

export interface FollowOptions extends Abortable {
  /** Do not depend on the daemon at the start. Node saves the values unencrypted for that. */
  saved?: boolean;
  /** @internal With `saved`: a prefix above the daemon's limit begins with the saved copy. */
  toleratesOversize?: boolean;
}

export interface WorkOptions extends Abortable {
  /** How many jobs run at a time. Default: 1. */
  concurrency?: number;
  /** A job that takes longer also goes to another worker, but is not interrupted here. */
  timeoutMs?: number;
}

export interface DeclareOptions extends Abortable {
  /** A new group skips the events that were published before. */
  fromNow?: boolean;
}

/** What to follow. With nothing: all events. One that has only empty lists is refused. */
export interface Filter {
  topics?: string[];
  members?: boolean;
  records?: boolean;
  /** Prefixes of keys of the shared map. */
  keys?: string[];
  services?: string[];
  /** Of an earlier subscription. */
  cursor?: string;
  fromOldest?: boolean;
}

export type Health = "passing" | "warning" | "critical";
export type Data = string | Uint8Array;

export interface Service {
  name: string;
  port?: number;
  /** Unique on the host. Default: NAME-PORT. */
  id?: string;
  address?: string;
  tags?: string[];
  metadata?: Record<string, string>;
  weight?: number;
  status?: Health;
  checks?: Check[];
  /** Makes it a problem if the service has fewer available instances. */
  needs?: number;
  /** Which instances readers use, such as "near" or "tag:primary,tag:standby". */
  policy?: string;
  /** It runs at `address`. All hosts that register it are listed as one instance. */
  external?: boolean;
}

/** A test that the daemon repeats. What is left out has the daemon's default. */
export interface Check {
  type: "http" | "tcp" | "ttl" | "process";
  /** http: a path or a URL. tcp: a port, or an address with a port. Default: its own port. */
  target?: string;
  name?: string;
  method?: string;
  headers?: Record<string, string>;
  /** Accept any certificate. */
  insecure?: boolean;
  intervalMs?: number;
  timeoutMs?: number;
  /** The longest time between two reports. */
  ttlMs?: number;
  /** Good results in a row until it passes. */
  rise?: number;
  /** Bad results in a row until it is critical. */
  fall?: number;
  /** Deregister when it has been critical for this time. */
  removeAfterMs?: number;
}

/** Programs on one host that use a service. */
export interface Reader {
  host: string;
  kind: string;
  who?: string;
  count: number;
  state: "confirmed" | "assumed" | "behind" | "refused";
  reason?: string;
}

/** If the daemon was not asked or gave no answer, it is not confirmed and has no readers. */
export interface DrainResult {
  is_confirmed: boolean;
  readers: Reader[];
  /** The readers that may still send requests to the instance. */
  behind: Reader[];
}

export interface Instance
  extends Required<Omit<Service, "status" | "checks" | "needs" | "policy" | "external">> {
  /** Such as 10.0.0.7:80 or [fd00::7]:80. Without a port it is the address. */
  endpoint: string;
  /** Such as http://[fd00::7]:80, without a path. A zone id is escaped as in RFC 6874. */
  url: string;
  status: string;
  is_available: boolean;
  /** By this host. Only `owner` returns such an instance. */
  is_avoided?: boolean;
  host: string;
  host_id: string;
  labels: Record<string, string>;
  rtt_us?: number;
}

export type ListedInstance = Instance;

export interface Member {
  id: string;
  name: string;
  status: "alive" | "suspect" | "dead" | "left";
  addresses: string[];
  labels: Record<string, string>;
  is_self: boolean;
}

export interface Payload {
  payload: Uint8Array;
  /** The payload as UTF-8. */
  text: string;
}

/** A key of the shared map. */
export interface Entry {
  key: string;
  type: "value" | "counter" | "set";
  version: string;
  value?: Uint8Array;
  /** The value as UTF-8. */
  text?: string;
  count?: number;
  elements?: string[];
  /** Writes and subscriptions list only 1,024 of the elements. */
  element_count?: number;
}

export interface Event extends Payload {
  type: "event";
  id: string;
  topic: string;
  publisher: string;
  sequence: number;
  published_at_ms: number;
}

/** An event for one worker of a group. */
export interface Job extends Event {
  /** Begins at 1. Above 1, the job may have begun before. */
  attempt: number;
  /**
   * Becomes true when the worker's timeout has passed, so that another worker may get this job.
   * Each job that a worker gets has this getter, but a copy such as `{ ...job }` does not.
   */
  readonly overdue?: boolean;
}

export type Item =
  | Event
  /** These events of this publisher are lost. Their topics are unknown. */
  | { type: "gap"; publisher: string; first: number; last: number }
  /** Items may be missing here: read members, records and keys again if you keep a copy. */
  | { type: "missed"; reason: string }
  | { type: "member"; kind: string; member: Member }
  | { type: "record"; member: string; changes: Record<string, string | null> }
  | { type: "key"; key: string; entry: Entry | null }
  | { type: "service"; kind: "changed" | "removed"; instance: Instance };

export interface Query extends Payload {
  sender: string;
}

export interface QueryResult {
  answers: (Payload & { member: string })[];
  /** The names of the members that should have answered, each with the reason. */
  missing: Record<string, string>;
}
