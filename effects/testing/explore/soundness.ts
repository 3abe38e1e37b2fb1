// Verifies after a search that its two reductions, discarding stale messages and merging symmetric states, were sound
// for the reducer under test. Both are checked on every host and message that the search encountered.
import type { PeerMessage } from "../../../core/message.ts";
import { hostKey } from "./host_key.ts";
import { canonical } from "./canonical.ts";
import { type Permutation, permuteHost, permuteInput, permuteMessage } from "./permute.ts";
import { runInput } from "./run_input.ts";
import type { Transitions } from "./transitions.ts";

/** Returns why discarding stale messages is unsound, or null if it is sound. */
export function whyDiscardIsUnsound(transitions: Transitions): string | null {
  const { term, campaigns, from, next } = transitions;
  for (let i = 0; i < transitions.size; i++) {
    const before = from.items[i];
    const after = next.items[i];
    const lowersTerm = term.items[after] < term.items[before];
    const resumesCampaign = term.items[after] === term.items[before] &&
      campaigns.items[after] > campaigns.items[before];
    if (lowersTerm || resumesCampaign) return "a node returns to an earlier term or a finished campaign";
  }
  return findReactionToStale(transitions);
}

// A discarded message must have no effect on its receiver.
function findReactionToStale(transitions: Transitions): string | null {
  const { hosts, inputs, rules, to } = transitions;
  const byNode: number[][] = [];
  for (let input = 0; input < inputs.size; input++) {
    if (to.items[input] >= 0) (byNode[to.items[input]] ??= []).push(input);
  }
  const { size } = hosts; // the loop itself adds hosts
  for (let number = 0; number < size; number++) {
    const host = hosts.at(number);
    for (const message of byNode[host.id - 1] ?? []) {
      if (!transitions.isStale(message, number)) continue;
      const input = inputs.at(message);
      if (input.type !== "deliver") continue;
      const [after, outbox] = rules.step(host.node, input.message);
      if (after === host.node && outbox.length === 0) continue;
      const { host: outcome, sent } = runInput(host, input, rules);
      if (sent.length > 0 || hostKey(outcome) !== hostKey(host)) {
        return `node ${host.id} reacts to a ${input.message.type} of term ${input.message.term} in term ${host.node.term}`;
      }
    }
  }
  return null;
}

/** Returns why nodes are not interchangeable, or null if they are. */
export function whyNotSymmetric(transitions: Transitions, renamings: readonly Permutation[]): string | null {
  const { hosts, inputs, from, by, next, rules } = transitions;
  const { size } = transitions;
  for (let i = 0; i < size && renamings.length > 1; i++) {
    // Each transition is checked under one renaming other than the identity, taken in rotation.
    const names = renamings[1 + i % (renamings.length - 1)];
    const interrupted = by.items[i] < 0;
    // See `Transitions.by` for the encoding.
    const input = inputs.at(interrupted ? -1 - by.items[i] : by.items[i]);
    const outcome = runInput(permuteHost(names, hosts.at(from.items[i])), permuteInput(names, input), rules, {
      interrupted,
    });
    const sent = sentBy(transitions, i).map((message) => canonical(permuteMessage(names, message))).sort();
    const isSame = hostKey(outcome.host) === hostKey(permuteHost(names, hosts.at(next.items[i]))) &&
      `${outcome.sent.map(canonical).sort()}` === `${sent}`;
    if (!isSame) return `the effect of ${input.type} on node ${outcome.host.id} depends on node IDs`;
  }
  return null;
}

function sentBy({ sent, sentFrom, inputs }: Transitions, transition: number): readonly PeerMessage[] {
  const numbers = sent.items.subarray(sentFrom.items[transition], sentFrom.items[transition + 1]);
  return [...numbers].flatMap((number) => {
    const input = inputs.at(number);
    return input.type === "deliver" ? [input.message] : [];
  });
}
