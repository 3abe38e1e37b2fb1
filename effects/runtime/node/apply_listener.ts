// Passes the applier's progress on to the other components of a node. The applier executes `Apply` and `RestoreSnapshot`,
// possibly after the turn in which the reducer has returned them.
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { EntryId } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { ApplyObserver } from "./replica/apply_observer.ts";
import type { ApplyBatch, EntryOutcome } from "./replica/apply_batch.ts";
import type { MachineSwitch } from "./state/cluster_record.ts";
import type { NodeComponents } from "./components.ts";

export class ApplyListener<Command, Reply, Query, Answer> implements ApplyObserver<Command, Reply> {
  /** The applier needs this listener while the components are being built, so they are looked up later. */
  readonly #node: { readonly components: NodeComponents<Command, Reply, Query, Answer> };
  /** Whether a batch since the applier's last pause may have had a command of a caller on this node. */
  #mayHaveReplied = false;

  constructor(node: { readonly components: NodeComponents<Command, Reply, Query, Answer> }) {
    this.#node = node;
  }

  timeAdvancing(from: number, to: number): void {
    this.#node.components.integrity.check.timeAdvancing(from, to);
    this.#node.components.marks?.timeAdvancing(from, to);
  }

  batchApplied(batch: ApplyBatch<Command, Reply>): void {
    const { history, integrity, writes } = this.#node.components;
    this.#mayHaveReplied ||= writes.hasSubmitted;
    history.applied(batch);
    integrity.replies?.batchApplied(batch);
  }

  applied(id: EntryId, outcome: EntryOutcome<Reply>): void {
    this.#node.components.writes.applied(id, outcome);
  }

  appliedUpTo(index: number, bytes: number): void {
    const { compaction, confirmation, history, integrity, reads } = this.#node.components;
    reads.applied(index);
    confirmation.applied(index);
    history.appliedUpTo(index);
    compaction.appliedMore(bytes);
    integrity.replies?.appliedUpTo(index);
    this.#node.components.archive?.appliedUpTo(index, bytes);
  }

  paused(): void {
    this.#node.components.integrity.results?.applied();
    if (this.#mayHaveReplied) this.#node.components.marks?.storeTrail();
    else this.#node.components.marks?.storeTrailIfDue();
    this.#mayHaveReplied = false;
  }

  switching(index: number, change: MachineSwitch): void {
    this.#node.components.releases?.switching(index, change);
  }

  switched(index: number, change: MachineSwitch): void {
    this.#node.components.releases?.switched(index, change);
    this.#node.components.marks?.switched();
    this.#node.components.archive?.switched(index);
  }

  reconfigured(configuration: ConfigurationIds, index: number): void {
    const { changeRequests, cluster, earlyCommands, forming, integrity, marks, network } = this.#node.components;
    const { events, system } = this.#node.components.context;
    marks?.reconfigured();
    integrity.results?.reconfigured();
    network.updateAddresses();
    cluster.recordChanged();
    earlyCommands.review();
    changeRequests.reconfigured();
    if (!system.changedMembership) return;
    forming.view.syncRoster();
    events.emit({ type: "MembershipChanged", configuration, index });
  }

  restored(snapshot: Snapshot, isRepair: boolean): void {
    const parts = this.#node.components;
    parts.integrity.restored(snapshot, isRepair);
    parts.writes.snapshotRestored(snapshot);
    parts.changeRequests.restored();
    parts.history.restored({ index: snapshot.index, time: parts.applier.time });
    parts.compaction.restored();
    parts.archive?.restored(snapshot.index);
    parts.snapshots.restored(snapshot);
    parts.network.updateAddresses();
    parts.cluster.recordChanged();
    parts.forming.view.syncRoster();
  }
}
