export { Client } from "./client.js";
export { Closed, Refused, Unavailable } from "./errors.js";
export type { Handler } from "./queries.js";
export type { Lookup, Registration } from "./services.js";
export type { Subscription } from "./subscription.js";
export type * from "./values.js";
