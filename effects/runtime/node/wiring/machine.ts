/**
 * Builds the components that drive the state machine, and routes their results to the rest of the node.
 *
 * @module
 */
import { RECORD_VERSION, SUPPORTED_VERSION } from "../cluster_record.ts";
import { Integrity } from "../integrity.ts";
import { Applier, type ApplyObserver } from "../apply.ts";
import { Compaction, MachineSnapshots } from "../snapshots.ts";
import type { NodeEvent } from "../raft_node.ts";
import { ChangeHistory } from "../change_history.ts";
import type { BaseParts, MachineParts, NodeParts } from "./parts.ts";

export function machineParts<Command, Reply, Query, Answer>(
  parts: BaseParts<Command, Reply, Query, Answer>,
  node: () => NodeParts<Command, Reply, Query, Answer>,
): MachineParts<Command, Reply, Query, Answer> {
  const { engine, events, network, settings, stopping: { signal }, storage, system } = parts;
  const { clock, logger, meters, stateMachine: machine, tickMs } = settings;
  const emit = (event: NodeEvent): void => events.emit(event);
  const transport = () => network.transport;
  const history = new ChangeHistory<Command, Reply>(engine, machine, { index: parts.applied, time: system.time.now });
  const observer: ApplyObserver<Command, Reply> = {
    timeAdvancing: (from, to) => integrity.check.timeAdvancing(from, to),
    batchApplied: (batch) => {
      history.applied(batch);
      integrity.check.batchApplied(batch);
    },
    applied: (id, outcome) => node().proposals.applied(id, outcome),
    appliedUpTo: (index, bytes) => {
      node().reads.applied(index);
      history.appliedUpTo(index);
      compaction.appliedMore(bytes);
    },
    reconfigured: (configuration, index) => {
      network.updateAddresses();
      node().cluster.recordChanged();
      node().peerHandler.reconfigured();
      snapshots.reconfigured();
      if (system.changedMembership) emit({ type: "MembershipChanged", configuration, index });
    },
    restored: (snapshot, isRepair) => {
      integrity.restored(snapshot.index, isRepair);
      node().proposals.snapshotRestored(snapshot);
      history.restored({ index: snapshot.index, time: applier.time });
      compaction.restored();
      snapshots.restored(snapshot);
      network.updateAddresses();
      node().cluster.recordChanged();
    },
  };
  const applier = new Applier(
    { engine, machine, system, storage, clock, logger, meters, slowMs: tickMs, skip: settings.skipEntries, observer },
    parts.applied,
  );
  const snapshots = new MachineSnapshots(
    { engine, machine, system, applier, storage, transport, signal, emit, clock, logger },
    engine.node.snapshot,
  );
  const applied = (): number => applier.index;
  const compaction = new Compaction({
    engine,
    machine,
    applied,
    snapshots,
    isSuspended: () => applier.corruption !== null,
    limits: settings.compaction,
    historyBytes: settings.historyBytes,
    appliedByPeers: () => {
      const peers = engine.node.configuration.members.filter((id) => id !== engine.node.id);
      return Math.min(...peers.map((id) => node().clocks.reportOf(id)?.applied ?? 0));
    },
    emit,
    clock,
    logger,
  });

  const integrity = new Integrity({
    engine,
    machine,
    applier,
    snapshots,
    storage,
    transport,
    clock,
    logger,
    signal,
    checkMs: settings.integrityCheckMs,
    versions: `${SUPPORTED_VERSION}/${settings.appVersion}`,
    isComparable: () => system.cluster.version >= RECORD_VERSION,
    peers: () =>
      engine.node.configuration.members.filter((id) =>
        id !== engine.node.id && node().cluster.versionOf(id) >= RECORD_VERSION
      ),
    alert: (peer, what) => parts.journal.recordOngoing({ type: "Alert", peer, what }),
  });
  return { applier, integrity, history, snapshots, compaction };
}
