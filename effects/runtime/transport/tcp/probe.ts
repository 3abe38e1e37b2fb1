// Sends a probe: one packet and its answer on a short-lived connection, without a handshake. Discovery asks other
// processes about their cluster this way, and `silence.ts` checks whether a silent peer still runs.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { reasonOf } from "../../../base/problem.ts";
import type { Address } from "../../storage/storage.ts";
import { Connection, pump } from "./connection.ts";
import { dialFirst } from "./resolver.ts";
import type { Network } from "./socket.ts";
import { UNASSIGNED_ID } from "./handshake.ts";
import type { TransportContext } from "./transport_context.ts";

/** Resolves with the answer, or with the error on the left. Gives up after the handshake timeout or on `closing`. */
export async function probe(
  { limits, local: { clock }, log }: TransportContext,
  network: Pick<Network, "dial" | "resolve">,
  { address, closing, payload }: { readonly address: Address; readonly payload: string; readonly closing: AbortSignal },
): Promise<Either<string, string>> {
  const deadline = new AbortController();
  const abort = (): void => deadline.abort();
  let cancel = ignore;
  closing.addEventListener("abort", abort);

  let result: Either<string, string> = E.left("no answer to the probe; check the peer's version and TLS settings");
  try {
    closing.throwIfAborted();
    const addresses = network.resolve ? await network.resolve(address, closing) : [address];
    cancel = clock.after(limits.handshakeMs, abort);
    const socket = await dialFirst(network, { addresses, id: UNASSIGNED_ID }, clock, deadline.signal);

    const connection: Connection = new Connection(socket, limits, {
      packet(packet): void {
        if (!socket.certifies(UNASSIGNED_ID)) result = E.left("the peer does not have the shared peer certificate");
        else if (packet.type === "Probe") result = E.right(packet.payload);
        else if (packet.type === "Refusal") result = E.left(packet.reason);
        close();
      },
      readDone: ignore,
      writing: ignore,
      sent: ignore,
      violated: ignore,
      closed: ignore,
    });
    const close = (): void => connection.close("the probe has ended");
    deadline.signal.addEventListener("abort", close);
    if (deadline.signal.aborted) close();

    connection.out.packet({ type: "Probe", payload });
    connection.out.flush();
    await pump(socket, connection, log);
    return result;
  } catch (error) {
    return E.left(deadline.signal.aborted ? "the connection attempt timed out" : reasonOf(error));
  } finally {
    cancel();
    closing.removeEventListener("abort", abort);
  }
}

function ignore(): void {}
