// Connects a node's transport to its simulated process (`machine.ts`). A gate holds back all work of a process while it
// is paused.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import { ABILITIES } from "../../../base/abilities.ts";
import {
  connectionAbilities,
  type ConnectionWatcher,
  type DeclaringHandler,
} from "../../../runtime/transport/abilities.ts";
import { decodeRefusal } from "../../../runtime/transport/refusal.ts";
import type { OpenTransport, TransportHandler } from "../../../runtime/transport/transport.ts";
import type { Gate } from "./gate.ts";
import type { PeerMessage } from "../../../../core/message.ts";

/** What a simulation learns from a node's incoming traffic. */
export interface TrafficHooks {
  /** Called when a peer's message arrives. */
  readonly arrived?: (from: NodeId) => void;
  /** Called when the node reports a peer for a protocol violation or a rolled-back data directory. */
  readonly accused?: (from: NodeId, reason: string) => void;
}

/** Delays each call of `handler` while the process is paused, and drops it once the process is dead. */
export function gatedHandler(
  handler: TransportHandler,
  gate: Gate,
  isDead: () => boolean,
  { accused, arrived }: TrafficHooks,
): DeclaringHandler {
  const whileAlive = (work: () => void): void =>
    gate.pass(() => {
      if (!isDead()) work();
    });
  const abilities = connectionAbilities(handler);
  const watch = (): ConnectionWatcher | undefined => {
    const watcher = abilities.watch();
    return watcher && {
      closed: (peer) => whileAlive(() => watcher.closed(peer)),
      exited: (peer) => whileAlive(() => watcher.exited(peer)),
      outboundClosed: (peer) => whileAlive(() => watcher.outboundClosed(peer)),
    };
  };
  return {
    [ABILITIES]: { ...abilities, watch },
    admit: (peer) => {
      if (isDead()) return E.left("The node is down.");
      const admitted = handler.admit(peer);
      const refusal = E.isLeft(admitted) ? decodeRefusal(admitted.left) : undefined;
      if (refusal?.code === "RolledBack" && refusal.node === peer.id) accused?.(peer.id, refusal.message);
      return admitted;
    },
    receive: (from, messages, violation) =>
      whileAlive(() => {
        arrived?.(from);
        handler.receive(from, messages, (reason) => {
          accused?.(from, reason);
          violation(reason);
        });
      }),
    request: async (from, payload) => {
      await gate.passed();
      // A dead process never answers.
      return await (isDead() ? new Promise(() => {}) : handler.request(from, payload));
    },
    offerSnapshot: (from, message, size) =>
      gate.frozen || isDead() ? E.left("The node is not responding.") : handler.offerSnapshot(from, message, size),
    snapshotReceived: (from, message) => whileAlive(() => handler.snapshotReceived(from, message)),
    unreachable: (peer) => whileAlive(() => handler.unreachable(peer)),
  };
}

/** Makes `transport` call `onSend` before it sends a message or a snapshot. */
export function reportSends(transport: OpenTransport, onSend: (message: PeerMessage) => void): void {
  const send = transport.send.bind(transport);
  const sendSnapshot = transport.sendSnapshot.bind(transport);
  transport.send = (message) => {
    onSend(message);
    send(message);
  };
  transport.sendSnapshot = (message, file, signal) => {
    onSend(message);
    return sendSnapshot(message, file, signal);
  };
}
