// Takes a SQLite store through a random life on the small volume at `Deno.args[0]`, for the seeds from `Deno.args[1]` to
// `Deno.args[2]`. Prints each failure with its steps, and then how often each hazard occurred.
//
// A seed fixes the steps, but not the instant at which a kill arrives. Every check holds for any timing.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import { createInterface } from "node:readline";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import { assert, assertEquals, assertGreaterOrEqual, assertMatch } from "@std/assert";
import { NO_ROOM_HISTORY, requestLimits } from "../../../core/disk/allowance.ts";
import { withReserve } from "../../../core/disk/reserve.ts";
import { deleteFits } from "../../../core/disk/writes.ts";
import { ROW_OVERHEAD } from "../../../effects/kv/machine/journal.ts";
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { volumeSpace } from "../../../effects/base/disk/volume.ts";
import { spaceLimitOf } from "../../../effects/base/input/no_space.ts";
import { reasonOf } from "../../../effects/base/problem.ts";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import type { Command, Reply, Row } from "./life_store_program.ts";

const [volume, firstSeed, lastSeed] = Deno.args;
const [folder, filler] = [`${volume}/kv`, `${volume}/filler`];
const STEPS = 70;

/** While something obstructs the store, a command that takes longer than this is left to finish later. */
const BLOCKED_MS = 60;
/** Without an obstacle, the store counts as stuck after this long. */
const STUCK_MS = 30_000;

/** The size to which a WAL must shrink once nothing holds it. */
const MAX_FREED_WAL_BYTES = volumeSpace(volume)!.totalBytes / 4;

/** The errors that an injected fault excuses. */
const OBSTRUCTED = /disk is full|disk I\/O error|is locked|another program/;

const counts: Record<string, number> = {};

function count(hazard: string): void {
  counts[hazard] = (counts[hazard] ?? 0) + 1;
}

/** Resolves with null after `ms`. */
function within<A>(ms: number, work: Promise<A>): Promise<A | null> {
  const timer = Promise.withResolvers<null>();
  const cancel = systemClock.after(ms, () => timer.resolve(null));
  return Promise.race([work, timer.promise]).finally(cancel);
}

function walBytes(): number {
  return fs.readdirSync(folder).filter((name) => name.endsWith("-wal"))
    .reduce((sum, name) => sum + (fs.statSync(`${folder}/${name}`, { throwIfNoEntry: false })?.size ?? 0), 0);
}

/** A request just below one of the limits of admission, and the rows that must exist before it. */
interface LargestRequest {
  readonly kind: string;
  readonly stored: readonly Row[];
  readonly request: readonly Row[];
}

type Pick = <A>(choices: readonly A[]) => A;

function diskWith(freeBytes: number) {
  return withReserve({ freeBytes, totalBytes: volumeSpace(volume)!.totalBytes }, 0);
}

function rowsOf(length: number, size: number, keyOf = (i: number) => `limit${String(i).padStart(5, "0")}`): Row[] {
  return Array.from({ length }, (_, i) => [keyOf(i), size]);
}

const ROW_BYTES = ROW_OVERHEAD + "limit00000".length;

/** Rewrites one huge row, or smaller ones that share their pages with others, so that the WAL needs twice their size. */
function largestRewrite(freeBytes: number, pick: Pick): LargestRequest {
  const { writeBytes } = requestLimits(diskWith(freeBytes), NO_ROOM_HISTORY, 0);
  const size = pick([200, 2_104, 4_000, 8 * Math.floor((writeBytes - ROW_BYTES) / 8)]);
  const length = Math.floor(writeBytes / (ROW_BYTES + size));
  const stored = rowsOf(length === 1 ? 1 : 2 * length, size);
  return { kind: "rewriting", stored, request: stored.filter((_, i) => i % 2 === 0) };
}

/** A new row counts at four times its size, but at most 8 KiB more. */
function largestGrowth(freeBytes: number, pick: Pick): LargestRequest {
  const { growthBytes, writeBytes } = requestLimits(diskWith(freeBytes), NO_ROOM_HISTORY, 0);
  const size = pick([200, 2_104, 30_000]);
  const bytes = ROW_BYTES + size;
  const length = Math.floor(Math.min(growthBytes / (bytes + Math.min(3 * bytes, 8 << 10)), writeBytes / bytes));
  return { kind: "growth", stored: [], request: rowsOf(length, size) };
}

