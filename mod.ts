/**
 * Raft as a fold: the protocol is one pure function, `(state, message) => [state, outbox]`, inside an effects shell.
 *
 * - **Import it.** {@linkcode step} is the reducer, and {@linkcode startHost} runs it on your storage and network.
 * - **Test it with `deno test`.** [`createCluster`](https://jsr.io/@raftfold/raftfold/doc/testing/~/createCluster)
 *   returns a pure cluster, and [`fuzzRaft`](https://jsr.io/@raftfold/raftfold/doc/sim/~/fuzzRaft) injects seeded faults.
 * - **Replay a message log.** [`recordLog`](https://jsr.io/@raftfold/raftfold/doc/host/~/recordLog) records a run,
 *   [`foldLog`](https://jsr.io/@raftfold/raftfold/doc/log/~/foldLog) replays it,
 *   [`readLog`](https://jsr.io/@raftfold/raftfold/doc/log/~/readLog) returns its events for your own fold, and
 *   [`checkLog`](https://jsr.io/@raftfold/raftfold/doc/log/~/checkLog) checks its safety.
 *
 * Elections are fp-ts `Option` and `Either` values, and io-ts checks what arrives. It runs in Deno, Node and Bun. Some
 * examples need `deno add npm:fp-ts npm:io-ts jsr:@std/assert`.
 *
 * ## Use the reducer
 *
 * {@linkcode step} is the reducer, and {@linkcode bootstrap} returns its first state. Effects are data, which a shell
 * carries out. {@linkcode startHost} is that shell, on your storage and your network.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { bootstrap, DEFAULT_OPTIONS, step } from "@raftfold/raftfold";
 *
 * const follower = bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]);
 * if (E.isLeft(follower)) throw new Error(follower.left.type);
 * const [candidate, outbox] = step(follower.right, { type: "Campaign" });
 * assertEquals(candidate.role, "candidate");
 * // The candidate must store its own vote first, so its requests wait inside the effect Persist.
 * const waiting = outbox.flatMap((effect) => effect.type === "Persist" ? effect.then : []);
 * assertEquals(waiting.flatMap((one) => one.type === "RequestVote" ? one.to : []), [2, 3]);
 * ```
 *
 * ## Run a host
 *
 * A machine is a reducer too, which returns its next state and a reply. With more voters, `send` carries JSON to their
 * `receive`.
 *
 * ```ts
 * import { memoryHostStorage, startHost } from "@raftfold/raftfold";
 *
 * const machine = { initial: 0, apply: (sum: number, add: number) => [sum + add, sum + add] as const };
 * const host = await startHost({ id: 1, voters: [1], storage: memoryHostStorage(), send() {}, machine });
 * await host.waitForLeader();
 * console.log(await host.propose(5)); // an fp-ts Either
 * await host.close();
 * ```
 *
 * ## Test and replay
 *
 * `createCluster` checks Raft's invariants at every step, and needs no permissions:
 *
 * ```ts
 * import { assertNotEquals } from "@std/assert";
 * import { createCluster } from "@raftfold/raftfold/testing";
 *
 * const cluster = createCluster(3).elect(1).partition(1).tick(50);
 * assertNotEquals(cluster.leader(), 1);
 * ```
 *
 * `recordLog` of `/host` returns a `step` that logs its messages. This command replays and checks the saved log:
 *
 * ```sh
 * deno run -R jsr:@raftfold/raftfold/cli replay messages.jsonl
 * ```
 *
 * ## What do you want to write yourself?
 *
 * | you write                                           | use                   |
 * | --------------------------------------------------- | --------------------- |
 * | all I/O and timers, to learn or control Raft        | {@linkcode step}      |
 * | a state machine and a network, with any log storage | {@linkcode startHost} |
 * | only a state machine, in memory or a database       | {@linkcode startNode} |
 * | only a Redux-style reducer, for a few MB of JSON    | {@linkcode replicate} |
 * | only a job, such as cron, to run in one process     | {@linkcode startJob}  |
 * | nothing: you have a Redis or HTTP client            | RaftKV, in `/kv`      |
 *
 * [`/effects`](https://jsr.io/@raftfold/raftfold/doc/effects) has examples of `startNode`, `replicate` and `startJob`. In
 * a browser, import `/core` or `/host` instead of the root.
 *
 * ## Limits
 *
 * - Surviving the loss of a machine takes three, one of which may be a small tie-breaker.
 * - One Raft group holds all data, and every voter has a full copy. There is no sharding, no tolerance of malicious
 *   nodes and no encryption on disk.
 * - Without certificates or a token, ports listen only on loopback, unless you opt out.
 * - Only Linux is fully tested. `docs/reference/platforms.md` says what has run where.
 *
 * ## The manual
 *
 * The package contains the manual. Start with `README.md` and `docs/README.md`, which JSR shows under "Files".
 *
 * The reducer's messages, effects and rules are documented under `/core`, and exported here too. Exports that no
 * reference lists keep working, but are not meant for new programs.
 *
 * @module
 */
export * from "./core/mod.ts";
export { startHost } from "./effects/host/shell/start_host.ts";
export { type HostStorage, type HostWrite, memoryHostStorage } from "./effects/host/storage/storage.ts";
export type {
  HostFailure,
  HostLeader,
  HostRequestOptions,
  RunningHost,
  StartHostOptions,
} from "./effects/host/shell/api.ts";
export type { HostMachine } from "./effects/machine/machine_types.ts";
export * from "./effects/mod.ts";
