/** Peers of earlier versions. */
import type { Transport } from "../../../effects/runtime/transport/transport.ts";

/** Wraps a transport so that the peers in `old` appear to use handshake version 1.`minor`. */
export function among(transport: Transport, old: ReadonlySet<number>, minor = 0): Transport {
  return {
    open: (local, handler) =>
      transport.open(local, {
        admit: (peer) => handler.admit(old.has(peer.id) ? { ...peer, minor } : peer),
        receive: (from, messages, violation) => handler.receive(from, messages, violation),
        request: (from, payload) => handler.request(from, payload),
        offerSnapshot: (from, message, size) => handler.offerSnapshot(from, message, size),
        snapshotReceived: (from, message) => handler.snapshotReceived(from, message),
        unreachable: (peer) => handler.unreachable(peer),
      }),
  };
}
