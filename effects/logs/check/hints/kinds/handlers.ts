// The table of the hints about one wrong answer or request of an RPC handler. `../handlers.ts` finds them in a log.
//
// In each row, `says` words the observation, and `causes` lists the bugs that could produce it, the most likely first.
// `possible(bug, condition)` applies only if the facts meet the condition. A bug may therefore appear twice: early
// under a strong condition, and late under a weak one. `row.ts` describes the other fields.
import { describePosition } from "../../../../checks/mod.ts";
import { possible } from "../bugs.ts";
import {
  allowed,
  describeWrongRefusal,
  describeWrongRejection,
  LOST_BY_COMPACTION,
  mayHaveRestarted,
  proven,
  type Rows,
} from "./row.ts";

/** The most likely root cause comes first. */
export const HANDLER_KINDS = {
  "term-decreases": {
    handler: { isRoot: true, explains: ["lower-term-adopted"] },
    says: ({ isCampaign, isObeyed, known, node, term }) =>
      isCampaign
        ? `${node} campaigns in term ${term} after it has led term ${known}`
        : `${node} ${isObeyed ? "accepts a request of" : "answers in"} term ${term} after it was in term ${known}`,
    causes: [
      possible("term-not-persisted", (facts) => (facts.isDriven || facts.isCampaign) && facts.mayHaveRestarted),
      possible("old-request-accepted", ({ isObeyed }) => isObeyed),
      possible("lower-term-adopted"),
      possible("term-not-persisted", mayHaveRestarted),
    ],
  },
  "misplaced-entries": {
    handler: { isRoot: true, explains: ["wrong-entries-sent", "entries-aliased"] },
    says: ({ appends, misplaced }) =>
      `in ${misplaced} of ${appends} appends, the entries do not start after the previous index`,
    causes: [
      possible("wrong-entries-sent"),
      allowed("other-index-base", "The entries' own indexes count from another base than prevLogIndex."),
    ],
  },
  "wrong-last-entry": {
    handler: { isRoot: true, explains: ["wrong-last-term", "wrong-last-entry"] },
    says: ({ last, node, term }) =>
      `${node} campaigns in term ${term} with a log that ends at ${describePosition(last)}, ` +
      "but it never got that entry",
    causes: [possible("wrong-last-entry"), possible("entries-misplaced")],
  },
  "wrong-prev-term": {
    handler: { isRoot: true, explains: ["wrong-entries-sent"] },
    says: ({ entryTerm, node, prev, term }) =>
      `${node} leads term ${term} and says that its entry at index ${prev.index} ` +
      `has term ${prev.term}, but that entry has term ${entryTerm}`,
    causes: [
      possible("wrong-prev-term"),
      possible("wrong-last-entry", ({ isFromCampaign }) => isFromCampaign),
    ],
  },
  "conflict-kept": {
    handler: { isRoot: true, explains: ["conflict-kept"] },
    says: describeWrongRejection,
    causes: [possible("conflict-kept"), LOST_BY_COMPACTION, possible("log-not-persisted", mayHaveRestarted)],
  },
  "index-repeated": {
    name: "entries-duplicated",
    handler: {},
    says: () => "a leader sends two entries with the same index",
    causes: [
      possible("entries-misplaced", (facts) => facts.hasFollowed),
      possible("entries-aliased", (facts) => facts.dependsOnLength),
      possible("entry-sent-twice"),
    ],
  },
  "entries-duplicated": {
    handler: { isRoot: true, explains: ["entries-stored-twice"] },
    says: describeWrongRejection,
    causes: [
      LOST_BY_COMPACTION,
      possible("entries-misplaced"),
      possible("match-rejected"),
      possible("log-not-persisted", mayHaveRestarted),
    ],
  },
  "entries-truncated": {
    handler: { isRoot: true, explains: ["truncation-without-conflict"] },
    says: describeWrongRejection,
    causes: [
      possible("truncation-without-conflict"),
      LOST_BY_COMPACTION,
      possible("entries-misplaced"),
      possible("log-not-persisted", mayHaveRestarted),
    ],
  },
  "match-rejected": {
    handler: {},
    says: describeWrongRejection,
    causes: [
      LOST_BY_COMPACTION,
      possible("log-not-persisted", (facts) => facts.isDriven && facts.mayHaveRestarted),
      possible("match-rejected"),
      possible("entries-not-stored", ({ prev }) => prev > 0),
      possible("log-not-persisted", mayHaveRestarted),
    ],
  },
  "wrong-ack": {
    handler: { isRoot: true, explains: ["ack-of-own-length"] },
    says: ({ end, match, node }) =>
      `${node} reports a match up to index ${match} for an append that ends at index ${end}`,
    causes: [possible("ack-of-own-length")],
  },
  "term-not-adopted": {
    handler: { explains: ["vote-request-term-ignored", "append-term-ignored"] },
    says: ({ leaderTerm, node, term }) =>
      `${node} stays in term ${term} after a leader of term ${leaderTerm} has reached it`,
    causes: [possible("append-term-ignored")],
  },
  "vote-not-cleared": {
    handler: {},
    says: describeWrongRefusal,
    causes: [possible("vote-not-cleared"), possible("newer-log-refused", ({ isEqual }) => !isEqual)],
  },
  "vote-refused": {
    handler: {},
    says: describeWrongRefusal,
    causes: [
      possible("equal-log-refused", ({ isEqual }) => isEqual),
      possible("newer-log-refused", ({ isEqual }) => !isEqual),
      possible("vote-not-cleared"),
    ],
  },
  "term-not-raised": {
    handler: { explains: ["term-not-incremented"] },
    says: ({ node, term, voter }) =>
      `${node} asks ${voter} for its vote in term ${term} again and again, and never starts a later term`,
    causes: [proven("term-not-incremented")],
  },
} satisfies Partial<Rows>;
