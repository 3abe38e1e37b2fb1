// Wraps a transport so that a paused process receives nothing and a crashed process sends nothing.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { decodeRefusal } from "../../../runtime/transport/refusal.ts";
import type { OpenTransport, Transport, TransportHandler } from "../../../runtime/transport/transport.ts";
import type { Gate } from "./gate.ts";

/** Callbacks from the transport to its host. */
export interface TransportHooks {
  /** Whether the host has crashed. */
  readonly dead: () => boolean;
  readonly released: (message: PeerMessage) => void;
  /** Called when a peer's message arrives. */
  readonly arrived: (from: NodeId) => void;
  /** Called when the node reports a peer for a protocol violation or a rolled-back data directory. */
  readonly accused: (from: NodeId, reason: string) => void;
  /** Called with the open transport, which the host closes when it crashes. */
  readonly opened: (transport: OpenTransport) => void;
}

export function gatedTransport(inner: Transport, gate: Gate, wire: TransportHooks): Transport {
  return {
    open: async (local, handler) => {
      const opened = await inner.open(local, gatedHandler(handler, gate, wire));
      if (E.isRight(opened)) wire.opened(opened.right);
      return E.map((transport: OpenTransport) => withHooks(transport, wire))(opened);
    },
  };
}

function gatedHandler(handler: TransportHandler, gate: Gate, wire: TransportHooks): TransportHandler {
  const alive = (work: () => void): void => gate.pass(() => wire.dead() || work());
  return {
    admit: (peer) => {
      if (wire.dead()) return E.left("The node is down.");
      const admitted = handler.admit(peer);
      // Simulated disks never roll back synced data, so this refusal is a false alarm.
      const refusal = E.isLeft(admitted) ? decodeRefusal(admitted.left) : undefined;
      if (refusal?.code === "RolledBack" && refusal.node === peer.id) wire.accused(peer.id, refusal.message);
      return admitted;
    },
    receive: (from, messages, violation) =>
      alive(() => {
        wire.arrived(from);
        handler.receive(from, messages, (reason) => {
          wire.accused(from, reason);
          violation(reason);
        });
      }),
    request: async (from, payload) => {
      await gate.passed();
      if (wire.dead()) return await new Promise(() => {});
      return await handler.request(from, payload);
    },
    offerSnapshot: (from, message, size) =>
      gate.frozen || wire.dead() ? E.left("The node is not responding.") : handler.offerSnapshot(from, message, size),
    snapshotReceived: (from, message) => alive(() => handler.snapshotReceived(from, message)),
    unreachable: (peer) => alive(() => handler.unreachable(peer)),
  };
}

function withHooks(transport: OpenTransport, wire: TransportHooks): OpenTransport {
  const released = (message: PeerMessage): void => {
    if (!wire.dead()) wire.released(message);
  };
  return {
    address: transport.address,
    setPeers: (addresses) => transport.setPeers(addresses),
    send: (message) => {
      released(message);
      transport.send(message);
    },
    flush: (peers) => transport.flush(peers),
    request: (to, payload, signal, unsent) => transport.request(to, payload, signal, unsent),
    sendSnapshot: (message, file, signal) => {
      released(message);
      return transport.sendSnapshot(message, file, signal);
    },
    counters: () => transport.counters(),
    violations: () => transport.violations(),
    close: () => transport.close(),
  };
}
