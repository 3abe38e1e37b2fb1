// Checks log time, the clock that the leader writes into the log and by which state machines expire their state. It
// must follow true time although one node's clock is wrong, and deadlines must fire even when nobody writes.
import { trueDate } from "../simulated_host/host_clock.ts";
import type { SimWorld } from "../workload.ts";
import { eventually } from "./eventually.ts";
import type { ReportViolation } from "./guarantees.ts";
import type { PendingRead } from "./replicas.ts";

/** The allowed error of log time: well above normal clock offsets, and well below an injected clock error. */
const TOLERANCE_MS = 10_000;

/** Deadlines further away than this are not waited for. */
const MAX_EXPIRY_WAIT_MS = 10_000;

/** Log time must never run ahead of true time, because that expires keys early and cannot be undone. */
export function checkNotAhead<C, R, Q, A>(world: SimWorld<C, R, Q, A>): void {
  const status = world.leader?.raft?.status();
  const aheadMs = Math.round((status?.time ?? 0) - trueDate(world.clock));
  if (aheadMs > TOLERANCE_MS) world.fail("Log Time", `log time on node ${status?.id} is ${aheadMs} ms ahead`);
}

/** In a healed, idle cluster, log time must reach the state machine's next deadline on every node. */
export async function checkExpiry<C, R, Q, A>(world: SimWorld<C, R, Q, A>): Promise<void> {
  const due = world.leader?.machine?.due?.() ?? null;
  if (due === null || due > trueDate(world.clock) + MAX_EXPIRY_WAIT_MS) return;
  const findOverdueHost = () =>
    world.hosts.find(({ machine, raft }) =>
      raft !== null && machine?.due?.() === due && (raft.status().time ?? 0) < due
    );
  if (await eventually(world, () => findOverdueHost() === undefined, MAX_EXPIRY_WAIT_MS + TOLERANCE_MS)) return;
  world.fail("Log Time", `the deadline ${due} has not fired on node ${findOverdueHost()?.id} after healing`);
}

/** A linearizable read must not see a state whose deadline had passed when the read was called. */
export function checkNotExpired<Q, A>(
  { due, node, seen }: PendingRead<Q, A>,
  calledAt: number,
  report: ReportViolation,
): void {
  if (typeof due !== "number") return;
  const hasDeadlineFired = due <= (seen?.at?.time ?? 0);
  if (hasDeadlineFired || calledAt - due <= TOLERANCE_MS) return;
  report("Log Time", `node ${node} answers a read from a state that expired ${Math.round(calledAt - due)} ms ago`);
}