/** Deletes every fourth of many long keys. The entry is in a log that was preallocated. */
function largestDelete(freeBytes: number, pick: Pick): LargestRequest {
  const keyBytes = pick([88, 176]);
  let length = 0;
  while (length * keyBytes < 1 << 17 && deleteFits(diskWith(freeBytes), Infinity, 0, (length + 1) * keyBytes)) length++;
  const keyOf = (i: number) => createHash("sha512").update(`${i}`).digest("base64").repeat(keyBytes / 88);
  const stored = rowsOf(4 * length, 8, keyOf);
  return { kind: "deleting", stored, request: stored.filter((_, i) => i % 4 === 0).map(([key]) => [key, null]) };
}

class StoreProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #waiting: ((reply: Reply) => void)[] = [];

  constructor() {
    const program = fileURLToPath(new URL("life_store_program.ts", import.meta.url));
    this.#child = spawn(Deno.execPath(), ["run", "--quiet", "--allow-all", program]);
    this.#child.stderr.on("data", (text) => console.log(String(text)));
    createInterface({ input: this.#child.stdout }).on("line", (line) => {
      const { id, reply } = JSON.parse(line);
      this.#waiting[id](reply);
    });
  }

  send(command: Command): Promise<Reply> {
    return new Promise((resolve) => {
      this.#child.stdin.write(`${JSON.stringify({ command, id: this.#waiting.push(resolve) - 1 })}\n`);
    });
  }

  async kill(): Promise<void> {
    const closed = once(this.#child, "close");
    if (this.#child.kill("SIGKILL")) await closed;
  }
}

class Life {
  readonly steps: string[] = [];
  readonly #random: Random;
  #process = new StoreProcess();
  #isOpen = false;
  /** The batch at index `i + 1`. */
  #batches: (readonly Row[])[] = [];
  #durable = 0;
  /** The index of the snapshot that is being read. */
  #snapshotIndex: number | null = null;
  /** The check of a command that an obstacle has blocked. */
  #blocked: Promise<unknown> | null = null;
  #outside: DatabaseSync | null = null;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  async run(): Promise<void> {
    const actions: readonly (readonly [weight: number, name: string, action: () => unknown])[] = [
      [10, "write", () => this.#write()],
      [2, "flush", () => this.#call({ type: "flush" })],
      [4, "sync", () => this.#call({ type: "sync" })],
      [2, "snapshot", () => this.#snapshot()],
      [1, "replica check", () => this.#check()],
      [0.3, "restore", () => this.#restore()],
      [2, "volume", () => this.#toggleFiller()],
      [3, "connection", () => this.#toggleOutside()],
      [2, "statement", () => this.#runOutside()],
      [1, "stop", () => this.#stop()],
      [0.7, "kill", () => this.#kill()],
      [0.5, "recover", () => this.#recover()],
    ];
    const total = actions.reduce((sum, [weight]) => sum + weight, 0);
    await this.#open();
    for (let step = 0; step < STEPS; step++) {
      let choice = this.#random.next() * total;
      const [, name, action] = actions.find(([weight]) => (choice -= weight) < 0) ?? actions[0];
      // While the store is down, the volume and the outside connection go on changing.
      if (!this.#isOpen && !["volume", "connection", "statement"].includes(name)) await this.#open();
      this.steps.push(name);
      await action();
    }
    await this.#recover();
    await this.#readForLong();
    await this.#recover();
    await this.#requestAtLimit();
    await this.#recover();
    await this.#stop();
    await this.#open();
    assertEquals(this.#durable, this.#batches.length);
  }

  async end(): Promise<void> {
    await this.#process.kill();
    this.#closeOutside();
    for (const path of [folder, filler]) fs.rmSync(path, { recursive: true, force: true });
  }

  #below(limit: number): number {
    return Math.floor(this.#random.next() * limit);
  }

  #pick<A>(choices: readonly A[]): A {
    return choices[this.#below(choices.length)];
  }

  get #hasObstacle(): boolean {
    return fs.existsSync(filler) || this.#outside !== null || this.#snapshotIndex !== null;
  }

  #assertContents({ contents }: Reply, index: number): void {
    const expected: Record<string, string> = {};
    for (const [i, rows] of this.#batches.slice(0, index).entries()) {
      for (const [key, size] of rows) {
        if (size === null) delete expected[key];
        else expected[key] = `${i + 1} ${size}`;
      }
    }
    assertEquals(contents, expected, `the contents at index ${index}`);
  }

  /** Waits for the blocked command, and returns whether the store can take another one. */
  async #isReady(): Promise<boolean> {
    if (this.#blocked === null) return true;
    const hasObstacle = this.#hasObstacle;
    if (await within(hasObstacle ? BLOCKED_MS : STUCK_MS, this.#blocked) !== null) this.#blocked = null;
    else assert(hasObstacle, "the store is stuck without an obstacle");
    return this.#blocked === null;
  }

  /** Sends a command, which must succeed sooner or later. Nothing is sent while an earlier one is blocked. */
  async #call(command: Command, check: (reply: Reply) => void = () => {}): Promise<void> {
    if (!await this.#isReady()) return;
    this.#send(command, check);
    if (!await this.#isReady()) count("blocked commands");
  }

  #send(command: Command, check: (reply: Reply) => void = () => {}): void {
    this.#blocked = this.#process.send(command).then((reply) => {
      assertEquals(reply.error, undefined, `${command.type} has failed`);
      this.#durable = Math.max(this.#durable, reply.durable ?? 0);
      check(reply);
    });
    this.#blocked.catch(() => {}); // `#isReady` reports it.
  }

  async #write(): Promise<void> {
    const maxSize = this.#pick([20, 1_000, 3_000]);
    const row = (): Row => [`key${this.#below(120)}`, this.#below(5) === 0 ? null : 8 + 8 * this.#below(maxSize)];
    const batches = Array.from({ length: 1 + this.#below(5) }, () => Array.from({ length: this.#below(30) }, row));
    for (const rows of batches) {
      if (!await this.#isReady()) return;
      await this.#call({ type: "write", index: this.#batches.push(rows), rows });
    }
  }

  async #check(): Promise<void> {
    const index = this.#batches.length;
    await this.#call({ type: "check" }, (reply) => this.#assertContents(reply, index));
  }

  async #snapshot(): Promise<void> {
    if (this.#snapshotIndex !== null) return await this.#endSnapshot();
    if (!await this.#isReady()) return;
    this.#snapshotIndex = this.#batches.length;
    await this.#call({ type: "beginSnapshot" });
  }

  /** The snapshot may be what blocks the last command, so this one does not wait for it. */
  async #endSnapshot(): Promise<void> {
    const [index, earlier] = [this.#snapshotIndex, this.#blocked];
    if (index === null) return;
    this.#snapshotIndex = null;
    this.#send({ type: "endSnapshot" }, (reply) => this.#assertContents(reply, index));
    this.#blocked = Promise.all([earlier, this.#blocked]);
    await this.#isReady();
  }

  /** A node loads a snapshot only if there is room for it. */
  async #restore(): Promise<void> {
    await this.#recover();
    await this.#call({ type: "restore", index: this.#batches.length });
  }

  #toggleFiller(): void {
    const leftBytes = this.#pick([0, 0, 1 << 16, 1 << 19]);
    if (fs.existsSync(filler)) fs.rmSync(filler);
    else this.#fill(leftBytes);
  }

  #fill(leftBytes: number): void {
    count("full volumes");
    try {
      for (const block = new Uint8Array(1 << 18);;) fs.appendFileSync(filler, block);
    } catch (error) {
      if (spaceLimitOf(error) === null) throw error;
    }
    fs.truncateSync(filler, Math.max(0, fs.statSync(filler).size - leftBytes));
  }

  /**
   * Sends the largest request that a node would accept with the space that is left. The full volume is no excuse here:
   * the store must apply the request, and then serve reads and deletes.
   */
  async #requestAtLimit(): Promise<void> {
    const freeBytes = this.#pick([300, 700, 1_200, 2_000]) << 10;
    const { kind, request, stored } = this.#pick([largestRewrite, largestRewrite, largestGrowth, largestDelete])(
      freeBytes,
      (choices) => this.#pick(choices),
    );
    this.steps.push(`${kind} of ${request.length} rows with ${freeBytes} bytes free`);
    // Small batches keep the WAL small, and a restart leaves the database without free pages that would add to the room.
    for (let at = 0; at < stored.length; at += 2_000) await this.#writeThrough(stored.slice(at, at + 2_000));
    await this.#restore();
    await this.#stop();
    await this.#open();
    this.#fill(freeBytes);
    if (this.#below(3) === 0) {
      await this.#call({ type: "write", index: this.#batches.push(request), rows: request });
      await this.#kill(this.#below(60));
      await this.#open();
      assert(fs.existsSync(filler), "the store does not start after an accepted request");
    }
    await this.#writeThrough(request);
    await this.#expect({ type: "check" }, (reply) => this.#assertContents(reply, this.#batches.length));
    const keys = [...new Set([...stored, ...request].map(([key]) => key))];
    for (let at = 0; at < keys.length; at += 500) {
      await this.#writeThrough(keys.slice(at, at + 500).map((key) => [key, null]));
    }
    count(`requests at the limit of ${kind}`);
  }

  async #writeThrough(rows: readonly Row[]): Promise<void> {
    await this.#expect({ type: "write", index: this.#batches.push(rows), rows });
    await this.#expect({ type: "sync" });
  }

  /** Like `#call`, but no obstacle excuses the store. */
  async #expect(command: Command, check?: (reply: Reply) => void): Promise<void> {
    this.#send(command, check);
    assert(await within(STUCK_MS, this.#blocked!) !== null, `the store is stuck at an accepted ${command.type}`);
    this.#blocked = null;
  }

  /** A reader lets the WAL grow large, and no write follows its end. Random steps seldom come to that. */
  async #readForLong(): Promise<void> {
    this.steps.push("long read");
    if (this.#below(3) === 0) await this.#snapshot();
    else this.#openOutside(this.#below(2) === 0, true);
    const hasRoom = (): boolean => volumeSpace(volume)!.freeBytes > MAX_FREED_WAL_BYTES;
    const rows = Array.from({ length: 20 }, (_, i): Row => [`key${i}`, 16_000]);
    while (walBytes() <= MAX_FREED_WAL_BYTES && hasRoom()) {
      if (!await this.#isReady()) continue;
      await this.#call({ type: "write", index: this.#batches.push(rows), rows });
      await this.#call({ type: "flush" });
    }
    while (hasRoom() && !await this.#isReady());
    if (walBytes() > MAX_FREED_WAL_BYTES) count("large WALs");
  }

  #toggleOutside(): void {
    const [readOnly, keepsReading] = [this.#below(2) === 0, this.#below(4) > 0];
    if (this.#outside === null) this.#openOutside(readOnly, keepsReading);
    else this.#closeOutside();
  }

  #openOutside(readOnly: boolean, keepsReading: boolean): void {
    // After a restore, the store may still be deleting the replaced database, which has a lower number.
    const current = Math.max(...fs.readdirSync(folder).map((name) => Number(/^pairs-(\d+)\.db$/.exec(name)?.[1] ?? 0)));
    this.steps.push(readOnly ? "(read-only)" : "(writable)");
    this.#outside = new DatabaseSync(`${folder}/pairs-${current}.db`, { readOnly });
    this.#execOutside(`${keepsReading ? "BEGIN; " : ""}SELECT count(*) FROM facts`);
  }

  #runOutside(): void {
    const statement = this.#pick([
      "BEGIN; SELECT count(*) FROM pairs_default",
      "BEGIN IMMEDIATE",
      "SELECT 1",
      "PRAGMA wal_checkpoint(PASSIVE)",
      "PRAGMA wal_checkpoint(RESTART)",
      "PRAGMA wal_checkpoint(TRUNCATE)",
    ]);
    if (this.#outside === null) return;
    this.steps.push(`(${statement})`);
    if (this.#outside.isTransaction) this.#outside.exec("ROLLBACK");
    this.#execOutside(statement);
  }

  #execOutside(sql: string): void {
    try {
      this.#outside?.exec(sql);
    } catch (error) {
      if (!/readonly database/.test(reasonOf(error))) assertMatch(reasonOf(error), OBSTRUCTED);
      count("refused outside statements");
    }
  }

  #closeOutside(): void {
    if (this.#outside !== null && !this.#isOpen) count("connections that outlasted the store");
    this.#outside?.close();
    this.#outside = null;
  }

  async #stop(): Promise<void> {
    const emptiesFirst = this.#below(2) === 0;
    await this.#isReady();
    // An obstacle that has only just gone leaves the store no time for a retry.
    if (emptiesFirst) {
      fs.rmSync(filler, { force: true });
      this.#closeOutside();
    }
    const mayFail = emptiesFirst || this.#hasObstacle;
    const reply = await within(STUCK_MS, this.#process.send({ type: "close" }));
    assert(reply !== null, "the store does not close");
    if (reply.error === undefined) {
      assertEquals(reply.durable, this.#batches.length, "a graceful stop makes every write durable");
      this.#durable = this.#batches.length;
    } else {
      assert(mayFail && OBSTRUCTED.test(reply.error), reply.error);
      count("stops without a last flush");
    }
    this.#stopped();
  }

  async #kill(minDelayMs = 0): Promise<void> {
    const [type, delayMs] = [this.#pick(["sync", "sync", "close", "flush"] as const), minDelayMs + this.#below(6)];
    await this.#isReady();
    void this.#process.send({ type });
    await wait(delayMs, systemClock);
    await this.#process.kill();
    this.#process = new StoreProcess();
    count("kills");
    this.#stopped();
  }

  #stopped(): void {
    [this.#isOpen, this.#blocked, this.#snapshotIndex] = [false, null, null];
  }

  /** The store must open with every durable write. Only an obstacle may prevent that, and only while it lasts. */
  async #open(): Promise<void> {
    this.steps.push("open");
    const [layerBytes, logBytes] = [this.#pick([1 << 14, 1 << 18]), this.#pick([1 << 17, 24 << 20])];
    const command: Command = { type: "open", folder, layerBytes, logBytes };
    let reply = await this.#process.send(command);
    if (reply.error !== undefined && this.#hasObstacle) {
      assertMatch(reply.error, OBSTRUCTED);
      count("refused starts");
      fs.rmSync(filler, { force: true });
      this.#closeOutside();
      reply = await this.#process.send(command);
    }
    const { error, index = 0, notices } = reply;
    assertEquals({ error, notices }, { error: undefined, notices: [] });
    assertGreaterOrEqual(index, this.#durable, "a durable write is lost");
    this.#batches = this.#batches.slice(0, index);
    this.#durable = reply.durable ?? 0;
    this.#isOpen = true;
    await this.#check();
  }

  /** Removes every obstacle. The store must then free its WAL by itself, because a node would reject writes until then. */
  async #recover(): Promise<void> {
    if (!this.#isOpen) await this.#open();
    fs.rmSync(filler, { force: true });
    this.#closeOutside();
    await this.#endSnapshot();
    await this.#isReady();
    for (const began = systemClock.now(); walBytes() > MAX_FREED_WAL_BYTES; await wait(5, systemClock)) {
      assert(systemClock.now() - began < STUCK_MS, `the WAL keeps ${walBytes()} bytes without an obstacle`);
    }
    await this.#write();
    await this.#call({ type: "sync" });
    assertEquals(this.#durable, this.#batches.length);
  }
}

for (let seed = Number(firstSeed); seed <= Number(lastSeed); seed++) {
  const life = new Life(seed);
  try {
    await life.run();
  } catch (error) {
    console.log(`Seed ${seed} failed: ${reasonOf(error)}\nSteps: ${life.steps.join(", ")}`);
  }
  await life.end();
}
console.log(JSON.stringify(counts));
