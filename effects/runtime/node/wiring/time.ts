/**
 * Builds the components that measure the peers' clocks and write time into the log.
 *
 * @module
 */
import { limitRepeats } from "../../logging/repeats.ts";
import { retentionOf } from "../../session/sessions.ts";
import { RECORD_VERSION } from "../cluster_record.ts";
import { ClusterClock, ExpiryBarrier, Stamping } from "../time.ts";
import { PeerProbes } from "../peer_probes.ts";
import { promiseMsOf } from "../lease.ts";
import { stopReason } from "../failures.ts";
import type { BaseParts, MachineParts, NodeParts, TimeParts } from "./parts.ts";

export function timeParts<Command, Reply, Query, Answer>(
  parts: BaseParts<Command, Reply, Query, Answer> & MachineParts<Command, Reply, Query, Answer>,
  node: () => NodeParts<Command, Reply, Query, Answer>,
): TimeParts {
  const { applier, engine, leaderClient, settings, system: { sessions, time: logTime } } = parts;
  const { clock, electionMs, stateMachine: machine } = settings;
  const clocks = new PeerProbes({
    engine,
    clock,
    client: leaderClient,
    speaks: (id, minor) => node().cluster.speaks(id, minor),
    holds: (id, index) => node().cluster.holds(id, index),
    heardAt: (id) => node().cluster.heardAt(id),
    electionMs,
    promiseMs: promiseMsOf(settings),
  });
  const logger = limitRepeats(settings.logger, { clock, everyMs: 60_000 });
  const time = new ClusterClock({ engine, clock, probes: clocks, logTime, journal: parts.journal, logger });
  const machineDue = (): number | null => {
    try {
      return node().applier.due();
    } catch (error) {
      engine.stop(stopReason(error, "StateMachineFailed"));
      return null;
    }
  };
  const stamping = new Stamping({
    engine,
    time,
    logTime,
    isUnderstood: () => node().cluster.mayStamp(),
    mayExtend: () => node().cluster.version >= RECORD_VERSION,
    due: () => Math.min(sessions.due() ?? Infinity, machineDue() ?? Infinity),
    append: (entry) => node().proposals.append([entry]),
    retention: retentionOf(settings.sessions, settings.requestTimeoutMs),
  });
  const expiry = new ExpiryBarrier({
    engine,
    time,
    stamping,
    applier,
    due: machine.due === undefined ? null : machineDue,
  });
  return { clocks, time, stamping, expiry };
}
