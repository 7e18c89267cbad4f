export { Client } from "./client.js";
export { Closed, NoAnswer, NoInstance, NotSent, Refused, Unavailable } from "./errors.js";
export type { Handler } from "./queries.js";
export type { FollowedKeys } from "./keys.js";
export type { Lookup } from "./lookup.js";
export type { Registration } from "./services.js";
export type { Subscription } from "./subscription.js";
export type * from "./values.js";
