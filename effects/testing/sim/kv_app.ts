// RaftKV as a simulated application. Clients share a few keys, and their history is checked for linearizability without
// consulting the log.
import type { Clock } from "../../base/clock/clock.ts";
import { checkLinearizable } from "../history/linearizable.ts";
import type { Operation, OperationRequest } from "../history/operation.ts";
import type { KvAnswer, KvCommand, KvQuery, KvReply } from "../../kv/mod.ts";
import { type MemoryStore, memoryStore } from "../../kv/store/memory_store.ts";
import { kvStateMachine } from "../../kv/machine/kv_state_machine.ts";
import type { StateMachine } from "../../machine/state_machine.ts";
import type { Random } from "../../base/random/random.ts";
import type { App, MachineContext } from "./app.ts";
import { asTransaction, commandOf, kvHistory, queryOf } from "./clients/kv_history.ts";

/** RaftKV as an {@linkcode App}. */
export type KvApp = App<KvCommand, KvReply, KvQuery, KvAnswer>;

/** Options for {@linkcode kvApp}. */
export interface KvAppOptions {
  /** Whether the store survives a crash, like an on-disk store. Default: false. */
  readonly durable?: boolean;
  /** The linearizability checker's step limit per key. Default: 200,000. */
  readonly stepLimit?: number;
}

/** The maximum delay between two steps of a store, which lets a host crash during a sync, snapshot or restore. */
const MAX_STORE_DELAY_MS = 10;
const STEP_LIMIT = 200_000;

/** Creates the RaftKV application, backed by the in-memory store. */
export function kvApp({ durable = false, stepLimit = STEP_LIMIT }: KvAppOptions = {}): KvApp {
  // After a crash, a new state machine starts on the store's durable state.
  const stores = new WeakMap<StateMachine<KvCommand, KvReply, KvQuery, KvAnswer>, MemoryStore>();
  const on = (store: MemoryStore): StateMachine<KvCommand, KvReply, KvQuery, KvAnswer> => {
    const machine = kvStateMachine(store);
    stores.set(machine, store);
    return machine;
  };
  return {
    name: durable ? "RaftKV on a durable store" : "RaftKV",
    machine: (machineContext) => on(memoryStore({ durable, clock: slowClock(machineContext) })),
    afterCrash: (machine, machineContext) => {
      return on(stores.get(machine)?.crash() ?? memoryStore({ durable, clock: slowClock(machineContext) }));
    },
    command: (random) => toRandomCommand(randomWrite(random)),
    query: (random) => queryOf(randomKey(random)),
    judge: (operations) => linearizabilityFailure(kvHistory(operations), stepLimit),
  };
}

/** Describes why a history is not known to be linearizable, or returns null. */
export function linearizabilityFailure(history: readonly Operation[], stepLimit = STEP_LIMIT): string | null {
  const verdict = checkLinearizable(history, { stepLimit });
  switch (verdict.type) {
    case "Linearizable":
      return null;
    case "NotLinearizable":
      return `the history is not linearizable: ${verdict.counterexample.story.join(" ")}`;
    case "GaveUp":
      return `the linearizability check gave up after ${verdict.steps} steps (${verdict.keys.join(", ")})`;
  }
}

/** Few enough keys for contention, but enough to keep each key's history short. The last key is a counter. */
const KEYS: readonly string[] = ["a", "b", "c", "d", "n"];

function randomKey(random: Random): string {
  return KEYS[Math.floor(random.next() * KEYS.length)];
}

/** Issues the write plainly, in a transaction or with a TTL, depending on its random value. */
function toRandomCommand(request: OperationRequest): KvCommand {
  const command = commandOf(request);
  const form = request.value?.charCodeAt(request.value.length - 1) ?? 0;
  if (command.type === "Set" && form % 4 === 0) {
    return { ...command, cf: "default", type: "SetLiving", lifetime: { type: "For", ms: 20 * form } };
  }
  return form % 4 === 1 ? asTransaction(command) : command;
}

/** Most keys get unique values, which identify the write that a read saw. Key "d" repeats values, which exposes ABA bugs. */
function randomWrite(random: Random): OperationRequest {
  const key = randomKey(random);
  const what = random.next();
  const value = Math.floor(random.next() * 36 ** 5).toString(36);
  if (key === "n") return { op: "incr", key, value: String(Math.floor(what * 10)), expect: null };
  if (key === "d" && what < 0.7) {
    const digit = (): string => String(Math.floor(random.next() * 3));
    return what < 0.35
      ? { op: "put", key, value: digit(), expect: null }
      : { op: "cas", key, value: digit(), expect: digit() };
  }
  if (what < 0.45) return { op: "put", key, value, expect: null };
  if (what < 0.7) return { op: "append", key, value: `,${value}`, expect: null };
  if (what < 0.85) return { op: "delete", key, value: null, expect: null };
  return { op: "cas", key, value, expect: null };
}

function slowClock({ clock, random }: MachineContext): Clock {
  return {
    now: () => clock.now(),
    after: (ms, callback) => clock.after(ms, callback),
    soon: (callback) => void clock.after(random.next() * MAX_STORE_DELAY_MS, callback),
  };
}
