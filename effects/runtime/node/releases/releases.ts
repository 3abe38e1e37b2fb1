// The shell of `core/releases/`, for a machine of `defineMachine`: lets the leader switch to the next version, and finds out
// when the earlier ones are no longer needed.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { isJoint } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import {
  type AppliedSwitch,
  awaitedMembers,
  dueCompaction,
  dueSwitch,
  newestOf,
  oldestOwnVersion,
  type Rollout,
  type Switch,
} from "../../../../core/releases/rollout.ts";
import { advance, afterTrial, holdsCommands, IDLE, type Switching } from "../../../../core/releases/switching.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { MachineVersions } from "../../../machine/managed.ts";
import { nodeList } from "../../../machine/marks/describe_refusal.ts";
import type { MachineStatus } from "../contract/raft_node.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { RecordUpdates } from "../peers/record_updates.ts";
import type { Applier } from "../replica/apply.ts";
import type { Compaction } from "../replica/compaction.ts";
import type { MachineSnapshots } from "../replica/snapshots.ts";
import type { ClusterClock } from "../requests/time.ts";
import { memberChange, type SeenMember, supports } from "../state/cluster_record.ts";
import type { NodeContext } from "../state/engine.ts";
import { switchIn } from "../state/switch_entries.ts";

interface ReleasesParts extends NodeContext {
  readonly versions: MachineVersions;
  /** Whether the machine stores its own state. */
  readonly isDurable: boolean;
  readonly applier: Pick<Applier<never, never, never, never>, "corruption" | "index" | "isWithheld">;
  readonly cluster: ClusterGuard;
  readonly compaction: Pick<Compaction<never, never, never, never>, "compactThrough">;
  readonly probes: PeerProbes;
  readonly recordUpdates: RecordUpdates;
  readonly snapshots: Pick<MachineSnapshots<never, never, never, never>, "failed" | "storedIndex">;
  readonly time: ClusterClock;
}

/** The code of the log line about a failed trial. */
export const MIGRATION_FAILED = "MigrationFailed";

export class Releases {
  readonly #parts: ReleasesParts;
  #switching: Switching = IDLE;
  #trials = 0;
  /** The log time with which the last trial has run. */
  #time = 0;
  readonly #switches: AppliedSwitch[] = [];
  #isCompacting = false;
  /** What the log has last said, so that each line appears once. */
  #logged: { readonly awaited: string; readonly failure: string; readonly oldestNeeded: number };

  constructor(parts: ReleasesParts) {
    this.#parts = parts;
    const { applier, clock, engine: { node: { log } }, isDurable } = parts;
    // A durable machine resumes after the switches that it has applied, although its log may still have them.
    for (let index = log.first; isDurable && index <= Math.min(applier.index, log.last.index); index++) {
      const change = switchIn(log.at(index));
      if (change !== undefined) this.#switches.push({ ...change, index, at: clock.now() });
    }
    this.#logged = { awaited: "", failure: "", oldestNeeded: parts.versions.all[0] };
    this.#declare();
  }

