// The reducer as a subject of `fuzzRaft`.
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../core/configuration.ts";
import { DEFAULT_OPTIONS, type Message, type Options, type PeerMessage, proposal, step } from "../../../core/mod.ts";
import {
  bootHost,
  drainHost,
  type DurableState,
  EMPTY_DISK,
  type HostStep,
  isForPeer,
  runEffects,
} from "../../../effects/host/pure_host.ts";
import type { FuzzedNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { right } from "../../support/either.ts";

export function reducerNode(
  options: Partial<Options> = {},
  reducer: typeof step = step,
): (host: RaftHost) => FuzzedNode {
  return ({ apply, id, peers, random, send, store }) => {
    const machine = { index: 0, term: 0, configuration: { ...NO_MEMBERS, voters: [id, ...peers].sort() } };
    const stored = store.get<() => DurableState>("disk")?.() ?? EMPTY_DISK;
    const settings = { id, options: { ...DEFAULT_OPTIONS, heartbeatTick: 3, ...options } };
    const [started, outbox] = right(bootHost(settings, stored, machine));
    let host = started;
    const finish = (work: HostStep): void => {
      const [after, sent] = drainHost(work, reducer);
      store.set("disk", () => after.disk); // immutable, so the closure saves a copy
      for (const { data, index } of after.disk.log.slice(host.machine.index + 1, after.machine.index)) {
        apply(index, data);
      }
      for (const message of sent) {
        if (isForPeer(message, id)) send(message.to, { open: () => message, ...asTinyKv(message) });
      }
      host = after;
    };
    const input = (message: Message): void => finish([host, [message], []]);
    finish(runEffects(host, outbox));
    return {
      tick: () => input({ type: "Tick", random: random() }),
      receive: ({ open }) => input(open()),
      propose: (command) =>
        input({ type: "Propose", ticket: 0, entries: [proposal(new TextEncoder().encode(command))] }),
    };
  };
}

/** A native log would be checked against the reducer itself, so the log gets another implementation's fields. */
function asTinyKv(message: PeerMessage): object {
  const { from, term, to, type } = message;
  const header = { msg_type: `Msg${type}`, to, from, term };
  switch (type) {
    case "RequestVote":
    case "RequestPreVote":
      return { ...header, index: message.last.index, log_term: message.last.term };
    case "RequestVoteResponse":
    case "RequestPreVoteResponse":
      return { ...header, reject: !message.granted };
    case "Append": {
      const entries = message.entries.map(({ data, index, term }) => ({ index, term, data: data.join() }));
      return { ...header, index: message.prev.index, log_term: message.prev.term, entries, commit: message.commit };
    }
    case "AppendResponse":
      return { ...header, index: message.index, reject: O.isSome(message.hint) };
    case "Heartbeat":
      return { ...header, commit: message.commit };
    case "HeartbeatResponse":
      return header;
    default:
      return { ...header, msg_type: "MsgPropose" };
  }
}
