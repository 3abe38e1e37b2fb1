// Formats a warning (`warning.ts`) for the summary of a passing fuzz run, with the messages that prove it.
import { causeLine, describeDiagnosis } from "../../../checks/mod.ts";
import { readable } from "../readable.ts";
import type { Sent } from "./traffic.ts";
import type { Warning, WarningFacts } from "./warning.ts";

const MAX_QUOTED_CHARS = 300;

/** The warning with its proof and its cause, on several lines. */
export function describeWarning(warning: Warning, seed: number, size: number): string {
  const { proof, text } = wordsOf(warning);
  return [
    `Warning (${warning.kind}): in seed ${seed} with ${size} nodes, ${text}.`,
    ...proof.flatMap(([{ body, from, sentAt, to }, note]) => [
      `  ${sentAt} ms, node ${from} to node ${to}: ${note}`,
      `    ${readable(body).replace(/\p{C}/gu, " ").slice(0, MAX_QUOTED_CHARS)}`,
    ]),
    `  ${causeLine(describeDiagnosis(warning.diagnosis))}`,
  ].join("\n");
}

function wordsOf(
  facts: WarningFacts,
): { readonly text: string; readonly proof: readonly (readonly [Sent, note: string])[] } {
  switch (facts.kind) {
    case "higher-term-ignored": {
      const { received, sent } = facts;
      const action = sent.kind === "append" ? "still leads" : "campaigns in";
      const input = received.isAnswer ? "a response" : "a leader's request";
      return {
        text: `node ${sent.from} ${action} term ${sent.term}, although it has received ${input} with the higher term ` +
          `${received.term}`,
        proof: [[received, `${input} of term ${received.term}`], [sent, `it ${action} term ${sent.term}`]],
      };
    }
    case "leader-ignored": {
      const { first, received, second } = facts;
      const last = received[received.length - 1];
      return {
        text: `candidate ${first.from} campaigns again, although it keeps hearing from node ${last.from}, the leader ` +
          `of its term ${first.term}`,
        proof: [
          [first, `it campaigns in term ${first.term}`],
          [last, `the last of ${received.length} messages that it gets from the leader`],
          [second, `it campaigns in term ${second.term}`],
        ],
      };
    }
    case "votes-ignored": {
      const { first, second, votes } = facts;
      return {
        text:
          `candidate ${first.from} gets the vote of every node in term ${first.term}, but campaigns again instead ` +
          "of leading",
        proof: [
          [first, `it campaigns in term ${first.term}`],
          ...votes.map((vote) => [vote, "a granted vote"] as const),
          [second, `it campaigns in term ${second.term}`],
        ],
      };
    }
    case "vote-refused": {
      const { campaign, refusal, request } = facts;
      return {
        text: `node ${refusal.from} refuses candidate ${request.from} in term ${request.term}, although it has not ` +
          "voted in that term and the candidate's log ends in a later term than its own",
        proof: [
          [request, "the request, with the candidate's last entry"],
          [refusal, "the refusal"],
          [campaign, `the next campaign of node ${refusal.from}, with its own last entry`],
        ],
      };
    }
    case "follower-left-behind": {
      const { append, heartbeat, waitedMs } = facts;
      return {
        text: `node ${heartbeat.to} does not get the last entry of leader ${append.from} within ${waitedMs} ms ` +
          "without faults or new commands",
        proof: [
          [append, `the leader's last append with entries${append.deliveries === 0 ? ", which is lost" : ""}`],
          [heartbeat, "the leader's last message to the follower"],
        ],
      };
    }
  }
}
