// Verifies after a search that its two reductions, discarding stale messages and merging symmetric states, were sound
// for the reducer under test. Both are checked on every host and message that the search encountered.
import type { PeerMessage } from "../../../core/message.ts";
import { hostKey } from "./host_key.ts";
import { canonical } from "./canonical.ts";
import { type Permutation, permuteHost, permuteInput, permuteMessage } from "./permute.ts";
import { runInput } from "./run_input.ts";
import type { Transitions } from "./transitions.ts";
import type { NodeId } from "../../../core/entry.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { Host } from "../../host/pure_host.ts";
import type { HostRules } from "./host_outcome.ts";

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

/** A discarded message must have no effect on its receiver. */
function findReactionToStale(transitions: Transitions): string | null {
  const { hosts, inputs, rules } = transitions;
  const byReceiver = messagesByReceiver(transitions);
  for (let number = 0; number < hosts.size; number++) {
    const host = hosts.at(number);
    for (const message of byReceiver.get(host.id) ?? []) {
      if (!transitions.isStale(message, number)) continue;
      const input = inputs.at(message);
      if (input.type !== "deliver" || !reactsTo(host, input.message, rules)) continue;
      return `node ${host.id} reacts to a ${input.message.type} of term ${input.message.term} in term ${host.node.term}`;
    }
  }
  return null;
}

/** The numbers of the inputs that are messages. */
function messagesByReceiver({ inputs }: Transitions): ReadonlyMap<NodeId, readonly number[]> {
  const byReceiver = new Map<NodeId, number[]>();
  for (let number = 0; number < inputs.size; number++) {
    const input = inputs.at(number);
    if (input.type === "deliver") pushTo(byReceiver, input.message.to, number);
  }
  return byReceiver;
}

function reactsTo(host: Host, message: PeerMessage, rules: HostRules): boolean {
  // Running the reducer alone is much cheaper, and settles nearly every case.
  const [after, outbox] = rules.step(host.node, message);
  if (after === host.node && outbox.length === 0) return false;
  const outcome = runInput(host, { type: "deliver", message }, rules);
  return outcome.sent.length > 0 || hostKey(outcome.host) !== hostKey(host);
}

/** Returns why nodes are not interchangeable, or null if they are. */
export function whyNotSymmetric(transitions: Transitions, renamings: readonly Permutation[]): string | null {
  const { hosts, from, next, rules } = transitions;
  const others = renamings.slice(1); // the first one is the identity
  if (others.length === 0) return null;
  for (let i = 0; i < transitions.size; i++) {
    // Each transition is checked under one renaming, taken in rotation.
    const names = others[i % others.length];
    const { input, interrupted } = transitions.inputOf(i);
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
