// Reduces a message log to what a fold needs: the states in which nodes start, and the messages that they receive.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../core/entry.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { attemptNow, type Problem } from "../base/problem.ts";
import type { Node } from "../recorder/mod.ts";
import { type NodeEvent, NodeEventReporter } from "./fold/node_event.ts";
import { replayText } from "./read_log.ts";
import type { HooksFor, ReplayedLog } from "./replay_files.ts";

/**
 * Reads a log of `recordLog`, or a handwritten one, as plain events. Unlike `readLog` of `/fold`, it also finds the lines in
 * a logger's output, and orders the logs of several processes. Each node starts before it receives a message. The
 * log may be a string, the bytes of a file, or lines. A `Left` names the first invalid line.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { type Node, step } from "@raftfold/raftfold/core";
 * import { type NodeEvent, readLog } from "@raftfold/raftfold/log";
 *
 * const next = (nodes: Record<number, Node>, event: NodeEvent) => ({
 *   ...nodes,
 *   [event.node]: event.type === "Started" ? event.state : step(nodes[event.node], event.message)[0],
 * });
 * const events = readLog(`{"nodes":[1,2,3]}
 * {"node":1,"message":{"type":"Campaign"}}`);
 * assertEquals(E.isRight(events) && events.right.reduce(next, {})[1].role, "candidate");
 * ```
 */
export function readLog(log: string | Bytes | Iterable<string>): Either<Problem, readonly NodeEvent[]> {
  return attemptNow(() => {
    const events: NodeEvent[] = [];
    const { report } = followNodes(log, (event) => events.push(event));
    if (!report.isIllustration) return events;
    throw new BadInput(
      `log: it comes from another Raft (${report.format}), so it lacks inputs of this reducer. Use checkLog to check it.`,
    );
  });
}

/**
 * Runs every message of a log through the reducer and returns the final states. The log may be a string, the bytes of a
 * file, or lines. A `Left` names the first invalid line. The file of one process has no states for its peers.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { foldLog } from "@raftfold/raftfold/log";
 *
 * const nodes = foldLog(`{"nodes":[1]}
 * {"type":"Campaign"}
 * {"type":"Propose","entries":["a","b"]}`);
 * assertEquals(E.isRight(nodes) && nodes.right.get(1)?.commit, 3); // including the leader's no-op entry
 * ```
 */
export function foldLog(log: string | Bytes | Iterable<string>): Either<Problem, ReadonlyMap<NodeId, Node>> {
  return attemptNow(() => {
    const latest = new Map<NodeId, Node>();
    const { nodes, report } = followNodes(log, ({ node }, after) => latest.set(node, after));
    return report.isIllustration ? nodes : latest;
  });
}

/** Replays a log, and reports each event with the state that its node has afterwards. */
function followNodes(
  log: string | Bytes | Iterable<string>,
  report: (event: NodeEvent, after: Node) => void,
): ReplayedLog {
  const hooksFor: HooksFor = ({ disruptions, locate }) => {
    const reporter = new NodeEventReporter(report, { hasAllNodes: disruptions !== undefined });
    return {
      defersCauses: true,
      onEvent({ happened, line, node }, steps) {
        const isNative = happened.kind === "state" || happened.kind === "malformed";
        if (isNative) reporter.take(node, happened, locate(line));
        reporter.takeSteps(node, steps, locate(line).line);
      },
    };
  };
  return replayText(log, {}, hooksFor);
}
