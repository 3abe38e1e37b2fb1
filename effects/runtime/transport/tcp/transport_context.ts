/**
 * What every part of an open transport over TCP works with.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { LogFields, Logger } from "../../logging/logger.ts";
import { limitRepeats } from "../../logging/repeats.ts";
import { randomName } from "../../random/random.ts";
import type { Address } from "../../storage/storage.ts";
import { FORMATS } from "../../wire/version.ts";
import { Counters } from "../counters.ts";
import type { TransportLimits } from "../limits.ts";
import { Reachability } from "../reachability.ts";
import type { LocalNode, TransportHandler } from "../transport.ts";
import type { ConnectionKind, Introduction } from "./handshake.ts";

/** What every connection needs: this node, the handler of what arrives, and the limits. */
export interface TransportContext {
  readonly local: LocalNode;
  readonly handler: TransportHandler;
  readonly limits: TransportLimits;
  readonly counters: Counters;
  /** Which peers cannot be reached. */
  readonly reachability: Reachability;
  /** This run of the program: 16 hexadecimal digits. */
  readonly session: string;
  /** The snapshots of peers that are being completed: until that is done, none is accepted from the same peer. */
  readonly finishing: Map<NodeId, Promise<void>>;
  /** Where peers reach this node. */
  readonly address: Option<Address>;
  /** Takes every event, but equal ones only once in a while: what happens again with every attempt is said once. */
  readonly log: Logger;
}

/** An event with the same fields is written again after this long. */
const REPEAT_MS = 600_000;

/** The context of a node; where it is reached is not known yet. */
export function newContext(local: LocalNode, handler: TransportHandler, limits: TransportLimits): TransportContext {
  const { clock, logger } = local;
  return {
    local,
    handler,
    limits,
    counters: new Counters(),
    reachability: new Reachability(clock, limits.unreachableEveryMs, (peer) => handler.unreachable(peer)),
    session: randomName(local.random),
    finishing: new Map(),
    address: O.none,
    log: limitRepeats(logger, { clock, everyMs: REPEAT_MS, key: sameFields }),
  };
}

/** What this node says of itself on a connection to `to`. */
export function introduce(context: TransportContext, to: NodeId, kind: ConnectionKind): Introduction {
  const { local: { cluster, id, incarnation, last = 0, profile }, session, address } = context;
  const { minor } = FORMATS.handshake.newest;
  return { kind, cluster, from: id, to, incarnation, session, address, last, minor, profile: profile?.(to) };
}

function sameFields(level: string, message: string, fields: LogFields | undefined): string {
  return `${level} ${message} ${JSON.stringify(fields)}`;
}
