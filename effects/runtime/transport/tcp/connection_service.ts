/**
 * The protocol that runs on a connection after the handshake.
 *
 * @module
 */
import type { Packet } from "./packet.ts";

/** Handles the packets that follow the handshake. */
export interface ConnectionService {
  packet(packet: Packet): void;
  /** Called after all packets of one socket read have been delivered. */
  readDone(): void;
  /** Called when a socket write starts. */
  writing(): void;
  /** Reports how many messages were written and how many were lost. */
  sent(written: number, lost: number): void;
  /** Always the last callback. */
  closed(reason: string): void;
}
