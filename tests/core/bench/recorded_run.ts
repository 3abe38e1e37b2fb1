// Records the inputs of a three-node run. Replaying them measures `step` alone, without a host.
import * as E from "fp-ts/lib/Either.js";
import { bootstrap, DEFAULT_OPTIONS, type Message, type Node, type NodeId, proposal, step } from "../../../core/mod.ts";

const VOTERS: readonly NodeId[] = [1, 2, 3];
const PAYLOAD = 64;

/** One input of one node. */
export interface Input {
  readonly to: NodeId;
  readonly message: Message;
}

/** A recorded run. Node arrays are indexed by ID; position 0 is a placeholder. */
export interface Run {
  /** The initial states. */
  readonly first: readonly Node[];
  readonly inputs: readonly Input[];
  /** The final states. */
  readonly last: readonly Node[];
}

/** A replication workload. */
export interface Load {
  /** The number of proposals of 64 bytes. */
  readonly proposals: number;
  /** The number of proposals in flight at a time. */
  readonly batchSize: number;
}

/** Records the steady state of a cluster that replicates. Node 1 leads; the election is not part of the run. */
export function record({ proposals, batchSize }: Load): Run {
  const nodes = [newNode(1), ...VOTERS.map(newNode)];
  advance(nodes, [{ to: 1, message: { type: "Campaign" } }]);
  const first = [...nodes];
  const inputs: Input[] = [];
  const data = new Uint8Array(PAYLOAD);
  for (let ticket = 0; ticket < proposals; ticket += batchSize) {
    const batch = Array.from({ length: batchSize }, (_, i): Input => {
      return { to: 1, message: { type: "Propose", ticket: ticket + i, entries: [proposal(data)] } };
    });
    inputs.push(...advance(nodes, batch));
    // Report the applied index once per round.
    inputs.push(...advance(nodes, nodes.slice(1).map(applied)));
  }
  return { first, inputs, last: nodes };
}

/** Replays the run and passes each new state to `keep`. */
export function replay({ first, inputs }: Run, keep: (node: Node, position: number) => void): void {
  const nodes = [...first];
  for (let i = 0; i < inputs.length; i++) {
    const { to, message } = inputs[i];
    const node = step(nodes[to], message)[0];
    nodes[to] = node;
    keep(node, i);
  }
}

// Delivers `inputs` and all resulting messages in FIFO order, and returns them all. Writes complete immediately.
function advance(nodes: Node[], inputs: readonly Input[]): readonly Input[] {
  const delivered = [...inputs];
  for (let i = 0; i < delivered.length; i++) {
    const { to, message } = delivered[i];
    const [node, outbox] = step(nodes[to], message);
    nodes[to] = node;
    for (const effect of outbox) {
      if (effect.type === "Send") delivered.push({ to: effect.message.to, message: effect.message });
      if (effect.type !== "Persist") continue;
      for (const then of effect.then) delivered.push({ to: then.type === "Persisted" ? to : then.to, message: then });
    }
  }
  return delivered;
}

function applied({ id, commit, stable }: Node): Input {
  return { to: id, message: { type: "Applied", index: Math.min(commit, stable) } };
}

function newNode(id: NodeId): Node {
  const node = bootstrap({ id, options: DEFAULT_OPTIONS }, VOTERS);
  if (E.isLeft(node)) throw new Error(`Cannot start node ${id}: ${node.left.type}.`);
  return node.right;
}
