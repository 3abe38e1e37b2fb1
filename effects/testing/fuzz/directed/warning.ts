// A warning reports a bug that only delays progress. It has the messages that show the bug, and its likely causes.
import { type Cause, diagnose, type Diagnosis } from "../../../checks/mod.ts";
import { possible } from "../../../logs/mod.ts";
import type { Sent } from "./traffic.ts";

export type WarningFacts =
  /** After `received` of a higher term, the node has `sent` an append or begun a campaign in a lower one. */
  | { readonly kind: "higher-term-ignored"; readonly received: Sent; readonly sent: Sent }
  /** The node has begun two campaigns, and has `received` a steady series of appends in the term of the first. */
  | { readonly kind: "leader-ignored"; readonly first: Sent; readonly received: readonly Sent[]; readonly second: Sent }
  /** Every peer has granted its vote in the `first` campaign, but the node has begun a `second` instead of leading. */
  | {
    readonly kind: "votes-ignored";
    readonly first: Sent;
    readonly votes: readonly Sent[];
    readonly second: Sent;
    readonly isRepeated: boolean;
  }
  /** A node that was free to vote has refused `request`, although its next `campaign` shows an older log. */
  | { readonly kind: "vote-refused"; readonly request: Sent; readonly refusal: Sent; readonly campaign: Sent }
  /** A leader has sent an entry in `append`, but the follower of its latest `heartbeat` has not received it. */
  | {
    readonly kind: "follower-left-behind";
    readonly append: Sent;
    readonly heartbeat: Sent;
    readonly waitedMs: number;
  };

export type Warning = WarningFacts & { readonly diagnosis: Diagnosis };

const CAUSES: readonly Cause<WarningFacts>[] = [
  possible("response-term-ignored", (facts) => facts.kind === "higher-term-ignored" && facts.received.isAnswer),
  possible("append-term-ignored", (facts) => facts.kind === "higher-term-ignored" && !facts.received.isAnswer),
  possible("candidate-ignores-leader", ({ kind }) => kind === "leader-ignored"),
  possible("answers-not-forgotten", (facts) => facts.kind === "votes-ignored" && facts.isRepeated),
  possible("votes-not-counted", (facts) => facts.kind === "votes-ignored" && !facts.isRepeated),
  possible("newer-log-refused", ({ kind }) => kind === "vote-refused"),
  possible("entries-not-sent", ({ kind }) => kind === "follower-left-behind"),
];

export function warningOf(facts: WarningFacts): Warning {
  return { ...facts, diagnosis: diagnose(CAUSES, facts) };
}
