// The state of a test cluster, and the options that create it.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { entryAt, type NodeId, ORIGIN, proposal } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { type Options, options as validateOptions } from "../../../core/options.ts";
import { step } from "../../../core/step.ts";
import { type DurableState, EMPTY_DISK, type Host } from "../../host/pure_host.ts";
import type { Check } from "../invariants/check.ts";
import { allChecks } from "../invariants/all_checks.ts";
import { oneLeaseAtATime } from "../invariants/fitness.ts";
import type { Link } from "../../recorder/mod.ts";
import type { History } from "./history.ts";

/** Options for `createCluster`. */
export interface TestClusterOptions {
  /** Seeds election timeouts and message latencies. Default: 1. */
  readonly seed?: number;
  /**
   * Raft options for every node. `NODE_OPTIONS` selects the rules of `startNode`. Default: `DEFAULT_OPTIONS`, whose
   * election timeout is 10 to 19 ticks.
   */
  readonly raft?: Partial<Options>;
  /** How many ticks a message takes, as a number or an inclusive range. Default: 0. */
  readonly latency?: number | readonly [min: number, max: number];
  /** The number of extra nodes that run outside the initial configuration, to be added later. Default: 0. */
  readonly spares?: number;
  /** Initial disk contents by node ID. Default: empty disks. */
  readonly disks?: Readonly<Record<NodeId, InitialDisk>>;
  /** The reducer under test. Default: `step`. */
  readonly step?: typeof step;
  /**
   * Creates the invariant checks. It is called again for each fork of the run. Default: `allChecks` and
   * `oneLeaseAtATime`.
   */
  readonly checks?: () => readonly Check[];
}

/** A node's persistent state at its first start. */
export interface InitialDisk {
  /** The term of each log entry, from index 1. An entry's command is `"index/term"`. Default: no entries. */
  readonly log?: readonly number[];
  /** The current term. Default: the last entry's term. */
  readonly term?: number;
  /** The vote in that term. Default: none. */
  readonly vote?: NodeId;
  /** The commit index. Default: 0. */
  readonly commit?: number;
}

/** A message in flight. */
export interface Packet {
  /** Identifies the packet within its run. */
  readonly id: number;
  /** The peer message that the packet carries. */
  readonly message: PeerMessage;
  /** The tick at which it was sent. */
  readonly sentAt: number;
  /** The tick at which it arrives. */
  readonly dueAt: number;
}

/** Validated options. */
export interface Config {
  readonly seed: number;
  readonly raft: Options;
  readonly latency: readonly [min: number, max: number];
  readonly step: typeof step;
  readonly checks: () => readonly Check[];
}

/** Everything that changes during a run. */
export interface State {
  readonly config: Config;
  readonly now: number;
  /** Node `id` is at position `id - 1`. A crashed host keeps its last state. */
  readonly hosts: readonly Host[];
  readonly crashed: readonly NodeId[];
  readonly blocked: readonly Link[];
  readonly inFlight: readonly Packet[];
  readonly packetCount: number;
  readonly proposalCount: number;
  readonly history: History;
}

/** The state before any node has started. Throws if an option is invalid. */
export function emptyState(options: TestClusterOptions): State {
  const { seed = 1, latency = 0, checks = () => [...allChecks(), oneLeaseAtATime()] } = options;
  const [min, max] = typeof latency === "number" ? [latency, latency] : latency;
  requireInteger("seed", seed, 0);
  requireInteger("latency", min, 0);
  requireInteger("maximum latency", max, min);
  const raft = validateOptions(options.raft);
  if (E.isLeft(raft)) throw new RangeError(raft.left.message);
  return {
    config: { seed, raft: raft.right, latency: [min, max], step: options.step ?? step, checks },
    now: 0,
    hosts: [],
    crashed: [],
    blocked: [],
    inFlight: [],
    packetCount: 0,
    proposalCount: 0,
    history: null,
  };
}

/** Builds the disk that `initial` describes. */
export function initialDisk(initial: InitialDisk | undefined): DurableState {
  if (initial === undefined) return EMPTY_DISK;
  const { log = [], term = log.at(-1) ?? 0, vote, commit = 0 } = initial;
  log.forEach((entryTerm, i) => requireInteger(`the term of entry ${i + 1}`, entryTerm, log[i - 1] ?? 1));
  requireInteger("term", term, log.at(-1) ?? 0);
  requireInteger("commit", commit, 0);
  const entries = log.map((term, i) => entryAt(proposal(new TextEncoder().encode(`${i + 1}/${term}`)), i + 1, term));
  return { hardState: { term, vote: O.fromNullable(vote), commit }, log: Log.of(ORIGIN, entries), snapshot: null };
}

/** Throws unless `value` is an integer of at least `min`. */
export function requireInteger(name: string, value: number, min: number): void {
  if (Number.isSafeInteger(value) && value >= min) return;
  const got = typeof value === "number" ? value : JSON.stringify(value);
  throw new RangeError(`${name} must be an integer of at least ${min}, got ${got}`);
}
