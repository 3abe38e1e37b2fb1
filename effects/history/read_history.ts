// `readHistory`, which returns what a node would give its state machine after a restart: a snapshot and the commands
// after it. `read_source.ts` reads the files, and this file turns their log entries into commands.
import * as E from "fp-ts/lib/Either.js";
import { fileURLToPath } from "node:url";
import { type Bytes, type Entry, isConfChange, NO_BYTES } from "../../core/entry.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { decodeOrThrow } from "../base/options/decode.ts";
import type { Codec } from "../machine/state_machine.ts";
import { HISTORY_OPTIONS } from "../runtime/node/contract/option_table.ts";
import { firstSessionLimitsIn, updateIn } from "../runtime/node/state/switch_entries.ts";
import { ApplyBatch } from "../runtime/node/replica/apply_batch.ts";
import { SystemState } from "../runtime/node/state/system_state.ts";
import { formatValue } from "../../core/arguments/format_value.ts";
import { reasonOf } from "../base/problem.ts";
import { COMMAND_CODEC } from "../embedded/mod.ts";
import type { SessionLimits } from "../runtime/session/limits.ts";
import { unreadable } from "./locate.ts";
import type { NodeHistory } from "./node_history.ts";
import { COPY_AGAIN, readSource, type Source } from "./read_source.ts";
import { isFenceData, OF_REPLICATE } from "./built_in_machines.ts";

type Settings = NonNullable<Parameters<typeof readHistory>[1]>;

/**
 * Reads the snapshot and the commands of a node that runs `stateMachineOf`, for the option `history` of `checkMachine`.
 * `path` is the directory of its `fileStorage`, the parent of that directory, or a backup.
 *
 * It needs only permission to read, and neither changes nor locks anything. If the files are damaged, it returns the
 * valid prefix, and warns on the console. See `docs/reference/machines.md#readhistory`.
 *
 * ```ts ignore
 * import { readHistory } from "@raftfold/raftfold";
 * import { checkMachine } from "@raftfold/raftfold/log";
 *
 * const machine = { initial: 0, apply: (sum: number, add: number) => [sum + add, sum + add] as const };
 * checkMachine(machine, { history: await readHistory("copy-of-node-1") });
 * ```
 *
 * @throws A `BadInput` that says what is at `path`, if that is something else or cannot be read.
 * @category State machines
 */
export async function readHistory(
  path: string | URL,
  settings: {
    /** The node's option `sessions`, for a log of 0.16.0 or earlier, which lacks it. Default: `SESSION_LIMITS`. */
    readonly sessions?: Partial<SessionLimits>;
    /** The node's option `skipEntries`. Default: none. */
    readonly skipEntries?: readonly number[];
  } = {},
): Promise<NodeHistory> {
  const given = pathOf(path);
  settings = decodeOrThrow(settings, HISTORY_OPTIONS);
  const source = await readSource(given);
  const { damage, history } = replay(source, settings);
  const [first] = history.commands;
  if (first !== undefined && isCommandOfReplicate(first.data)) throw unreadable(given, OF_REPLICATE);
  if (damage.length > 0) {
    const last = history.commands.at(-1) ?? history.snapshot;
    if (last === null) throw new BadInput(`Cannot read a history from ${given}. ${damage.join(" ")} ${COPY_AGAIN}`);
    console.warn(
      `raftfold: the history of ${given} ends at entry ${last.index}, and may lack later commands. ` +
        `That is normal for a copy of a running node. ${damage.join(" ")}`,
    );
  }
  return history;
}

/** Converts a file URL, also one that is given as a string, to a path. */
function pathOf(path: string | URL): string {
  if (typeof path !== "string" && !(path instanceof URL)) {
    throw new TypeError(`The path must be a string or a file URL, got ${formatValue(path)}.`);
  }
  return typeof path === "string" && !path.startsWith("file://") ? path : fileURLToPath(path);
}

