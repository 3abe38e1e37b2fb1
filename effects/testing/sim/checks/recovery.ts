// A liveness check: soon after the faults end, every node must serve every kind of client.
import type { NodeId } from "../../../../core/entry.ts";
import { WRITE_MODES } from "../../history/operation_log.ts";
import { type ClientContext, simulatedClient } from "../clients/simulated_nodes.ts";
import type { SimWorld } from "../workload.ts";
import type { ReportViolation } from "./guarantees.ts";
import type { Plan } from "../plan/plan.ts";
import type { RaftNode } from "../../../runtime/node/contract/raft_node.ts";

/** The time allowed for recovery, in election timeouts. */
const RECOVERY_TIMEOUTS = 30;

/** Writes and reads on every node in each write mode, retrying until success or the deadline. */
export async function checkRecovery<C, R, Q, A>(
  context: ClientContext<C, R, Q, A>,
  report: ReportViolation,
): Promise<void> {
  const { world } = context;
  const startedAt = world.clock.now();
  const deadline = startedAt + RECOVERY_TIMEOUTS * world.plan.electionMs;
  const firstClient = clientIdFor(world.plan, 1, 0);
  const lastClient = clientIdFor(world.plan, world.hosts.length, WRITE_MODES.length - 1);
  world.tell(`Every node is asked to write and to read, by clients ${firstClient} to ${lastClient}.`);
  await Promise.all(world.hosts.map(async ({ id }) => {
    for (const [modeIndex, mode] of WRITE_MODES.entries()) {
      const { client, nodes } = simulatedClient(clientIdFor(world.plan, id, modeIndex), mode, context);
      for (const kind of ["write", "read"] as const) {
        const isServed = await retryOnNode(world, id, deadline, (node) => client[kind](nodes.endpoint(node)));
        if (!isServed) {
          const ms = Math.round(world.clock.now() - startedAt);
          report("Recovery", `node ${id} has not answered a ${kind} for ${ms} ms after healing`);
          return;
        }
      }
    }
  }));
}

/** A client ID for each node and write mode. They follow those of the workload's clients. */
function clientIdFor(plan: Plan, node: NodeId, modeIndex: number): number {
  return plan.clients + 1 + modeIndex + WRITE_MODES.length * node;
}

/** Returns false if `request` has not succeeded by `deadline`. A node that has left the cluster need not serve. */
async function retryOnNode<C, R, Q, A>(
  world: SimWorld<C, R, Q, A>,
  id: NodeId,
  deadline: number,
  request: (node: RaftNode<C, R, Q, A>) => Promise<boolean>,
): Promise<boolean> {
  while (true) {
    const host = world.hosts.find((host) => host.id === id);
    if (host === undefined || host.gone || world.failed) return true;
    if (host.raft !== null && await request(host.raft)) return true;
    if (world.clock.now() > deadline) return false;
    await world.sleep(world.plan.heartbeatMs);
  }
}
