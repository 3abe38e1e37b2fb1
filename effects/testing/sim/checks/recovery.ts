/**
 * Checks that every node serves every kind of client soon after the faults end.
 *
 * @module
 */
import { type ClientContext, simulatedClient } from "../clients/simulated_nodes.ts";
import { WRITE_MODES } from "../../history/operation_log.ts";
import type { ReportViolation } from "./guarantees.ts";

/** The time allowed for recovery, in election timeouts. */
const RECOVERY_TIMEOUTS = 30;

/** Writes and reads on every node in each write mode, retrying until success or the deadline. */
export async function checkRecovery<C, R, Q, A>(
  context: ClientContext<C, R, Q, A>,
  report: ReportViolation,
): Promise<void> {
  const { world } = context;
  const began = world.clock.now();
  const limitMs = RECOVERY_TIMEOUTS * world.plan.electionMs;
  const numberOf = (id: number, mode: number): number => world.plan.clients + 1 + mode + WRITE_MODES.length * id;
  const [first, last] = [numberOf(1, 0), numberOf(world.hosts.length, WRITE_MODES.length - 1)];
  world.tell(`Every node is asked to write and to read, by clients ${first} to ${last}.`);
  await Promise.all(world.hosts.map(async ({ id }) => {
    for (const [i, mode] of WRITE_MODES.entries()) {
      // Use a client ID that the workload does not use.
      const { client, nodes } = simulatedClient(numberOf(id, i), mode, context);
      for (const what of ["write", "read"] as const) {
        if (!await served(id, (node) => client[what](nodes.endpoint(node)))) {
          const ms = Math.round(world.clock.now() - began);
          report("Recovery", `node ${id} has not answered a ${what} for ${ms} ms after healing`);
          return;
        }
      }
    }
  }));

  type Ask = (node: NonNullable<(typeof world.hosts)[number]["raft"]>) => Promise<boolean>;

  async function served(id: number, ask: Ask): Promise<boolean> {
    for (;;) {
      const host = world.hosts.find((host) => host.id === id);
      if (host === undefined || host.gone || world.failed) return true;
      if (host.raft !== null && await ask(host.raft)) return true;
      if (world.clock.now() > began + limitMs) return false;
      await world.sleep(world.plan.heartbeatMs);
    }
  }
}
