/**
 * Raft as a fold: the whole protocol is one pure function from a node and a message to a node and an outbox. Around it
 * stand nodes that run, and replicate a state machine of yours:
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import * as t from "io-ts";
 * import { jsonCodec, memoryNetwork, memoryStorage, startNode, systemClock, systemRandom } from "@raftfold/raftfold";
 *
 * let sum = 0;
 * const node = await startNode({
 *   id: 1,
 *   cluster: { 1: "one" },
 *   storage: memoryStorage(), // fileStorage("data/1") for files
 *   transport: memoryNetwork(systemClock, systemRandom).transport("one"), // tcpTransport({ listen: "127.0.0.1:7001" })
 *   stateMachine: {
 *     codec: { command: jsonCodec(t.number), reply: jsonCodec(t.number) },
 *     apply: ({ commands }) => commands.map((by) => sum += by),
 *     query: () => sum,
 *     async *snapshot() {
 *       yield new TextEncoder().encode(`${sum}`);
 *     },
 *     async restore(chunks) {
 *       for await (const chunk of chunks) sum = Number(new TextDecoder().decode(chunk));
 *     },
 *   },
 * });
 * assertEquals(await node.propose(5), E.right(5));
 * await node.close();
 * ```
 *
 * | to                                   | begin with                                                                       |
 * | ------------------------------------ | -------------------------------------------------------------------------------- |
 * | replicate a state machine            | {@linkcode startNode}, {@linkcode StateMachine}, {@linkcode jsonCodec}           |
 * | use files and several processes      | {@linkcode fileStorage}, {@linkcode tcpTransport}                                |
 * | serve clients                        | {@linkcode clientHandler}, and `@raftfold/raftfold/client` in the client         |
 * | back up and restore                  | {@linkcode RaftNode.backup}, {@linkcode openBackup}, {@linkcode restoreBackup}   |
 * | test without waiting                 | {@linkcode SimulatedClock}, {@linkcode memoryNetwork}, {@linkcode memoryStorage} |
 * | fold messages yourself               | {@linkcode bootstrap}, {@linkcode step} of `@raftfold/raftfold/core`             |
 *
 * The other names are the types of these, parts that you can replace by your own, and what hosts of the reducer need.
 *
 * @module
 */
export * from "./core/mod.ts";
export * from "./effects/mod.ts";
