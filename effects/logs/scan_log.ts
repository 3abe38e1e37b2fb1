// Lists every step of a message log, for tests.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../core/entry.ts";
import type { Outbox } from "../../core/outbox.ts";
import { attemptNow, type Problem } from "../base/problem.ts";
import type { Findings } from "./report/findings.ts";
import { malformedError } from "./native/describe_malformed.ts";
import { kindOfState } from "./fold/state_kind.ts";
import type { Message, Node } from "../recorder/mod.ts";
import { replayText } from "./read_log.ts";
import type { HooksFor } from "./replay_files.ts";

/** One call of the reducer in a message log, as {@linkcode scanLog} returns it. */
export interface ScannedStep {
  /** The line that has the message, from 1. A repeated tick and an instant disk give one line several steps. */
  readonly line: number;
  /** The time of that line in milliseconds, or null if it has none. */
  readonly at: number | null;
  /** The id of the node that takes the step. */
  readonly node: NodeId;
  /**
   * Whether the node has restarted since its previous step, so that `before` is the state that it has recovered. It is
   * false for a node's first step, and if a recorded node has restarted in the very state that it had.
   */
  readonly followsRestart: boolean;
  /** The state before the step. */
  readonly before: Node;
  /** The message that the node receives. */
  readonly message: Message;
  /** The state after the step. */
  readonly after: Node;
  /** The effects that the reducer returns. */
  readonly outbox: Outbox;
}

/**
 * Like {@linkcode foldLog}, but returns every step instead of the final states. The log may be a string, the bytes of a
 * file, or lines. The steps of concatenated logs are put into an order in which each message is sent before it is
 * received. A `Left` names the first invalid line.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { scanLog } from "@raftfold/raftfold/log";
 *
 * const steps = scanLog(`{"nodes":[1,2,3]}
 * {"node":1,"message":{"type":"Campaign"}}
 * {"type":"RequestVoteResponse","from":2,"to":1,"term":1,"granted":true}`);
 * assertEquals(E.isRight(steps) && steps.right.find(({ after }) => after.role === "leader")?.line, 3);
 * ```
 */
export function scanLog(log: string | Bytes | Iterable<string>): Either<Problem, readonly ScannedStep[]> {
  return attemptNow(() => scanWithFindings(log).steps);
}

/** Like {@linkcode scanLog}, but also returns what the checks have found. Throws if the log is invalid. */
export function scanWithFindings(
  log: string | Bytes | Iterable<string>,
): { readonly steps: readonly ScannedStep[]; readonly findings: Findings } {
  const scanned: ScannedStep[] = [];
  const latest = new Map<NodeId, Node>();
  const restarted = new Set<NodeId>();
  const hooksFor: HooksFor = ({ locate }) => ({
    defersCauses: true,
    onEvent({ happened, line, node }, steps) {
      if (happened.kind === "malformed") throw malformedError(node, happened.malformed, locate(line));
      if (happened.kind === "state" && !happened.isInferred && kindOfState(latest.get(node), happened) === "restart") {
        restarted.add(node);
      }
      for (const { after, at, before, line, message, outbox } of steps) {
        const followsRestart = restarted.delete(node);
        scanned.push({ line: locate(line).line, at, node, followsRestart, before, message, after, outbox });
        latest.set(node, after);
      }
    },
  });
  return { findings: replayText(log, {}, hooksFor).findings, steps: scanned };
}
