// The process of `life_program.ts` that runs the store, so that it can be killed and shares no lock with the outside
// connection. It answers each line of JSON on its input with one line.
import { randomFillSync } from "node:crypto";
import { createInterface } from "node:readline";
import process from "node:process";
import type { Bytes } from "../../../core/entry.ts";
import { SnapshotDecoder } from "../../../effects/kv/store/snapshot_format.ts";
import { type SqliteStore, sqliteStore } from "../../../effects/kv/store/sqlite_store.ts";
import { type Clock, systemClock } from "../../../effects/base/clock/clock.ts";
import { orThrow, reasonOf } from "../../../effects/base/problem.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { bytes } from "../../support/bytes.ts";

/** A key and the size of its value, or null for a delete. The value ends with the index of its batch. */
export type Row = readonly [key: string, size: number | null];

export type Command =
  | { readonly type: "open"; readonly folder: string; readonly layerBytes: number; readonly logBytes: number }
  | { readonly type: "write"; readonly index: number; readonly rows: readonly Row[] }
  | { readonly type: "restore"; readonly index: number }
  | { readonly type: "flush" | "sync" | "beginSnapshot" | "endSnapshot" | "check" | "close" };

export interface Reply {
  readonly error?: string;
  readonly durable?: number;
  /** The applied index, after opening. */
  readonly index?: number;
  readonly notices?: readonly string[];
  /** For each key of a snapshot, the index that wrote it and its size. */
  readonly contents?: Readonly<Record<string, string>>;
}

/** Retries and vacuuming come fifty times sooner. */
const clock: Clock = { ...systemClock, after: (ms, work) => systemClock.after(ms / 50, work) };

let store: SqliteStore;
let snapshot: AsyncIterable<Bytes> = (async function* () {})();

/** The rest of a value is random, because the store needs more room for what it cannot compress. */
function valueOf(index: number, size: number): Bytes {
  const value = randomFillSync(new Uint8Array(size));
  value.set(bytes(`${index}`.padStart(8)), size - 8);
  return value;
}

async function contentsOf(chunks: AsyncIterable<Bytes>): Promise<Reply> {
  const contents: Record<string, string> = {};
  const text = new TextDecoder();
  const decoder = new SnapshotDecoder((_, key, value) => {
    contents[text.decode(key)] = `${Number.parseInt(text.decode(value.subarray(-8)))} ${value.length}`;
  });
  for await (const chunk of chunks) decoder.push(chunk);
  decoder.end();
  return { contents };
}

async function run(command: Command): Promise<Reply | void> {
  switch (command.type) {
    case "open": {
      const { type: _, ...options } = command;
      store = orThrow(await sqliteStore({ ...options, clock, memoryBytes: 3 << 20, random: seededRandom(1) }));
      return { index: store.durability.index, notices: store.durability.notices };
    }
    case "write":
      for (const [key, size] of command.rows) {
        if (size === null) store.remove("default", bytes(key));
        else store.put("default", bytes(key), valueOf(command.index, size));
      }
      store.get("default", bytes("missing")); // Opens the read transaction that a serving node has.
      return await store.commit(command.index, []);
    case "flush":
      return void await store.count("default");
    case "sync":
      return void await store.durability.sync();
    case "beginSnapshot":
      snapshot = store.snapshot();
      return void await store.count("default");
    case "endSnapshot":
      return await contentsOf(snapshot);
    case "check":
      return await contentsOf(store.snapshot());
    case "restore":
      return await store.restore(ReadableStream.from(await Array.fromAsync(store.snapshot())), {
        index: command.index,
        records: [],
      });
    case "close":
      return await store.close();
  }
}

// Commands run concurrently, because the store must close while a write waits for space.
for await (const line of createInterface({ input: process.stdin })) {
  const { command, id } = JSON.parse(line);
  run(command).then(
    (reply): Reply => ({ ...reply ?? {}, durable: store.durability.durable() }),
    (error): Reply => ({ error: reasonOf(error) }),
  ).then((reply) => console.log(JSON.stringify({ id, reply })));
}
Deno.exit();
