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
import { kvHistory } from "./clients/kv_history.ts";
import { asTransaction, commandOf, queryOf } from "./clients/kv_requests.ts";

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
  const machineOn = (store: MemoryStore): StateMachine<KvCommand, KvReply, KvQuery, KvAnswer> => {
    const machine = kvStateMachine(store);
    stores.set(machine, store);
    return machine;
  };
  return {
    name: durable ? "RaftKV on a durable store" : "RaftKV",
    machine: (machineContext) => machineOn(memoryStore({ durable, clock: slowClock(machineContext) })),
    afterCrash: (machine, machineContext) => {
      return machineOn(stores.get(machine)?.crash() ?? memoryStore({ durable, clock: slowClock(machineContext) }));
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

const COUNTER_KEY = "n";
/** This key's values repeat, which exposes ABA bugs. The other keys get unique values, which identify their write. */
const REPEATING_KEY = "d";
/** Few enough keys for contention, but enough to keep each key's history short. */
const KEYS: readonly string[] = ["a", "b", "c", REPEATING_KEY, COUNTER_KEY];

/** A unique value has five digits in base 36. */
const UNIQUE_VALUES = 36 ** 5;

function randomKey(random: Random): string {
  return KEYS[Math.floor(random.next() * KEYS.length)];
}

/** Issues a quarter of the writes in a transaction, and a quarter of the puts with a TTL. The write's random value decides. */
function toRandomCommand(request: OperationRequest): KvCommand {
  const command = commandOf(request);
  const lastCharCode = request.value?.charCodeAt(request.value.length - 1) ?? 0;
  const hasTtl = lastCharCode % 4 === 0;
  const isTransaction = lastCharCode % 4 === 1;
  if (hasTtl && command.type === "Set") {
    return { ...command, cf: "default", type: "SetLiving", lifetime: { type: "For", ms: 20 * lastCharCode } };
  }
  return isTransaction ? asTransaction(command) : command;
}

/** 45 % puts, 25 % appends, 15 % deletes and 15 % compare-and-sets, except on the two special keys. */
function randomWrite(random: Random): OperationRequest {
  const key = randomKey(random);
  const roll = random.next();
  const value = Math.floor(random.next() * UNIQUE_VALUES).toString(36);
  if (key === COUNTER_KEY) return { op: "incr", key, value: String(Math.floor(roll * 10)), expect: null };
  if (key === REPEATING_KEY && roll < 0.7) {
    const digit = (): string => String(Math.floor(random.next() * 3));
    return roll < 0.35
      ? { op: "put", key, value: digit(), expect: null }
      : { op: "cas", key, value: digit(), expect: digit() };
  }
  if (roll < 0.45) return { op: "put", key, value, expect: null };
  if (roll < 0.7) return { op: "append", key, value: `,${value}`, expect: null };
  if (roll < 0.85) return { op: "delete", key, value: null, expect: null };
  return { op: "cas", key, value, expect: null };
}

/** A clock whose `soon` takes a random time. */
function slowClock({ clock, random }: MachineContext): Clock {
  return {
    now: () => clock.now(),
    after: (ms, callback) => clock.after(ms, callback),
    soon: (callback) => void clock.after(random.next() * MAX_STORE_DELAY_MS, callback),
  };
}
