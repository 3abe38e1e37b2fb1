// The life of a host: its start, its turns, its network and its end.
//
// Each input is one turn: a tick, a peer's message, a finished write or new requests. A turn steps the reducer
// (driver.ts), resumes the waiting requests (requests.ts, procedures.ts), and starts the next write (write_queue.ts).
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { start } from "../../../core/start.ts";
import type { Step } from "../../../core/step.ts";
import { isObject } from "../../json/struct.ts";
import { reasonOf } from "../../runtime/problem.ts";
import { peerMessageFor } from "../codecs.ts";
import { checkOwner, type HostStorage, ownerOf, recover } from "../storage/storage.ts";
import type { HostLeader, HostMachine, HostOptions, RunningHost } from "./api.ts";
import { Driver } from "./driver.ts";
import * as procedures from "./procedures.ts";
import { NO_REPLICA, type Replica, replicaOf } from "./replica.ts";
import { Requests } from "./requests.ts";
import { type Settings, settingsOf } from "./settings.ts";

/** Two hosts with one storage would overwrite each other's votes. */
const STORAGES_IN_USE = new WeakSet<HostStorage>();

/** Safari and QuickJS lack the symbol. Transpilers of `await using` then use the registered one. */
const ASYNC_DISPOSE: typeof Symbol.asyncDispose = Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose");

const SAME_LEADER = O.getEq<HostLeader>({ equals: (a, b) => a.id === b.id && a.term === b.term });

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
 * It rejects if an option is invalid, or if the node cannot be recovered from the storage.
 */
export async function startHost<State = undefined, Command = never, Reply = never>(
  options: HostOptions<State, Command, Reply>,
): Promise<RunningHost<State, Command, Reply>> {
  const storage = options?.storage;
  if (STORAGES_IN_USE.has(storage)) {
    throw new Error("Another host uses this storage. Give each node its own, and await close() before a restart.");
  }
  try {
    const settings = settingsOf(options);
    STORAGES_IN_USE.add(storage);
    // Commands and replies pass through the log, where they have no type.
    const machine = options.machine as HostMachine<unknown, unknown, unknown> | undefined;
    const warn = (problem: string): void =>
      console.warn(`raftfold: node ${settings.id} will stop at its first snapshot. ${problem}`);
    const replica = machine === undefined ? NO_REPLICA : replicaOf(machine, warn);
    return run(settings, replica, recoverNode(settings, await storage.read())) as RunningHost<State, Command, Reply>;
  } catch (error) {
    await Promise.resolve().then(() => storage.close?.()).catch(() => {}); // the first error is the one to report
    STORAGES_IN_USE.delete(storage);
    throw error;
  }
}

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

