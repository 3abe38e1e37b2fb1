// Decides when an outbound connection is dead.
//
// Under a long election timeout, a silent peer may only be blocked, and keeps its connection for that long. But a
// connection that a firewall has forgotten is silent too, and would cost an election. Only in that case does the peer
// answer on a new connection.
import * as E from "fp-ts/lib/Either.js";
import { wait } from "../../../base/clock/clock.ts";
import type { NodeLimits } from "../abilities.ts";
import { DEFAULT_LIMITS } from "../limits.ts";
import { PROBE_REFUSED } from "../refusal.ts";
import type { DialTarget } from "./dialed_connection.ts";
import { UNASSIGNED_ID } from "./handshake.ts";
import { SilenceTimeout } from "./keepalive.ts";
import { probe } from "./probe.ts";
import type { Network } from "./socket.ts";
import type { TransportContext } from "./transport_context.ts";

/** With the time for the check, a dead connection lasts no longer than under the default limit. */
const CHECK_AFTER_MS = DEFAULT_LIMITS.silenceMs - DEFAULT_LIMITS.aliveMs;

/** Calls `dead` if sent data goes unanswered for `silenceMs`, or while the peer demonstrably runs. */
export class SilenceWatch {
  readonly #limit: SilenceTimeout;
  readonly #suspicion: SilenceTimeout | undefined;
  #check: AbortController | undefined;

  constructor(context: TransportContext, target: DialTarget, dead: () => void) {
    const { clock } = context.local;
    const { isSilenceRaised, silenceMs }: NodeLimits = context.limits;
    this.#limit = new SilenceTimeout(clock, silenceMs, dead);
    if (!isSilenceRaised) return;
    this.#suspicion = new SilenceTimeout(clock, CHECK_AFTER_MS, async () => {
      if (this.#check !== undefined) return;
      this.#check = new AbortController();
      const { signal } = this.#check;
      await untilPeerRuns(context, target, signal);
      if (!signal.aborted) dead();
    });
  }

  /** Call when data is sent. */
  expect(): void {
    this.#limit.expect();
    this.#suspicion?.expect();
  }

  received(): void {
    this.#limit.received();
    this.#suspicion?.received();
    this.#check?.abort();
    this.#check = undefined;
  }

  stop(): void {
    this.#limit.stop();
    this.#suspicion?.stop();
    this.#check?.abort();
  }
}

/** The first answer may mark the end of a block. Before the second one, the peer has had to send its keepalive. */
async function untilPeerRuns(context: TransportContext, target: DialTarget, signal: AbortSignal): Promise<void> {
  let answers = 0;
  while (!signal.aborted) {
    if (await isAnswering(context, target, signal)) answers++;
    if (answers === 2) return;
    await wait(context.limits.aliveMs, context.local.clock, signal);
  }
}

/** A `Hello` would replace the existing connection, so this sends an empty probe. */
async function isAnswering(
  context: TransportContext,
  { address, id, network }: DialTarget,
  closing: AbortSignal,
): Promise<boolean> {
  let hasOwnCertificate = false;
  const dial: Network["dial"] = async (to, _anyId, signal) => {
    const socket = await network.dial(to, id, signal);
    // Such a peer refuses probes, but it has just completed a TLS handshake.
    hasOwnCertificate = !socket.certifies(UNASSIGNED_ID);
    if (hasOwnCertificate) socket.close();
    return socket;
  };
  const resolve = network.resolve?.bind(network);
  const answer = await probe(context, { dial, resolve }, { address, closing, payload: "" });
  return E.isRight(answer) || answer.left === PROBE_REFUSED || hasOwnCertificate;
}
