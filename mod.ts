/**
 * Raft as a fold: the protocol is one pure function, `(state, message) => [state, outbox]`, inside an effects shell.
 *
 * - **Import it.** {@linkcode step} is the reducer, and
 *   [`startHost`](https://jsr.io/@raftfold/raftfold/doc/host/~/startHost) runs it on your storage and network.
 * - **Test it with `deno test`.** [`createCluster`](https://jsr.io/@raftfold/raftfold/doc/testing/~/createCluster)
 *   returns a pure cluster, and [`fuzzRaft`](https://jsr.io/@raftfold/raftfold/doc/sim/~/fuzzRaft) injects seeded faults.
 * - **Replay a message log.** [`recordLog`](https://jsr.io/@raftfold/raftfold/doc/log/~/recordLog) records a run,
 *   [`foldLog`](https://jsr.io/@raftfold/raftfold/doc/log/~/foldLog) replays it, and
 *   [`checkLog`](https://jsr.io/@raftfold/raftfold/doc/log/~/checkLog) checks its safety.
 *
 * Elections are fp-ts `Option` and `Either` values, and io-ts checks what arrives. It runs in Deno, Node and Bun. Some
 * examples need `deno add npm:fp-ts npm:io-ts jsr:@std/assert`.
 *
 * ## Use the reducer
 *
 * {@linkcode step} is the reducer, and {@linkcode bootstrap} returns its first state. Effects are data, which a shell
 * carries out. `startHost` of `/host` is that shell, on your storage and your network.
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
 * import { memoryHostStorage, startHost } from "@raftfold/raftfold/host";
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
 * `recordLog` of `/log` returns a `step` that logs its messages. This command replays and checks the saved log:
 *
 * ```sh
 * deno run -R jsr:@raftfold/raftfold/cli replay messages.jsonl
 * ```
 *
 * ## Run a job in one process
 *
 * {@linkcode startJob} has its own shell. Of the processes that run this program in one directory, one runs the job.
 *
 * ```ts ignore
 * import { setTimeout as delay } from "node:timers/promises";
 * import { startJob } from "@raftfold/raftfold";
 *
 * const job = startJob({ local: "reports", closeOnSignal: true }, async (signal) => {
 *   while (!signal.aborted) await delay(1_000, null, { signal }); // await your work here
 * });
 * await job.stopped;
 * ```
 *
 * {@linkcode runOnLeader} replaces a hung leader sooner, but its job must not block. Start it and the next examples
 * three times, with the ids 1 to 3.
 *
 * ```ts ignore
 * import { runOnLeader } from "@raftfold/raftfold";
 *
 * const cluster = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
 * const job = await runOnLeader({ id: 1, cluster }, (signal, fence) => console.log("leading", fence));
 * await job.stopped;
 * ```
 *
 * ## Replicate your own reducer
 *
 * {@linkcode replicate} keeps a JSON state equal in every process, and stores it on disk.
 *
 * ```ts ignore
 * import { replicate } from "@raftfold/raftfold";
 *
 * const cluster = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
 * const counter = await replicate({ id: 1, cluster }, (sum: number, add: number) => sum + add, 0);
 * console.log(await counter.dispatch(5));
 * ```
 *
 * ## Replicate any state machine
 *
 * {@linkcode startNode} has its own network, files, retries and backups. It runs a {@linkcode StateMachine}, which
 * {@linkcode stateMachineOf} makes from a machine of `startHost`.
 *
 * ```ts ignore
 * import { fileStorage, startNode, stateMachineOf, tcpTransport } from "@raftfold/raftfold";
 *
 * const stateMachine = stateMachineOf({ initial: 0, apply: (sum: number, add: number) => [sum + add, sum + add] });
 * const id = 1; // of this process
 * const cluster = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
 * const transport = tcpTransport({ listen: cluster[id] });
 * const node = await startNode({ id, cluster, transport, storage: fileStorage(`data/${id}`), stateMachine });
 * console.log(await node.propose(5)); // an fp-ts Either: the sum, or why there is no reply
 * ```
 *
 * | to                          | use                                                                  |
 * | --------------------------- | -------------------------------------------------------------------- |
 * | encode commands as JSON     | {@linkcode jsonCodec}                                                |
 * | find the other nodes        | {@linkcode discoverCluster}                                          |
 * | serve other programs        | {@linkcode clientHandler}, and `connect` from `/client`              |
 * | back up and restore         | {@linkcode RaftNode.backup}, {@linkcode restoreBackup}               |
 * | log                         | {@linkcode textLogger}, {@linkcode jsonLogger}                       |
 * | test without disk or timers | {@linkcode memoryStorage}, {@linkcode memoryNetwork}, {@linkcode SimulatedClock} |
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
export * from "./core/root_exports.ts";
export * from "./effects/mod.ts";
