// State shared by all connections of a TCP transport.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { LogFields, Logger } from "../../../base/logging/logger.ts";
import { limitRecentRepeats } from "../../../base/logging/repeats.ts";
import { randomName } from "../../../base/random/random.ts";
import type { Address } from "../../storage/storage.ts";
import { FORMATS } from "../../../wire/version.ts";
import { connectionAbilities, type ConnectionWatcher } from "../abilities.ts";
import { Counters, Reachability } from "../peer_state.ts";
import type { TransportLimits } from "../limits.ts";
import type { LocalNode, TransportHandler } from "../transport.ts";
import { ExitWatch } from "./exit_watch.ts";
import type { ConnectionKind, Introduction } from "./handshake.ts";

/** The local node, its handler, and the transport's limits and counters. */
export interface TransportContext {
  readonly local: LocalNode;
  readonly handler: TransportHandler;
  readonly watcher: ConnectionWatcher | undefined;
  readonly exits: ExitWatch;
  readonly limits: TransportLimits;
  readonly counters: Counters;
  readonly reachability: Reachability;
  /** A random name for this process, as 16 hex digits. */
  readonly session: string;
  /** Snapshots that are being verified and synced. A new offer from the same peer waits for them. */
  readonly finishing: Map<NodeId, Promise<void>>;
  /** This node's advertised address. */
  readonly address: Option<Address>;
  /** A logger that suppresses repeats, for events that recur on every reconnect. */
  readonly log: Logger;
}

/** How long identical log events are suppressed. */
const REPEAT_MS = 600_000;

/** Creates a context. The address is filled in once the listener is bound. */
export function newContext(local: LocalNode, handler: TransportHandler, limits: TransportLimits): TransportContext {
  const { clock, logger } = local;
  const watcher = connectionAbilities(handler).watch();
  return {
    local,
    handler,
    watcher,
    exits: new ExitWatch(watcher),
    limits,
    counters: new Counters(),
    reachability: new Reachability(clock, limits.unreachableEveryMs, (peer) => handler.unreachable(peer)),
    session: randomName(local.random),
    finishing: new Map(),
    address: O.none,
    log: limitRecentRepeats(logger, { clock, everyMs: REPEAT_MS, key: sameFields }, 2 * REPEAT_MS),
  };
}

/** Builds this node's introduction for a connection with node `to`. */
export function introduce(context: TransportContext, to: NodeId, kind: ConnectionKind): Introduction {
  const { local: { cluster, id, incarnation, last = 0, profile }, session, address } = context;
  const { minor } = FORMATS.handshake.newest;
  return { kind, cluster, from: id, to, incarnation, session, address, last, minor, profile: profile?.(to) };
}

function sameFields(level: string, message: string, fields: LogFields | undefined): string {
  return `${level} ${message} ${JSON.stringify(fields)}`;
}
