/**
 * Message logs: the messages that a cluster's nodes received, one per line. Record them, fold them through the reducer,
 * and check them for safety violations, including the logs of other implementations. {@linkcode checkMachine} tests a
 * state machine with their commands.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { foldLog } from "@raftfold/raftfold/log";
 *
 * const nodes = foldLog(`
 *   {"nodes":[1,2,3]}
 *   {"node":1,"message":{"type":"Campaign"}}
 *   {"type":"RequestVote","from":1,"to":2,"term":1}
 *   {"type":"RequestVoteResponse","from":2,"to":1,"term":1,"granted":true}`);
 * assertEquals(E.isRight(nodes) && nodes.right.get(1)?.role, "leader");
 * ```
 *
 * {@linkcode Message}, {@linkcode Effect} and {@linkcode Node} are io-ts codecs. `docs/reference/message-logs.md` describes the lines. Nothing
 * here needs files: it runs in browsers, too.
 *
 * @module
 */
// README.md in this directory follows one log through the code.
export { Effect } from "./native/effect.ts";
export { Message, Node, type RecordedLog, recordLog, type RecordLogOptions } from "../recorder/mod.ts";
export {
  checkMessage,
  type Evidence,
  initialEvidence,
  type ProofLine,
  type SafetyAssumptions,
  type SafetyRule,
  type SafetyViolation,
} from "../checks/mod.ts";
export type { LogFormat } from "./events/format_traits.ts";
export type { Omission } from "./events/notes.ts";
export type { LogReport, LogViolation, VerdictCause } from "./report/report.ts";
export { checkMachine } from "./check_machine.ts";
export type { NodeEvent } from "./fold/node_event.ts";
export { foldLog, readLog } from "./node_events.ts";
export { checkLog } from "./read_log.ts";
export { scanLog, type ScannedStep } from "./scan_log.ts";
