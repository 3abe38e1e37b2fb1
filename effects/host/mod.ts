/**
 * The small shell around the reducer. It needs no permission, and also runs in browsers.
 *
 * {@linkcode startHost} runs a node on your storage and your network, and {@linkcode checkStorage} tests that storage.
 * `docs/guides/own-host.md` and `docs/guides/use-the-reducer.md` show them. {@linkcode recordLog} writes a message log.
 *
 * For a handwritten host, there are a codec for what arrives from the network ({@linkcode peerMessageFor}), a codec for
 * what goes to the disk ({@linkcode Persist}), and the fold that recovers a node from it ({@linkcode foldPersists}):
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { pipe } from "fp-ts/lib/function.js";
 * import { bootstrap, DEFAULT_OPTIONS, start, step } from "@raftfold/raftfold/core";
 * import { foldPersists, Persist } from "@raftfold/raftfold/host";
 *
 * const settings = { id: 1, options: DEFAULT_OPTIONS };
 * const stored = pipe(
 *   bootstrap(settings, [1, 2, 3]),
 *   E.match(() => [], (node) => step(node, { type: "Campaign" })[1].filter(Persist.is)),
 * );
 * const restarted = pipe(foldPersists([1, 2, 3], stored), E.chainW((durable) => start(settings, durable)));
 * assertEquals(E.isRight(restarted) && restarted.right[0].term, 1);
 * ```
 *
 * `docs/reference/reducer.md` has the contract for hosts.
 *
 * @module
 */
export { startHost } from "./shell/start_host.ts";
export type { HostFailure, HostLeader, HostRequestOptions, RunningHost, StartHostOptions } from "./shell/api.ts";
export type { HostMachine } from "../machine/machine_types.ts";
export { type HostStorage, type HostWrite, memoryHostStorage } from "./storage/storage.ts";
export { checkStorage } from "./storage/check_storage.ts";
export { valueCodec } from "../machine/values/codecs.ts";
export { type RecordedLog, recordLog, type RecordLogOptions } from "../recorder/record_log.ts";
export { peerMessageFor, Persist } from "./codecs.ts";
export { foldPersists } from "./fold_persists.ts";
