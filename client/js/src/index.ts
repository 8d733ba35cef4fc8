/// <reference types="node" preserve="true" />
export type { CampaignOptions, LockOptions } from "./acquire.js";
export { Client, type DeleteOptions, type PutOptions, type WatchOptions } from "./client.js";
export { type Leader, Leadership } from "./election.js";
export {
  ClientClosedError, HoldfastError, LockLostError, RejectedError, UnknownOutcomeError,
} from "./errors.js";
export type { FetchOptions } from "./fetch.js";
export type { Health, InstanceChanges, RegisterOptions } from "./instance.js";
export type { Compare, Entry, Listing, Step, StepResult, Transaction, TransactionResult } from "./keys.js";
export { Lock } from "./lock.js";
export type { LeadOptions, RunOnceOptions, RunOutcome } from "./recipes.js";
export { type HealthOptions, Registration } from "./registration.js";
export { type Instance, Resolver, type ResolverOptions } from "./resolver.js";
export { type FollowOptions, Settings } from "./settings.js";
export { Snapshot } from "./snapshot.js";
export type { CallOptions, ClientOptions, Data, Logger } from "./types.js";
export type { Change, Revision, Watch } from "./watch.js";
