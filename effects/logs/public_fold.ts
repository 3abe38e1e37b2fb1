/**
 * Records the messages that a shell gives to the reducer, and reads them back for a fold. It loads no checker, so it is
 * much smaller than `/log`, which checks logs and reads those of other Rafts.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { bootstrap, DEFAULT_OPTIONS as options } from "@raftfold/raftfold/core";
 * import { readLog, recordLog } from "@raftfold/raftfold/fold";
 *
 * const { step, text } = recordLog();
 * const node = bootstrap({ id: 1, options }, [1, 2, 3]);
 * if (E.isRight(node)) step(node.right, { type: "Campaign" });
 * const events = readLog(text());
 * assertEquals(E.isRight(events) && events.right.map(({ type }) => type), ["Started", "Received"]);
 * ```
 *
 * @module
 */
export { Message, Node, type RecordedLog, recordLog, type RecordLogOptions } from "../recorder/mod.ts";
export type { NodeEvent } from "./fold/node_event.ts";
export { readLog } from "./read_plain_log.ts";
