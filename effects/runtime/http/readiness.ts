// Checks whether a node is caught up and in contact with a quorum. The `/ready` probe reports that to load balancers,
// and watches end when it no longer holds.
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
 * Creates the check behind `/ready`. All nodes switch their machine's version at the same time, and reads wait for the
 * switch. A node that was ready therefore stays ready during it, or a load balancer would have no node left.
 */
export function readinessCheck(node: ProbedNode, clock: Clock, electionMs = 0): () => Promise<boolean> {
  const canRead = readCheck(node, clock, electionMs);
  let isReady = false;
  return async () => {
    const wasSwitching = isSwitching(node);
    const result = await canRead();
    if (result) isReady = true;
    else isReady &&= (wasSwitching || isSwitching(node)) && isConnectedToMajority(node);
    return isReady;
  };
}

function isSwitching(node: ProbedNode): boolean {
  return node.status().machine?.activity === "switch";
}

/**
 * Creates a check of whether the node could serve a read. With a long `electionMs`, a read may wait for a blocked
 * process for longer than a probe can. The read then continues in the background, and probes get the previous result.
 * Otherwise, a blocked leader would make every node unready.
 */
function readCheck(node: ProbedNode, clock: Clock, electionMs: number): () => Promise<boolean> {
  const { toleratedMs } = waitsOf(electionMs);
  if (toleratedMs === 0) return () => isCaughtUp(node, READY_TIMEOUT_MS);

  let wasReady = false;
  /** Aborted while no read is in flight. */
  let readEnded = AbortSignal.abort();
  const startRead = async (): Promise<void> => {
    const done = new AbortController();
    readEnded = done.signal;
    wasReady = await isCaughtUp(node, toleratedMs).catch(() => false);
    done.abort();
  };
  return async () => {
    if (readEnded.aborted) void startRead();
    await wait(READY_TIMEOUT_MS, clock, readEnded);
    return wasReady && (readEnded.aborted || isConnectedToMajority(node));
  };
}

/** A blocked process keeps its connections, unlike one that has ended. */
function isConnectedToMajority(node: ProbedNode): boolean {
  const { configuration: { voters }, id: self, members } = node.status();
  const connectedVoters = members.filter(({ connected, id }) => voters.includes(id) && (connected || id === self));
  return 2 * connectedVoters.length > voters.length;
}
