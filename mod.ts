/**
 * Raft as a fold: the protocol is one pure function, `(state, message) => [state, outbox]`, inside an effects shell.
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
 * | to                                | start with                                                               |
 * | --------------------------------- | ------------------------------------------------------------------------ |
 * | run a job in exactly one process  | {@linkcode runOnLeader}                                                  |
 * | replicate your own reducer        | {@linkcode replicate}                                                    |
 * | replicate any state machine       | {@linkcode startNode}, {@linkcode fileStorage}, {@linkcode tcpTransport} |
 * | serve clients                     | {@linkcode clientHandler} and `@raftfold/raftfold/client`                |
 * | back up and restore               | {@linkcode RaftNode.backup}, {@linkcode restoreBackup}                   |
 * | drive or test the protocol itself | {@linkcode step} and `@raftfold/raftfold/testing`                        |
 *
 * @module
 */
export * from "./core/mod.ts";
export * from "./effects/mod.ts";