function isCommandOfReplicate(data: Bytes): boolean {
  const decoded = COMMAND_CODEC.decode(data);
  return (E.isRight(decoded) && "writer" in decoded.right) || isFenceData(data);
}

/** Keeps commands as bytes, copied so that they do not hold whole segments in memory. Replies are never read. */
const RAW: Codec<Bytes> = { encode: () => NO_BYTES, decode: (data) => E.right(new Uint8Array(data)) };

/** Passes the entries through the node's own code, which drops retries and keeps the log time. */
function replay(
  { damage, log, start }: Source,
  { sessions, skipEntries }: Settings,
): { readonly history: NodeHistory; readonly damage: readonly string[] } {
  const system = new SystemState(firstSessionLimitsIn(log) ?? sessions);
  if (start !== null) system.restore(start.records);
  const builder = new HistoryBuilder(start, system, skipEntries);
  // The entry on which `apply` has thrown usually lies beyond the stored commit index, so the whole log counts.
  for (let index = (start?.index ?? 0) + 1; index <= log.last.index; index++) {
    const failure = builder.add(log.at(index));
    if (failure !== null) return { history: builder.history(), damage: [...damage, failure] };
  }
  return { history: builder.history(), damage };
}

/** Collects the commands and the switches of the machine's version from the entries after a snapshot. */
class HistoryBuilder {
  readonly #system: SystemState;
  readonly #skipEntries: readonly number[] | undefined;
  readonly #snapshot: NodeHistory["snapshot"];
  readonly #commands: NodeHistory["commands"][number][] = [];
  readonly #switches: NonNullable<NodeHistory["switches"]>[number][] = [];
  /** The version of the state machine at the latest entry. */
  #version: number;
  /** The opposite of `NodeHistory.hasOldInitial`. */
  #hasExactInitial: boolean;

  /** `system` must have been restored from `start`. */
  constructor(start: Source["start"], system: SystemState, skipEntries: readonly number[] | undefined) {
    this.#system = system;
    this.#skipEntries = skipEntries;
    this.#version = system.cluster.machineVersion ?? 0;
    this.#hasExactInitial = system.cluster.hasExactInitial ?? false;
    this.#snapshot = start &&
      { index: start.index, time: system.time.now, data: start.data, ...versionField(this.#version) };
  }

  /** Adds the next entry. Returns the reason if the entry cannot be decoded, and otherwise null. */
  add(entry: Entry): string | null {
    const { hasExactInitial, machineSwitch, sessionLimits } = updateIn(entry);
    if (machineSwitch !== undefined && machineSwitch.to > this.#version) {
      this.#switches.push({ index: entry.index, ...machineSwitch });
      this.#version = machineSwitch.to;
    }
    if (!isConfChange(entry)) return this.#addCommands(entry);
    if (sessionLimits !== undefined) this.#system.sessions.limits = sessionLimits;
    if (hasExactInitial === true) this.#hasExactInitial = true;
    return null;
  }

  history(): NodeHistory {
    const switches = this.#switches.length > 0 ? { switches: this.#switches } : {};
    const initial = this.#hasExactInitial ? {} : { hasOldInitial: true } as const;
    return { snapshot: this.#snapshot, commands: this.#commands, ...switches, ...initial };
  }

  #addCommands(entry: Entry): string | null {
    const batch = new ApplyBatch({ command: RAW, reply: RAW }, this.#system, this.#skipEntries);
    try {
      batch.add(entry);
    } catch (error) {
      return reasonOf(error);
    }
    // The sessions need a reply for each command to recognize its retries. Any value serves, because none is read.
    batch.settle(batch.commands);
    for (const data of batch.commands) {
      this.#commands.push({ index: entry.index, time: batch.time, data, ...versionField(this.#version) });
    }
    return null;
  }
}

/** A machine without versions has the version 0, which a history omits. */
function versionField(version: number): { readonly version?: number } {
  return version === 0 ? {} : { version };
}
