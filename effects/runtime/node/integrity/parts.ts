/**
 * The dependencies that the integrity components share.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Logger } from "../../logging/logger.ts";
import type { OpenStorage } from "../../storage/storage.ts";
import type { OpenTransport } from "../../transport/transport.ts";
import type { Engine } from "../engine.ts";
import type { Applier } from "../machine/applier.ts";
import type { MachineSnapshots } from "../machine/machine_snapshots.ts";
import type { StateMachine } from "../state_machine.ts";
import { encodeRequest, type IntegrityRequest } from "./protocol.ts";

export interface IntegrityParts {
  readonly engine: Engine;
  readonly machine: Pick<StateMachine<never, never>, "digest">;
  readonly applier: Pick<
    Applier<never, never, never, never>,
    "corruption" | "dequeued" | "index" | "isRestoring" | "repair" | "suspendIfCorrupt" | "whenAtRest"
  >;
  readonly snapshots: Pick<MachineSnapshots<never, never, never, never>, "failed" | "fileWith" | "isMaking" | "scrub">;
  readonly storage: OpenStorage;
  readonly transport: () => OpenTransport | null;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborts when the node stops. */
  readonly signal: AbortSignal;
  /** The minimum time between checks. 0 disables them. */
  readonly checkMs: number;
  /** Identifies the software versions. Only nodes with the same value compare digests. */
  readonly versions: string;
  /** Whether all members have been upgraded to a release whose replicas are comparable. */
  readonly isComparable: () => boolean;
  /** The other members that understand integrity requests. */
  readonly peers: () => readonly NodeId[];
  /** Reports an ongoing problem of node `id` to `doctor` and `status`. */
  readonly alert: (id: NodeId, what: string) => void;
}

const TIMEOUT_MS = 3000;

/** Sends a request to a peer. Resolves with null if there is no response in time. */
export async function ask(
  { clock, transport }: IntegrityParts,
  peer: NodeId,
  request: IntegrityRequest,
): Promise<Bytes | null> {
  const timeout = new AbortController();
  const cancel = clock.after(TIMEOUT_MS, () => timeout.abort());
  const response = await transport()?.request(peer, encodeRequest(request), timeout.signal);
  cancel();
  return O.toNullable(response ?? O.none);
}
