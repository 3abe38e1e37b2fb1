/**
 * Raft as one pure function from a node and a message to the next node and an outbox. This module performs no I/O.
 *
 * @module
 */
export { campaign, type CampaignKind, isPromotable, type WhyBarred, type WhyNot } from "./campaign.ts";
export * from "./conf_change.ts";
export * from "./conf_change_bytes.ts";
export * from "./configuration.ts";
export * from "./entry.ts";
export * from "./inflights.ts";
export { leaseMs } from "./lease.ts";
export * from "./log.ts";
export * from "./message.ts";
export * from "./node.ts";
export * from "./options.ts";
export * from "./outbox.ts";
export * from "./progress.ts";
export * from "./quorum.ts";
export * from "./snapshot.ts";
export * from "./start.ts";
export * from "./step.ts";
export {
  checkVote,
  grantVote,
  tally,
  type WhyIgnored,
  type WhyNoVote,
  whyNoVote,
  type WhyRefused,
  type WhyUnsupported,
} from "./vote.ts";
