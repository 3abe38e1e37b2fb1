// Correct handwritten hosts that differ in how they wait for their writes, and a seeded cluster that records them.
import * as O from "fp-ts/lib/Option.js";
import { setImmediate } from "node:timers/promises";
import * as raft from "../../core/mod.ts";
import { foldPersists } from "../../effects/host/mod.ts";
import { recordLog } from "../../effects/logs/public.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import type { GiveInput, StartHost } from "../../effects/testing/sim/mod.ts";
import { right } from "../support/either.ts";

export const STYLES = [
  "writes synchronously",
  "awaits each write, and steps its reports first",
  "awaits each write, with one inbox",
  "awaits each write, and has a caller that awaits each input",
  "steps its whole inbox, and awaits one write",
  "queues its writes",
  "batches its writes",
  "flushes in a loop",
] as const;

export type Style = typeof STYLES[number];

const AWAITED: Style = "awaits each write, and has a caller that awaits each input";

export function hostThat(style: Style, options: raft.Options = raft.DEFAULT_OPTIONS): StartHost {
  return ({ delay, fail, id, send, step, store, voters }) => {
    const stored = (): raft.Persist[] => store.get("writes") ?? [];
    let [node, first] = right(raft.start({ id, options }, right(foldPersists(voters, stored()))));
    const inbox: raft.Message[] = [];
    const reports = style === "awaits each write, and steps its reports first" ? [] : inbox;
    const due: raft.Persist[] = [];
    let [isRunning, isWriting] = [false, false];

    const route = (one: raft.Message): unknown => "to" in one && one.to !== id ? send(one) : reports.push(one);
    const hasData = ({ entries, hardState }: raft.Persist): boolean => entries.length > 0 || O.isSome(hardState);
    async function write(batch: readonly raft.Persist[]): Promise<void> {
      if (batch.some(hasData)) {
        if (style !== "writes synchronously") await delay();
        store.set("writes", [...stored(), ...batch]);
      }
      batch.flatMap(({ then }) => then).forEach(route);
    }
    async function flush(): Promise<void> {
      if (isWriting) return;
      for (isWriting = true; due.length > 0; run()) {
        await write(due.splice(0, style === "queues its writes" ? 1 : Infinity));
      }
      isWriting = false;
    }
    async function run(outbox: raft.Outbox = []): Promise<void> {
      if (isRunning && style !== AWAITED) return;
      for (isRunning = true;;) {
        for (const effect of outbox) {
          if (effect.type === "Send") route(effect.message);
          if (effect.type === "Persist") due.push(effect);
          if (effect.type === "Apply") reports.push({ type: "Applied", index: effect.entries.at(-1)!.index });
          if (effect.type === "Fault" || effect.type === "Refused") fail(new Error(JSON.stringify(effect)));
        }
        if (style === "writes synchronously") write(due.splice(0));
        else if (style.startsWith("awaits") || (style.startsWith("steps") && inbox.length === 0)) {
          await write(due.splice(0));
        } else if (style.endsWith("its writes")) flush();
        const message = reports.shift() ?? inbox.shift();
        if (message === undefined) break;
        [node, outbox] = step(node, message);
      }
      isRunning = false;
    }
    const loop = (): unknown => delay().then(flush).then(loop);
    if (style === "flushes in a loop") loop();
    return run(first).then(() => (input) => {
      inbox.push(input);
      const handled = run();
      return style === AWAITED ? handled : undefined;
    });
  };
}

/** Three hosts with proposals, a disk that is sometimes slow, lost messages, partitions and crashes. */
export async function recordedRun(style: Style, seed: number, rounds: number): Promise<string> {
  const { next } = seededRandom(seed);
  const [voters, log] = [[1, 2, 3], recordLog()];
  const disks = voters.map(() => new Map());
  const hosts = new Map<number, { give?: GiveInput; tail?: Promise<unknown> }>();
  const work: (() => void)[][] = [];
  let [now, isolated] = [0, 0];
  const later = (max: number, task: () => void): unknown =>
    (work[now + 1 + Math.floor(max * next() ** 3)] ??= []).push(task);
  function give(id: number, message: raft.Message): void {
    const host = hosts.get(id)!;
    host.tail = Promise.resolve(host.tail).then(() => host.give!(message));
  }
  async function start(id: number): Promise<void> {
    const host = hosts.set(id, {}).get(id)!;
    host.give = await hostThat(style)({
      ...{ id, voters, step: log.step, store: disks[id - 1] },
      delay: () => new Promise((resolve) => later(10, () => hosts.get(id) === host && resolve())),
      send(message: raft.PeerMessage) {
        if (next() > 0.05 && id !== isolated && message.to !== isolated) later(4, () => give(message.to, message));
      },
      fail: (error) => Promise.reject(error),
    });
  }
  for (const id of voters) await start(id);
  for (; now < rounds; now++) {
    const id = 1 + Math.floor(3 * next());
    if (next() < 0.015) await start(id);
    if (next() < 0.015) isolated = isolated === 0 ? id : 0;
    if (next() < 0.15) give(id, { type: "Propose", ticket: now, entries: [raft.proposal(Uint8Array.of(now))] });
    give(1 + now % 3, { type: "Tick", random: next() });
    for (const task of work[now] ?? []) task();
    await setImmediate();
  }
  return log.text();
}