function run(settings: Settings, replica: Replica, [node, outbox]: Step): RunningHost<unknown, unknown, unknown> {
  const { clock, id, tickMs } = settings;
  const codec = peerMessageFor(id);
  const driver = new Driver(node, replica, settings, send);
  const requests = new Requests(
    settings,
    () => O.isSome(leader) ? O.some({ ...leader.value }) : O.none,
    () => queueMicrotask(() => takeTurn(() => {})),
  );
  const inputs: (() => void)[] = [];
  const errors: unknown[] = [];
  let leader: O.Option<HostLeader> = O.none;
  let isRunning = true;
  let hasWarned = false;

  driver.carryOut(outbox);
  let cancelTick = clock.after(tickMs, tick);
  let beginClosing: () => void;
  const closed = new Promise<void>((resolve) => beginClosing = resolve).then(async () => {
    await driver.writes.close().catch(fail);
    STORAGES_IN_USE.delete(settings.storage);
  });
  // Nothing here handles this promise, so the runtime reports an error unless the user handles it.
  const stopped = closed.then(() => {
    if (errors.length > 0) throw new Error(`Node ${id} has stopped. ${reasonOf(errors[0])}`, { cause: errors[0] });
  });

  /** Rule 1. An input that arrives during a turn, for example from inside `send`, waits until that turn has ended. */
  function takeTurn(input: () => void): void {
    inputs.push(input);
    if (inputs.length > 1) return;
    try {
      for (let i = 0; i < inputs.length && isRunning; i++) {
        inputs[i]();
        if (isRunning) setLeader(driver.leader);
        requests.resume();
        driver.endTurn();
        driver.writes.flush((messages) => takeTurn(() => driver.deliver(messages)), fail);
      }
    } catch (error) {
      fail(error);
    }
    inputs.length = 0;
  }

  function tick(): void {
    cancelTick = clock.after(tickMs, tick);
    takeTurn(() => driver.tick());
  }

  function setLeader(next: O.Option<HostLeader>): void {
    if (SAME_LEADER.equals(leader, next)) return;
    leader = next;
    Promise.resolve(settings.onLeaderChange(next)).catch((error) => {
      if (!isRunning && errors.length === 0) throw error; // after a normal close, `stopped` may already have resolved
      fail(error);
    });
  }

  async function send(message: PeerMessage): Promise<void> {
    try {
      if (isRunning) await settings.send(message.to, codec.encode(message));
    } catch (cause) {
      requests.sendFailure = { cause };
    }
  }

  /** Rules 3 and 9. */
  function receive(json: unknown): boolean {
    const decoded = E.flattenW(E.tryCatch(() => isForPeer(json) ? E.right(null) : codec.decode(json), String));
    if (E.isLeft(decoded)) return warn("Pass receive the parsed JSON that a peer's send was given.");
    const message = decoded.right;
    if (message === null) return false;
    if (message.from === id) return warn("Its sender has this node's id.");
    let isValid = true;
    takeTurn(() => {
      if (driver.writes.isFull) return; // Raft repeats what is lost
      const [first] = driver.give(message);
      if (first?.type === "Refused") isValid = warn(`Node ${message.from} caused ${JSON.stringify(first.reason)}.`);
    });
    return isValid;
  }

  function isForPeer(json: unknown): boolean {
    return isObject(json) && typeof json.to === "number" && json.to !== id;
  }

  /** Only the first invalid message is reported, so that a sender cannot flood the output. */
  function warn(advice: string): false {
    if (!hasWarned) console.warn(`raftfold: node ${id} dropped an invalid message. ${advice}`);
    hasWarned = true;
    return false;
  }

  function fail(error: unknown): void {
    errors.push(error);
    close();
  }

  function close(): Promise<void> {
    isRunning = false;
    cancelTick();
    try {
      setLeader(O.none);
    } catch (error) {
      errors.push(error);
    }
    requests.stop();
    beginClosing();
    return closed;
  }

  const propose = requests.submitter((batch) => procedures.propose(driver, batch));
  const read = requests.submitter((batch) => procedures.read(driver, batch));
  const waitForLeader = requests.submitter<HostLeader>(() => procedures.waitForLeader(driver));
  const takeSnapshot = requests.submitter<number>((batch) => procedures.takeSnapshot(driver, batch));
  return {
    id,
    get node() {
      return driver.node;
    },
    get state() {
      return replica.state;
    },
    get leader() {
      return leader;
    },
    stopped,
    receive,
    waitForLeader: (options) => waitForLeader(options),
    propose: (command, options) => propose(options, () => replica.encode(command)),
    read: (options) => read(options),
    takeSnapshot: (options) => takeSnapshot(options),
    // Each of these two has a batch of its own, because a rejection applies to a whole batch.
    changeMembers(wanted, options) {
      const changes = procedures.readChanges(wanted);
      return requests.submitter<ConfigurationIds>((batch) => procedures.changeMembers(driver, batch, changes))(options);
    },
    transferLeadership: (to, options) =>
      requests.submitter<HostLeader>((batch) => procedures.transferLeadership(driver, batch, to))(options),
    close,
    [ASYNC_DISPOSE]: close,
  };
}
