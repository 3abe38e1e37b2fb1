/**
 * Raft as a fold: the protocol is one pure function, `(state, message) => [state, outbox]`, inside an effects shell.
 *
 * Most programs need one of four functions: {@linkcode runOnLeader}, {@linkcode replicate}, {@linkcode startNode} or
 * {@linkcode step}. They run in Deno, Node and Bun. Start an example with three addresses three times, with the ids 1
 * to 3. Some examples also need `deno add npm:fp-ts npm:io-ts jsr:@std/assert`.
 *
 * ## Run a job in exactly one process
 *
 * {@linkcode runOnLeader} starts the job on the leader, and aborts its signal before another process can start it.
 *
 * ```ts ignore
 * import { runOnLeader } from "@raftfold/raftfold";
 *
 * const cluster = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
 * const job = await runOnLeader({ id: 1, cluster }, (signal, fence) => console.log("leading", fence));
 * await job.stopped;
 * ```
 *
 * Inside a framework, or with several workers on one machine, use {@linkcode startJob} instead.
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
 * {@linkcode startNode} runs a {@linkcode StateMachine} with your own commands, queries and snapshots.
 *
 * ```ts ignore
 * import * as t from "io-ts";
 * import { fileStorage, jsonCodec, startNode, type StateMachine, tcpTransport } from "@raftfold/raftfold";
 *
 * function counter(): StateMachine<number, number, null, number> {
 *   let sum = 0;
 *   return {
 *     codec: { command: jsonCodec(t.number), reply: jsonCodec(t.number) },
 *     apply: ({ commands }) => commands.map((by) => sum += by),
 *     query: () => sum,
 *     async *snapshot() {
 *       yield new TextEncoder().encode(`${sum}`);
 *     },
 *     async restore(chunks) {
 *       for await (const chunk of chunks) sum = Number(new TextDecoder().decode(chunk));
 *     },
 *   };
 * }
 *
 * const id = 1; // of this process
 * const cluster = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
 * const transport = tcpTransport({ listen: cluster[id] });
 * const node = await startNode({ id, cluster, transport, storage: fileStorage(`data/${id}`), stateMachine: counter() });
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
 * ## Drive the protocol yourself
 *
 * {@linkcode step} is the reducer, and {@linkcode bootstrap} returns its first state. `/testing` has a pure cluster of
 * reducers for `deno test`.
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
 * assertEquals(outbox.filter((effect) => effect.type === "Persist").length, 1);
 * ```
 *
 * The reducer's messages, effects and rules are documented under `/core`, and exported here too. Exports that no
 * reference lists keep working, but are not meant for new programs.
 *
 * @module
 */
export * from "./effects/mod.ts";
export * from "./core/root_exports.ts";
