// The small shell: one Raft node on the user's storage and network. This file starts it, and builds its public handle.
//
// - turns.ts takes each *input* (a tick, a message, a finished write, new requests), and handles it in one *turn*.
// - driver.ts steps the reducer, and carries out its effects with the parts in the next five items.
// - write_queue.ts merges the reducer's writes, and releases the messages that wait for them.
// - network.ts encodes and decodes messages, and parts.ts carries the large ones.
// - identities.ts recognizes the peers by their storages, and stalls.ts warns if messages have no effect.
// - founders.ts lets a new cluster elect a leader only with all its first voters.
// - effects/machine runs the user's state machine, and copies.ts copies its values for callers.
// - snapshots.ts weighs the log, and catch_up.ts follows the peers that are far behind. core/host decides for both.
// - requests.ts collects the program's requests in *batches*, and resumes each batch's *procedure* (procedures.ts),
//   until it ends or its deadline does (deadlines.ts).
// - guard/ stops the host if its state differs from what it had before, or from what the other members have.
// - forwarding/ carries proposals and reads to the leader, if the option `forward` is on.
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { E } from "../../../core/fp_ts.ts";
import { start } from "../../../core/start.ts";
import type { Step } from "../../../core/step.ts";
import { checkOwner, type HostStorage, lastHardState, ownerOf, recover } from "../storage/storage.ts";
import { onStorageWarning } from "../storage/warnings.ts";
import type { HostLeader, HostRequestOptions, RunningHost, StartHostOptions } from "./api.ts";
import type { Select } from "./copies.ts";
import * as procedures from "./procedures.ts";
import { exactInitialOf } from "../../machine/initial.ts";
import { MachineReplica, NO_REPLICA } from "../../machine/replica.ts";
import { type Settings, settingsOf, type Warn } from "./settings.ts";
import { Turns } from "./turns.ts";
import { changeMembers, readChanges } from "./change_members.ts";

/** Two hosts with one storage would overwrite each other's votes. */
const STORAGES_IN_USE = new WeakSet<HostStorage>();

const NEEDS_STATE = { needsState: true };

/** Safari and QuickJS lack the symbol. Transpilers of `await using` then use the registered one. */
const ASYNC_DISPOSE: typeof Symbol.asyncDispose = Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose");

/**
 * Runs one Raft node on your storage and your network. The host owns the timer, the randomness, the order of writes, the
 * snapshots and the waiting requests. It needs no permission, and also runs in browsers.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { memoryHostStorage, startHost } from "@raftfold/raftfold/host";
 *
 * await using host = await startHost({
 *   id: 1,
 *   voters: [1],
 *   storage: memoryHostStorage(),
 *   send() {}, // a sole voter has no peers
 *   machine: { initial: 0, apply: (total, add: number) => [total + add, total + add] },
 *   tickMs: 10,
 * });
 * await host.waitForLeader();
 * assertEquals(await host.propose(5), E.right(5));
 * ```
 *
 * @throws If an option is invalid, or if the node cannot be recovered from the storage with the state that it had.
 * @category Start here
 */
export async function startHost<State = undefined, Command = never, Reply = never>(
  options: StartHostOptions<State, Command, Reply>,
): Promise<RunningHost<State, Command, Reply>> {
  const storage = options?.storage;
  if (STORAGES_IN_USE.has(storage)) {
    throw new Error("Another host uses this storage. Give each node its own, and await close() before a restart.");
  }
  let stopListening: (() => void) | undefined;
  const release = (): void => {
    stopListening?.();
    STORAGES_IN_USE.delete(storage);
  };
  try {
    const settings = settingsOf(options as StartHostOptions<unknown, unknown, unknown>);
    STORAGES_IN_USE.add(storage);
    const { machine } = settings;
    // An error of `onWarning` stops the host, so the warnings of the start wait until there is one.
    const earlyWarnings: string[] = [];
    let warn: Warn = (text) => earlyWarnings.push(text);
    const replica = machine === undefined
      ? NO_REPLICA
      : new MachineReplica(machine, { type: "Undecided" }, (problem) =>
        warn(`has a warning about its machine. ${problem}`));
    stopListening = onStorageWarning(storage, (message) => warn(`has a warning from its storage. ${message}`));
    const stored = await storage.read();
    const recovered = recoverNode(settings, stored);
    // A new cluster will ask for an exact copy of `initial`. If that fails, refuse the start instead of stopping later.
    const isFounder = recovered[0].log.lastIndex === 0 && settings.voters.includes(settings.id);
    if (isFounder && machine !== undefined && replica.hasOldInitial) exactInitialOf(machine);
    const turns = new Turns(settings, replica, recovered, lastHardState(stored), release);
    warn = turns.warn;
    for (const text of earlyWarnings) warn(text);
    return handleOf(settings, turns) as RunningHost<State, Command, Reply>;
  } catch (error) {
    await Promise.resolve().then(() => storage.close?.()).catch(() => {}); // the first error is the one to report
    release();
    throw error;
  }
}

/** A node restarts from exactly what is durably stored (rule 10), or not at all. */
function recoverNode({ id, raft, voters }: Settings, stored: unknown): Step {
  checkOwner(ownerOf(id, voters), stored);
  const durable = recover(voters, stored);
  const started = E.isLeft(durable) ? durable : start({ id, options: raft }, durable.right);
  if (E.isRight(started)) return started.right;
  const why = typeof started.left === "string" ? started.left : `${JSON.stringify(started.left)}.`;
  throw new Error(
    `Cannot start node ${id} from its storage: ${why} Test the storage with checkStorage. ` +
      "If data is lost, replace the node by one with a new id.",
  );
}

function handleOf(settings: Settings, turns: Turns): RunningHost<unknown, unknown, unknown> {
  const { driver, forwarding, requests } = turns;
  const propose = requests.submitter(
    (batch) => forwarding?.sender.propose(batch) ?? procedures.propose(driver, batch),
    NEEDS_STATE,
  );
  const read = requests.submitter(
    (batch) => forwarding?.sender.read(batch) ?? procedures.read(driver, batch),
    NEEDS_STATE,
  );
  const waitForLeader = requests.submitter<HostLeader>(() => procedures.waitForLeader(driver));
  const takeSnapshot = requests.submitter<number>((batch) => procedures.takeSnapshot(driver, batch), NEEDS_STATE);
  const close = (): Promise<void> => turns.close();
  return {
    id: settings.id,
    get node() {
      return driver.node;
    },
    get state() {
      return driver.replica.state;
    },
    get leader() {
      return turns.leader;
    },
    stopped: turns.stopped,
    receive: (json) => turns.receive(json),
    waitForLeader: (options) => waitForLeader(options),
    propose: (command, options) => propose(options, () => driver.replica.encode(command)),
    read: (first?: HostRequestOptions | Select, options?: HostRequestOptions) =>
      typeof first === "function" ? read(options, undefined, first) : read(first ?? options),
    takeSnapshot: (options) => takeSnapshot(options),
    // Each of these two has a batch of its own, because a rejection applies to a whole batch.
    changeMembers(wanted, options) {
      const changes = readChanges(wanted);
      return requests.submitter<ConfigurationIds>((batch) => changeMembers(driver, batch, changes))(options);
    },
    transferLeadership: (to, options) =>
      requests.submitter<HostLeader>((batch) => procedures.transferLeadership(driver, batch, to))(options),
    close,
    [ASYNC_DISPOSE]: close,
  };
}
