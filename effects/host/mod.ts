/**
 * The boundaries of your own host around the reducer: a codec for what arrives from the network, a codec for what goes
 * to the disk, and the fold that recovers a node from it. All three are pure, and also run in browsers.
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
 * `docs/reference/reducer.md` has the contract for hosts, and `docs/guides/own-host.md` has a complete one.
 *
 * @module
 */
export { peerMessageFor, Persist } from "./codecs.ts";
export { foldPersists } from "./fold_persists.ts";
