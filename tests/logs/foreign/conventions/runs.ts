// Random runs of the reducer or of a mutant, as the RPCs of Figure 2.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { entryAt, ORIGIN } from "../../../../core/entry.ts";
import {
  type Append,
  bootstrap,
  DEFAULT_OPTIONS,
  type Entry,
  type EntryId,
  type Message,
  type Node,
  type PeerMessage,
  proposal,
  type RequestPreVote,
  type RequestVote,
  step,
} from "../../../../core/mod.ts";
import { isNewer } from "../../../../effects/checks/safety/leader_logs.ts";
import { forEachSent, isFromPeer } from "../../../../core/message_origin.ts";
import { LogFold } from "../../../../effects/logs/fold/log_fold.ts";
import type { Reducer } from "../../../../effects/debugger/public.ts";
import { FAULTS } from "../../../debugger/stories/faults.ts";

/** Returns an integer below `limit`. */
export type Random = (limit: number) => number;

export function randomFrom(seed: number): Random {
  let state = Math.imul(seed + 1, 0x9e3779b1);
  return (limit) => {
    state = Math.imul(state, 1664525) + 1013904223 | 0;
    return Math.floor((state >>> 0) / 2 ** 32 * limit);
  };
}

export interface Call {
  readonly id: number;
  readonly request: Append | RequestPreVote | RequestVote;
  readonly term: number;
  readonly isAccepted: boolean;
}

/** A handler runs, or its response reaches the caller. */
export interface Delivery {
  readonly call: Call;
  readonly isResponse: boolean;
}

/** What a node can state in its log: the voters, or a command that it applies. */
export type Fact =
  & { readonly node: number }
  & ({ readonly voters: readonly number[] } | { readonly index: number; readonly command: string });

export type Run = readonly (Delivery | Fact)[];

/** A run with loss, reordering, partitions and, if `resends`, appends that arrive again. */
export function randomRun(seed: number, reducer: Reducer = step, resends = true): readonly Delivery[] {
  const random = randomFrom(seed);
  const ids = seed % 3 === 0 ? [1, 2, 3, 4, 5] : [1, 2, 3];
  const fold = new LogFold("instant", reducer);
  const deliveries: Delivery[] = [];
  const network: { readonly message: PeerMessage; readonly call?: Call }[] = [];
  const input = (node: number, message: Message): readonly PeerMessage[] => {
    const sent: PeerMessage[] = [];
    for (const { outbox } of fold.take({ node, at: null, line: 0, happened: { kind: "message", message } })) {
      forEachSent(outbox, (one) => void (isFromPeer(one) && one.to !== node && sent.push(one)));
    }
    return sent;
  };
  const run = (node: number, message: Message): void =>
    void network.push(...input(node, message).map((message) => ({ message })));
  const deliver = ({ call, message }: typeof network[number]): void => {
    if (call !== undefined) deliveries.push({ call, isResponse: true });
    if (message.type !== "Append" && message.type !== "RequestVote") return run(message.to, message);
    const [reply] = input(message.to, message);
    const isAccepted = reply?.type === "RequestVoteResponse" ? reply.granted : reply?.type === "AppendResponse" &&
      message.type === "Append" && O.isNone(reply.hint) && reply.index >= message.prev.index + message.entries.length;
    const term = fold.nodes.get(message.to)?.term ?? 0;
    const handled = { id: deliveries.length + 1, request: message, term, isAccepted };
    deliveries.push({ call: handled, isResponse: false });
    // The reducer answers an outdated append with its commit index, which the paper's response cannot express.
    const isOutdated = reply?.type === "AppendResponse" && message.type === "Append" && O.isNone(reply.hint) &&
      reply.index !== message.prev.index + message.entries.length;
    if (reply !== undefined && !isOutdated) network.push({ message: reply, call: handled });
    if (resends && message.type === "Append" && random(8) === 0) network.push({ message });
  };
  for (const id of ids) {
    const state = bootstrap({ id, options: DEFAULT_OPTIONS }, ids);
    if (E.isRight(state)) fold.take({ node: id, at: null, line: 0, happened: { kind: "state", state: state.right } });
  }
  run(1 + random(ids.length), { type: "Campaign" });
  while (network.length > 0) deliver(network.splice(0, 1)[0]);
  let isolated = 0;
  for (let i = 0; i < 260; i++) {
    const [choice, node] = [random(100), 1 + random(ids.length)];
    const leaders = [...fold.nodes.values()].filter(({ role }) => role === "leader");
    if (choice < 4) run(node, { type: "Campaign" });
    else if (choice < 7) isolated = random(2) * node;
    else if (choice < 18 || network.length === 0) {
      const entries = [proposal(new TextEncoder().encode(`v${i}`))];
      for (const { id } of leaders) run(id, random(3) > 0 ? { type: "Propose", ticket: i, entries } : { type: "Beat" });
    } else {
      const [packet] = network.splice(random(4) === 0 ? random(network.length) : 0, 1);
      if (random(12) > 0 && ![packet.message.from, packet.message.to].includes(isolated)) deliver(packet);
    }
  }
  return deliveries;
}

/**
 * A test that calls one node after the other, each with a later election and the winner's entries. Its calls are in
 * their true order, although they are grouped by receiver. It ends with a heartbeat of a leader that it made up.
 */
export function scriptedRun(seed: number): Run {
  const random = randomFrom(seed);
  const [run, logs]: [Delivery[], Record<number, readonly Entry[]>] = [[], { 1: [], 2: [], 3: [] }];
  const call = (request: Call["request"], isAccepted: boolean): unknown =>
    run.push({ call: { id: run.length + 1, request, term: request.term, isAccepted }, isResponse: false });
  const lastOf = (node: number): EntryId => logs[node].at(-1) ?? ORIGIN;
  let to = 1 + random(3);
  for (let term = 1; term <= 3; term++) {
    to = 1 + to % 3;
    const from = 1 + (to + random(2)) % 3;
    const isGranted = !isNewer(lastOf(to), lastOf(from));
    call({ type: "RequestVote", from, to, term, last: lastOf(from), transfer: false }, isGranted);
    for (let appends = isGranted ? 1 + random(3) : 0; appends > 0; appends--) {
      const entries = [...logs[from], entryAt(proposal(Uint8Array.of(0x61 + term)), logs[from].length + 1, term)];
      logs[to] = logs[from] = entries;
      call({ type: "Append", from, to, term, prev: ORIGIN, entries, commit: 0 }, true);
    }
  }
  call({ type: "Append", from: 5, to, term: 9, prev: ORIGIN, entries: [], commit: 0 }, true);
  return run;
}

function fault(name: string): Reducer {
  return FAULTS.find((one) => one.name === name)!.step;
}

/** Mutants by the rule that exposes them. */
export const MUTANTS: Readonly<Record<string, Reducer>> = {
  "vote-for-stale-log": fault("votes are granted without comparing logs"),
  "two-votes": fault("a second vote in the same term"),
  "commit-without-majority": (node, message) => {
    const isEager = node.role === "leader" && message.type === "Propose";
    return step(isEager ? { ...node, commit: node.log.last.index } as Node : node, message);
  },
  "false-ack": (node, message) => {
    const [after, outbox] = step(node, message);
    if (message.type !== "Append" || message.term < node.term || message.prev.index <= node.log.last.index) {
      return [after, outbox];
    }
    const { entries, from: to, prev, term, to: from } = message;
    const index = prev.index + entries.length;
    return [after, [{ type: "Send", message: { type: "AppendResponse", from, to, term, index, hint: O.none } }]];
  },
};
