// Checks whether a node is caught up and in contact with a quorum.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { waitsOf } from "../../../core/blocking.ts";
import { type Clock, wait } from "../../base/clock/clock.ts";
import type { RaftNode } from "../node/contract/raft_node.ts";

type AnyNode = RaftNode<never, unknown, never, unknown>;

/** `barrier` is optional because applications may serve their own wrapper of a node. */
export type ProbedNode = Pick<AnyNode, "status"> & Partial<Pick<AnyNode, "barrier">>;

/**
 * Whether the node could serve a linearizable read within `timeoutMs`. Knowing a leader is not enough: a partitioned
 * learner never forgets its leader, and a restarted node learns of one long before it has the data.
 */
export async function isCaughtUp(node: ProbedNode, timeoutMs: number): Promise<boolean> {
  if (node.barrier !== undefined) return E.isRight(await node.barrier({ timeoutMs }));
  const { applied, commit, lead } = node.status();
  return O.isSome(lead) && applied >= commit;
}

/** Below the default timeout of a Kubernetes probe, which is one second. */
const READY_TIMEOUT_MS = 800;

/**
 * Creates the check behind `/ready`. All nodes switch their machine's version at the same time, and reads wait for that. A
 * node that was ready stays so meanwhile, or a load balancer would have none left.
 */
export function readinessCheck(node: ProbedNode, clock: Clock, electionMs = 0): () => Promise<boolean> {
  const canRead = readCheck(node, clock, electionMs);
  let isReady = false;
  return async () => {
    const wasSwitching = isSwitching(node);
    const result = await canRead();
    isReady = result || (isReady && (wasSwitching || isSwitching(node)) && isConnectedToMajority(node));
    return isReady;
  };
}

function isSwitching(node: ProbedNode): boolean {
  return node.status().machine?.activity === "switch";
}

/**
 * Checks whether the node could serve a read. With a long `electionMs`, a read may wait for a blocked process. The previous result
 * stands meanwhile, or a blocked leader would make every node unready.
 */
function readCheck(node: ProbedNode, clock: Clock, electionMs: number): () => Promise<boolean> {
  const { toleratedMs } = waitsOf(electionMs);
  if (toleratedMs === 0) return () => isCaughtUp(node, READY_TIMEOUT_MS);
  let wasReady = false;
  let checked = AbortSignal.abort();
  const check = async (): Promise<void> => {
    const done = new AbortController();
    checked = done.signal;
    wasReady = await isCaughtUp(node, toleratedMs).catch(() => false);
    done.abort();
  };
  return async () => {
    if (checked.aborted) void check();
    await wait(READY_TIMEOUT_MS, clock, checked);
    return wasReady && (checked.aborted || isConnectedToMajority(node));
  };
}

/** A blocked process keeps its connections, unlike one that has ended. */
function isConnectedToMajority(node: ProbedNode): boolean {
  const { configuration: { voters }, id: self, members } = node.status();
  return 2 * members.filter(({ connected, id }) => voters.includes(id) && (connected || id === self)).length >
    voters.length;
}
