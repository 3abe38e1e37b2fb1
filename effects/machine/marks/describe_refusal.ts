// The error with which the guard stops a node, and the alarm about peers that differ. They name nodes and indexes, but no
// command, reply or state.
import type { NodeId } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import { formatChoice } from "../../../core/marks/choice.ts";
import { codeFor, type Guard, type Refusal } from "../../../core/marks/guard.ts";
import type { PeerDifference } from "../../../core/marks/peers.ts";
import { KEEP_STATE, mayReadChoice } from "./keep_state.ts";

/** What differs between the shells. */
export interface RefusalContext {
  /** The options that change what the log means, such as "`skipEntries`". Default: none. */
  readonly options?: string;
  /** A sentence on how to get a failing test. */
  readonly failingTest: string;
}

export const RUNBOOK = "See docs/guides/troubleshooting.md#replicas-differ.";

/** Follows the alarm about peers that differ. */
export const MARKS_ADVICE: string = "A node whose state has no majority stops, and its error says how to continue. " +
  `If a voter is down, start it with the old code, because the others may refuse requests until it decides. ${RUNBOOK}`;

const UNDO = "To undo a change, start the old code with the old options.";

const AFTER_KILL =
  "It was killed, and no running peer has confirmed its state. Start the old code once, and close it " +
  "gracefully. A release that only rewords replies then starts.";

const OTHER_KIND = "This release has added or removed a `stateCodec` or a `digest`, so only the replies could be " +
  "compared. Start the old code, and make that change in a release that rewords no reply.";

/** The first sentence says what differs. `explain` recognizes it in a log. */
export function describeRefusal(guard: Guard, refusal: Refusal, { failingTest, options }: RefusalContext): string {
  const changedOptions = options === undefined ? "" : `a change of ${options}, `;
  const lines = [
    [
      `Integrity problem on node ${guard.id}: ${describeEvidence(refusal)}.`,
      "The node has stopped, so that it serves no wrong data.",
    ],
    [describeUndo(refusal)],
    [
      "The likely causes are a release that has changed what a logged command does, the initial state or a codec,",
      `${changedOptions}a clock or a random number in \`apply\`, a read that changes the state, or another version of`,
      "the runtime, whose `Math` may round differently.",
    ],
    describeChoices(guard, refusal),
    [failingTest, RUNBOOK],
  ];
  return lines.map((parts) => parts.join(" ")).join("\n");
}

/** A clause without a final period. */
export function describeDifference({ groups, index }: PeerDifference): string {
  const isEachAlone = groups.every(({ length }) => length === 1);
  return isEachAlone
    ? `at index ${index}, the state is different on each of ${nodeList(groups.flat())}`
    : `at index ${index}, the state is not the same on ${groups.map(nodeList).join(" as on ")}`;
}

export function nodeList(nodes: readonly (NodeId | string)[]): string {
  return `${nodes.length > 1 ? "nodes" : "node"} ${nodes.join(", ")}`;
}

function describeUndo(refusal: Refusal): string {
  if (refusal.type === "Split") return "If a release is the cause, roll it back, and restart all nodes.";
  if (refusal.type !== "RepliesDiffer") return UNDO;
  return refusal.tail.hasOtherMark ? OTHER_KIND : AFTER_KILL;
}

function describeEvidence(refusal: Refusal): string {
  switch (refusal.type) {
    case "ReplayDiffers": {
      const { first, mark: { index } } = refusal;
      const work = first > index ? `loading the snapshot at index ${index}` : `replaying entries ${first} to ${index}`;
      return `${work} gave another state than before the restart`;
    }
    case "RepliesDiffer":
      return `replaying entries ${refusal.tail.first} to ${refusal.tail.last} gave other replies than before the restart`;
    case "Outvoted":
      return `at index ${refusal.mark.index}, the state differs from that of ${nodeList(refusal.majority)}`;
    case "Split":
      return `at index ${refusal.index}, the state differs between the nodes, and none has a majority`;
  }
}

function describeChoices(guard: Guard, refusal: Refusal): readonly string[] {
  if (!("process" in globalThis)) {
    return ["To keep this node's state instead, start it once with `strictReplay: false`."];
  }
  const variable = (node: NodeId): string => `${KEEP_STATE}=${formatChoice({ node, code: codeFor(guard, refusal) })}`;
  const isStale = O.isSome(guard.choice) && guard.choice.value.node === guard.id;
  return [
    ...refusal.type === "Outvoted"
      ? [`To copy that state, start this node with ${variable(refusal.majority[0])} in its environment.`]
      : [],
    `To give every node the state of this one, restart all nodes with ${variable(guard.id)} in their environment.`,
    refusal.type === "Split" ? "Keep its present code for that." : "That is the state which its present code replays.",
    "It may contradict replies that clients have got, so copy the stored data first.",
    ...mayReadChoice() ? [] : [`Deno then needs --allow-env=${KEEP_STATE}.`],
    ...isStale ? ["The value that the variable has now belongs to another error."] : [],
  ];
}
