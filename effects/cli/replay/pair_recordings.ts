// Pairs the two sides of `diff` by node. One side is a cluster's recordings, and the other is either more recordings or
// another reducer. Each side may have one recording per node, and both must belong to the same cluster.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { OpenRecording } from "../../debugger/open/mod.ts";
import type { Reducer, SegmentRecord } from "../../recording/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { CommandInput } from "./input.ts";

/** The two recordings, or the recording and the module of the other reducer, as the user has named them. */
export type SideNames = readonly [string, string];

/** The two sides of one node. A side that lacks the node is undefined, and its name is null. */
export interface NodePair {
  readonly node: NodeId;
  readonly names: readonly [string | null, string | null];
  readonly left: OpenRecording | undefined;
  readonly right: OpenRecording | Reducer | undefined;
}

/** Pairs the recordings of both sides, in the order of their nodes. Throws a `BadInput` if they are not comparable. */
export async function pairRecordings(names: SideNames, first: CommandInput, second: CommandInput): Promise<NodePair[]> {
  const lefts = await indexByNode(names[0], first);
  const rights = await indexByNode(names[1], second);
  requireComparable(names, lefts, rights);
  const nodes = new Set([...lefts.nodes.keys(), ...rights.nodes.keys()]);
  return [...nodes].sort((a, b) => a - b).map((node) => {
    const left = lefts.nodes.get(node);
    const right = rights.nodes.get(node);
    return { node, names: [left?.name ?? null, right?.name ?? null], left, right };
  });
}

/** Pairs each recording with `reducer`, in the order of their nodes. */
export async function pairWithReducer(
  [inputName, reducerName]: SideNames,
  input: CommandInput,
  reducer: Reducer,
): Promise<NodePair[]> {
  const { nodes } = await indexByNode(inputName, input);
  return [...nodes].sort(([a], [b]) => a - b)
    .map(([node, left]) => ({ node, names: [left.name, reducerName], left, right: reducer }));
}

function requireComparable([leftName, rightName]: SideNames, left: RecordingsByNode, right: RecordingsByNode): void {
  const [leftNode] = left.nodes.keys();
  const [rightNode] = right.nodes.keys();
  if (left.nodes.size === 1 && right.nodes.size === 1 && leftNode !== rightNode) {
    throw new BadInput(`${leftName} is a recording of node ${leftNode}, and ${rightName} of node ${rightNode}.`);
  }
  if (left.cluster !== null && right.cluster !== null && left.cluster !== right.cluster) {
    throw new BadInput(
      `${leftName} belongs to cluster "${left.cluster}", but ${rightName} belongs to "${right.cluster}".`,
    );
  }
}

interface RecordingsByNode {
  readonly cluster: string | null;
  readonly nodes: ReadonlyMap<NodeId, OpenRecording>;
}

async function indexByNode(path: string, { recordings }: CommandInput): Promise<RecordingsByNode> {
  const nodes = new Map<NodeId, OpenRecording>();
  const clusters = new Set<string>();
  for (const recording of recordings) {
    const { cluster, node } = await firstSegment(recording);
    const before = nodes.get(node);
    if (before !== undefined) {
      throw new BadInput(
        `${path}: ${before.name} and ${recording.name} are both recordings of node ${node}. Pass one recording per node.`,
      );
    }
    nodes.set(node, recording);
    if (O.isSome(cluster)) clusters.add(cluster.value);
  }
  const [cluster = null, another] = clusters;
  if (another === undefined) return { cluster, nodes };
  throw new BadInput(
    `${path}: found recordings of two clusters, "${cluster}" and "${another}". Pass the recordings of one cluster.`,
  );
}

async function firstSegment({ name, records }: OpenRecording): Promise<SegmentRecord> {
  for await (const batch of records()) {
    for (const { record } of batch) if (record.type === "Segment") return record;
  }
  throw new BadInput(`${name}: this recording has no segment record, so its node is unknown.`);
}
