// Records a node's memory budget in the replicated state. Every replica executes every write, so all of them derive the
// same limits for a request from the smallest recorded budget (`machine/cluster_limits.ts`).
import * as E from "fp-ts/lib/Either.js";
import type { Cancel, Clock } from "../base/clock/clock.ts";
import { heapUsage } from "../base/platform/heap.ts";
import type { RaftNode } from "../runtime/node/contract/raft_node.ts";
import type { Call } from "./engine/call.ts";
import { fromLatin1 } from "./engine/words.ts";
import { budgetWithinHeap } from "./machine/cluster_limits.ts";
import type { KvCommand, KvReply } from "./machine/command.ts";
import type { ClusterLimits, KvAnswer, KvQuery } from "./machine/query.ts";

/** The pauses after a budget was found to be stored, and after a failure to store it. */
const CHECK_MS = 1_000;
const RETRY_MS = 100;

/** Stored limits without this version give a write a smaller share of the budget, as logs of 0.3.0 require. */
const DEFAULTS_VERSION = 5;

/** How the lack of a budget is stored. */
const NO_BUDGET = 0;

/** Every answer to a read carries the limits, so a read without calls is enough. */
const READ_LIMITS: KvQuery = { type: "Read", cf: "default", calls: [] };

type KvNode = Pick<RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>, "id" | "propose" | "read" | "status">;

/**
 * Updates this node's stored budget, drops the budgets of former members, and returns the cluster's limits. `memoryBytes`
 * is `Infinity` without a budget. A small heap lowers it. A cluster without any budget stores limits only if they are
 * `required`. After a failure, the next call tries again.
 */
export async function shareBudget(
  node: KvNode,
  memoryBytes: number,
  required: boolean,
): Promise<ClusterLimits | undefined> {
  const budget = budgetWithinHeap(memoryBytes, heapUsage().limitBytes);
  // The second read also keeps a node that is behind from proposing an outdated list of members.
  for (const consistency of ["stale", "linearizable"] as const) {
    const found = await node.read(READ_LIMITS, { consistency });
    if (E.isLeft(found) || found.right.type !== "Replies" || !found.right.keepsCollections) return undefined;
    const { limits } = found.right;
    const needsNoLimits = !required && storedBytes(budget) === NO_BUDGET;
    if (limits === undefined ? needsNoLimits : isUpToDate(limits, node, budget)) return limits;
  }
  const calls = [configCall("budget", node.id, storedBytes(budget), ...memberIds(node))];
  if (budget < Infinity) calls.push(configCall("version", DEFAULTS_VERSION));
  await node.propose({ type: "Run", cf: "default", calls });
  return await storedLimits(node);
}

/** Whether the limits hold this node's budget, and none of a former member. A node that is no member has nothing to add. */
function isUpToDate(limits: ClusterLimits, node: KvNode, budget: number): boolean {
  if (budget < Infinity && limits.version === undefined) return false;
  const members = memberIds(node);
  if (!members.includes(node.id)) return true;
  const hasOnlyMembers = Object.keys(limits.budgets).every((id) => members.includes(Number(id)));
  return hasOnlyMembers && (limits.budgets[node.id] ?? NO_BUDGET) === storedBytes(budget);
}

function storedBytes(budget: number): number {
  return budget === Infinity ? NO_BUDGET : Math.floor(budget);
}

function memberIds(node: KvNode): readonly number[] {
  return node.status().members.map(({ id }) => id);
}

/** Shares a budget until it is closed. A node without clients needs this too, because it applies every request. */
export function keepSharingBudget(node: KvNode, budget: number, clock: Clock): { close(): void } {
  let isClosed = false;
  let cancel: Cancel = () => {};
  const share = async (): Promise<void> => {
    const limits = await shareBudget(node, budget, /* required */ false);
    const isShared = limits !== undefined || budget === Infinity;
    if (!isClosed) cancel = clock.after(isShared ? CHECK_MS : RETRY_MS, share);
  };
  void share();
  return {
    close() {
      isClosed = true;
      cancel();
    },
  };
}

/** The limits that this node has applied. */
export async function storedLimits(node: KvNode): Promise<ClusterLimits | undefined> {
  const found = await node.read(READ_LIMITS, { consistency: "stale" });
  return E.isRight(found) && found.right.type === "Replies" ? found.right.limits : undefined;
}

function configCall(...words: readonly (string | number)[]): Call {
  return { requests: [["config", ...words].map((word) => fromLatin1(`${word}`))] };
}
