/**
 * The read loop of a connection.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Logger } from "../../logging/logger.ts";
import { reasonOf } from "../../problem.ts";
import type { Connection } from "./connection.ts";
import type { Socket } from "./socket.ts";

/** Feeds data from `socket` to `connection` until either closes. Never rejects. */
export async function pump(socket: Pick<Socket, "read">, connection: Connection, log: Logger): Promise<void> {
  let reason = "the peer closed the connection";
  try {
    while (!connection.closed) {
      const chunk = await socket.read();
      if (O.isNone(chunk)) break;
      feed(connection, chunk.value, log);
    }
  } catch (error) {
    reason = reasonOf(error);
  }
  connection.finish(reason);
}

// The connection itself never throws, but the transport handler might.
function feed(connection: Connection, chunk: Uint8Array, log: Logger): void {
  try {
    connection.feed(chunk);
  } catch (error) {
    const reason = reasonOf(error);
    log.log("error", "Failed to handle data from a peer.", { reason });
    connection.close(reason);
  }
}