  get status(): MachineStatus {
    const version = this.#parts.versions.inForce;
    return { version, oldestNeeded: this.#oldestNeeded, waitsFor: awaitedMembers(this.#rollout) };
  }

  /** Whether a leader may switch soon, as far as this node knows. */
  get isSwitchDue(): boolean {
    return O.isSome(dueSwitch(this.#rollout)) && this.#failedLeader === null;
  }

  /** Returns null if the version in force knows the command. */
  whyNotReleased(command: unknown): string | null {
    const { versions } = this.#parts;
    if (!versions.isTooNew(command)) return null;
    const awaited = awaitedMembers(this.#rollout);
    const cause = awaited.length > 0
      ? `The switch waits until ${nodeList(awaited)} run${awaited.length === 1 ? "s" : ""} the same release.`
      : this.#failedLeader !== null
      ? `Its \`migrate\` has failed. See the log of node ${this.#failedLeader}.`
      : "The switch has not happened yet. Try again.";
    return `The command needs version ${
      newestOf({ versions: versions.all })
    } of the machine, which is not in force. ${cause}`;
  }

  /** Call before a leader appends commands. */
  holdsCommands(): boolean {
    const [switching, isHeld] = holdsCommands(this.#switching, this.#due);
    this.#switching = switching;
    return isHeld;
  }

  switched(index: number, change: Switch): void {
    const { clock, engine, logger } = this.#parts;
    this.#switches.push({ ...change, index, at: clock.now() });
    logger.log("info", "The machine has switched to a new version", { index, from: change.from, to: change.to });
    engine.wake(); // submits the commands that have waited
  }

  tick(): void {
    this.#advance();
    this.#compactIfDue();
    this.#declare();
    this.#logChanges();
  }

  get #rollout(): Rollout {
    const { cluster, recordUpdates, system, versions } = this.#parts;
    // A machine without a version may have the same `appVersion`, and would stop at the switch. For a member that has not
    // connected, only its last `appVersion` is known.
    const hasVersion = ({ appVersion, id, version }: SeenMember): boolean =>
      cluster.machineOf(id) !== undefined ||
      (!cluster.hasConnected(id) && supports(version, "machineVersions") && appVersion > system.cluster.appVersion);
    const declared = new Map(
      cluster.seenMembers().map((member) => [member.id, hasVersion(member) ? member.appVersion : 0]),
    );
    return { versions: versions.all, inForce: versions.inForce, declared, joining: recordUpdates.joiningAppVersions };
  }

  get #due(): Option<Switch> {
    const { applier, engine: { node }, versions: { all, inForce } } = this.#parts;
    if (node.role !== "leader" || inForce === all[all.length - 1]) return O.none;
    // Commands must not wait for a repair, or for a member that a joint change needs.
    return applier.corruption !== null || isJoint(node.configuration) ? O.none : dueSwitch(this.#rollout);
  }

  get #failedLeader(): NodeId | null {
    const { cluster, engine: { node } } = this.#parts;
    const leader = O.toNullable(node.lead);
    return leader !== null && cluster.machineOf(leader)?.hasFailed === true ? leader : null;
  }

  /** A member that has not said what it needs may need any version. */
  get #oldestNeeded(): number {
    const { cluster, engine: { node }, versions } = this.#parts;
    const peers = node.configuration.members.filter((id) => id !== node.id);
    return Math.min(this.#oldestOwn, ...peers.map((id) => cluster.machineOf(id)?.oldestNeeded ?? versions.all[0]));
  }

  get #oldestOwn(): number {
    const { engine, isDurable, snapshots, versions } = this.#parts;
    // A durable machine needs no snapshot, but a new member replays whatever the log still has.
    const start = isDurable ? engine.node.log.snapshot.index : snapshots.storedIndex;
    return Math.max(versions.all[0], oldestOwnVersion(this.#switches, start, versions.inForce));
  }

  #declare(): void {
    this.#parts.cluster.machine = { oldestNeeded: this.#oldestOwn, hasFailed: this.#switching.type === "Failed" };
  }

  #advance(): void {
    const { applier, clock, cluster, engine, system } = this.#parts;
    const { node } = engine;
    const isDrained = applier.index === node.log.last.index && node.applied === applier.index && !applier.isWithheld &&
      supports(system.cluster.version, "machineVersions");
    const view = { due: this.#due, term: node.term, isDrained, trial: this.#trials + 1, now: clock.now() };
    const [switching, action] = advance(this.#switching, view);
    this.#switching = switching;
    if (O.isNone(action)) return;
    const { due, type } = action.value;
    if (type === "Try") return void this.#try(due, ++this.#trials);
    const update = { appVersion: due.to, machineSwitch: { ...due, time: this.#time } };
    cluster.local.require(system.cluster.version, due.to);
    engine.append([proposeConfChange(memberChange([{ type: "updateNode", id: node.id }], update))]);
  }

  async #try({ to }: Switch, trial: number): Promise<void> {
    const { clock, engine, logger, signal, system, time, versions } = this.#parts;
    const began = clock.now();
    // Log time does not advance in an idle cluster.
    const result = await versions.trySwitch(to, Math.max(system.time.now, Math.floor(time.best()))).catch(reasonOf);
    const failure = typeof result === "string" ? result : "";
    if (typeof result === "number" && trial === this.#trials) this.#time = result;
    if (signal.aborted) return;
    const now = clock.now();
    this.#switching = afterTrial(this.#switching, { trial, hasPassed: failure === "", durationMs: now - began, now });
    if (failure !== "" && failure !== this.#logged.failure) {
      const advice = "Roll the release back, or deploy a fix with the same version";
      logger.log("error", `The machine keeps version ${versions.inForce}. ${failure} ${advice}`, {
        code: MIGRATION_FAILED,
      });
    }
    this.#logged = { ...this.#logged, failure };
    this.#advance();
    engine.wake();
  }

  #compactIfDue(): void {
    const { clock, compaction, engine: { node }, probes, snapshots } = this.#parts;
    if (this.#isCompacting || this.#switches.length === 0) return;
    const peers = node.configuration.members.filter((id) => id !== node.id);
    const appliedByPeers = peers.map((id) => probes.reportOf(id)?.applied ?? 0);
    const due = dueCompaction({
      switches: this.#switches,
      compacted: node.log.snapshot.index,
      appliedByPeers,
      now: clock.now(),
    });
    if (O.isNone(due)) return;
    this.#isCompacting = true;
    compaction.compactThrough(due.value).catch((error) => snapshots.failed(error)).finally(() =>
      this.#isCompacting = false
    );
  }

  #logChanges(): void {
    const { logger, versions } = this.#parts;
    const { oldestNeeded, version, waitsFor } = this.status;
    const awaited = waitsFor.join(", ");
    if (awaited !== "" && awaited !== this.#logged.awaited) {
      logger.log("info", "The machine's next version waits for members", { version, members: awaited });
    }
    if (oldestNeeded > this.#logged.oldestNeeded) {
      const unused = versions.all.filter((one) => one < oldestNeeded).join(", ");
      logger.log("info", "No member needs these versions of the machine, so you can delete them", { versions: unused });
    }
    this.#logged = { ...this.#logged, awaited, oldestNeeded: Math.max(oldestNeeded, this.#logged.oldestNeeded) };
  }
}
