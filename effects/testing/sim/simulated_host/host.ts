// A machine of the simulator: it runs the application's node, suffers disk faults, and has its disk audited after a crash.
import type { NodeId } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import { wait } from "../../../base/clock/clock.ts";
import { DIAGNOSTIC_FAILED } from "../../../base/logging/contain.ts";
import type { LogFields, Logger } from "../../../base/logging/logger.ts";
import { managedOf } from "../../../machine/abilities.ts";
import { StartFailure } from "../../../runtime/node/contract/failures.ts";
import type { RaftNode, StopReason } from "../../../runtime/node/contract/raft_node.ts";
import { MIGRATION_CRASHED, MIGRATION_FAILED } from "../../../runtime/node/releases/trials.ts";
import { markKindFor } from "../../../runtime/node/replica/mark_hashes.ts";
import { startNodeHandle } from "../../../runtime/start_node.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { INTEGRITY_PROBLEM } from "../../../runtime/node/replica/integrity.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Random } from "../../../base/random/random.ts";
import { decodeRefusal } from "../../../runtime/transport/refusal.ts";
import { STRICT_CHANGES } from "../plan/plan.ts";
import type { SimHost } from "../workload.ts";
import { faultyMachine } from "./faulty_machine.ts";
import { type ByteLocation, haveSameFiles } from "./corruption.ts";
import { DiskAudit } from "./disk_audit.ts";
import { addressOf, type HostEnvironment } from "./environment.ts";
import { Machine, type Process } from "./machine.ts";
import { boundSnapshots } from "./snapshot_bound.ts";
import { asOfRelease, withFaultyMigrate } from "./earlier_release.ts";
import type { MachineContext } from "../app.ts";
import { gatedNode } from "./gated_node.ts";
import { internalOptions, plannedOptions } from "./node_options.ts";
import { type DiskFault, isTooLateForRollback, violationInStop } from "./stop_check.ts";

export class AppHost<Command, Reply, Query, Answer> extends Machine implements SimHost<Command, Reply, Query, Answer> {
  raft: RaftNode<Command, Reply, Query, Answer> | null = null;
  machine: StateMachine<Command, Reply, Query, Answer> | null = null;
  gone = false;
  readonly diskFaults: Set<DiskFault> = new Set();
  /** Whether the disk is too corrupt for the node to restart. */
  lost = false;
  timeScale = 1;
  priority = 0;
  release = 0;
  /** Whether the deployed build has a faulty `migrate`. */
  isBuildFaulty = false;
  /** The same for the running process, which is still the former build while it closes for a deploy. */
  #runsFaultyBuild = false;
  /** Whether the node is closing gracefully. It ends its pending calls before its promise `stopped` resolves. */
  isClosing = false;
  /** All versions of the application's machine, once it has started. */
  versions: readonly number[] = [];
  readonly audit: DiskAudit;
  readonly #environment: HostEnvironment<Command, Reply, Query, Answer>;
  readonly #name: string;
  readonly #random: Random;
  #starting: Promise<RaftNode<Command, Reply, Query, Answer>> | null = null;
  /** Settles when all previous processes have shut down. */
  #over: Promise<unknown> = Promise.resolve();
  /** The application's state machine, without the workload's instrumentation. */
  #bare: StateMachine<Command, Reply, Query, Answer> | null = null;
  /** The number of active `holdDown` calls. */
  #holds = 0;
  /** Whether the node has reported corruption that was injected into its own files or state. */
  #hasBeenCorrupt = false;

  /** Creates a stopped host with an empty disk. */
  constructor(id: NodeId, environment: HostEnvironment<Command, Reply, Query, Answer>, name: string = `machine ${id}`) {
    const { clock, observer, plan: { faults, ...plan } } = environment;
    const random = environment.chance(name);
    // The tests of the diagnosis ask for exact clocks, because it rightly reports a clock that jumps.
    super(id, { clock, observer, random, clockDrift: faults.clockDrift, hasClockSteps: !("exactClocks" in plan) });
    this.syncMs = faults.syncMs;
    this.#environment = environment;
    this.#name = name;
    this.#random = random;
    this.audit = new DiskAudit(this, environment);
  }

  get hasMarks(): boolean {
    return this.#bare !== null && markKindFor(this.#bare) !== null;
  }

  get frozen(): boolean {
    return this.process !== null && this.gate.frozen;
  }

  get delayed(): boolean {
    return this.gate.delayed;
  }

  /** Whether the host has a process, including one that is starting or stopping. */
  get up(): boolean {
    return this.process !== null;
  }

  get startable(): boolean {
    return !this.up && !this.gone && !this.lost && this.#holds === 0;
  }

  /** The node's log, or the log on disk while the node is down. */
  override log(): Log {
    return this.node === null ? this.audit.log : this.node.log;
  }

  /** Starts the node on its existing data, unless it is running. */
  async start(): Promise<void> {
    await this.#over;
    if (!this.startable) return;
    const { arrived, network } = this.#environment;
    const process = this.boot(network.transport(addressOf(this.id)), {
      recorder: this.#environment.recorder(this.id),
      arrived,
      accused: (from, reason) => this.#checkAccusation(from, reason),
    });
    if (this.incarnation === 1 && this.rate !== 1) this.observer.fault("clockDrift");
    this.#starting = this.#startNode(process);
    try {
      const node = await this.#starting;
      if (!process.isDead) this.#started(node, process);
    } catch (error) {
      if (!process.isDead) this.#notStarted(error);
    }
  }

  #startNode(process: Process): Promise<RaftNode<Command, Reply, Query, Answer>> {
    const { fail, members, plan } = this.#environment;
    const { id } = this;
    const random = this.#environment.chance(`${this.#name} start ${this.incarnation}`);
    this.machine = this.#deployedMachine({ clock: process.settings.clock, random });
    const stateMachine = faultyMachine(this.machine, this.faults, {
      isPadded: plan.lasting === true,
      fail: (check, what) => fail(check, `node ${id} ${what}`),
      resumed: () => this.gate.passed(),
    });
    const log: Logger["log"] = (level, message, fields) => {
      if (level === "error" && !process.isDead) this.#loggedError(message, fields);
    };
    return startNodeHandle({
      ...process.settings,
      ...plannedOptions(plan, this.timeScale),
      id,
      cluster: members,
      join: !members.has(id),
      stateMachine,
      random,
      logger: { log },
      leaderPriority: this.priority,
    }, internalOptions(plan));
  }

  /** The application's state machine as of the deployed release, with the workload's instrumentation. */
  #deployedMachine(context: MachineContext): StateMachine<Command, Reply, Query, Answer> {
    const { app, wrap } = this.#environment;
    this.#bare ??= app.machine(context);
    this.versions = managedOf(this.#bare)?.versions?.all ?? [];
    this.release = Math.max(this.release, this.versions[0] ?? 0);
    const released = asOfRelease(this.#bare, this.release);
    this.#runsFaultyBuild = this.isBuildFaulty;
    return wrap(this.id, this.isBuildFaulty ? withFaultyMigrate(released) : released);
  }

  #started(node: RaftNode<Command, Reply, Query, Answer>, process: Process): void {
    const { plan } = this.#environment;
    this.raft = gatedNode(node, process.gate);
    // The lasting phase has limits of its own, and faults that are not counted.
    if (STRICT_CHANGES in plan && plan.lasting !== true) this.raft = this.#withSnapshotBound(this.raft, process);
    void node.stopped.then((reason) => {
      if (!process.isDead) this.#stopped(reason);
    });
  }

  override crash(): void {
    this.operationsLeft = -1;
    if (!this.up) return;
    const { disk, gate } = this;
    if (this.node !== null) this.audit.processEnded(this.node);
    super.crash();
    if (!haveSameFiles(disk, this.disk)) this.observer.fault("lostWrites");
    // The dead node shuts down to release the application's resources. Its writes go to the discarded disk.
    gate.slow(0);
    gate.thaw();
    const ended = this.#closeNode();
    this.raft = null;
    this.isClosing = false;
    this.#starting = null;
    this.diskFaults.delete("failedSyncs");
    this.diskFaults.delete("fullDisks");
    this.faults.endHangs();
    this.faults.corruption = "none";
    this.#bare = this.#machineAfterCrash();
    const inspected = this.audit.run();
    this.#environment.watch(inspected);
    this.#over = Promise.all([this.#over, ended, inspected]);
  }

  /** Cuts the power, half of the time during one of the next disk operations. */
  async crashSoon(random: Random): Promise<void> {
    if (random.next() < 0.5) {
      this.operationsLeft = Math.floor(random.next() * 6);
      const { clock, plan } = this.#environment;
      await wait(plan.electionMs / 4, clock);
    }
    this.crash();
  }

  holdDown(): () => Promise<void> {
    this.crash();
    this.#holds++;
    return () => {
      this.#holds--;
      return this.start();
    };
  }

  async restartWith(timeScale: number, priority: number): Promise<void> {
    const { raft } = this;
    this.isClosing = true;
    await raft?.close();
    if (this.raft !== raft) return;
    this.crash();
    this.timeScale = timeScale;
    this.priority = priority;
    await this.start();
  }

  async deploy(release: number, isFaulty = false): Promise<void> {
    this.release = release;
    this.isBuildFaulty = isFaulty;
    if (this.up) await this.restartWith(this.timeScale, this.priority);
  }

  /** Called when the node accuses a peer. A peer that has lost its disk, or that runs an older version, deserves that. */
  #checkAccusation(from: NodeId, reason: string): void {
    const { fail, isOutcast } = this.#environment;
    if (isOutcast(from)) return;
    // A peer may still run an older version if it was removed, or was rolled back while the leader could not hear it.
    // `nemesis/rollout.ts` checks that no switch comes earlier than that.
    if (this.release > this.versions[0] && decodeRefusal(reason)?.code === "Outdated") return;
    fail(
      "Correct nodes accept each other's messages",
      `node ${this.id} ends its connection with node ${from}: ${reason}`,
    );
  }

  /** A rollback, or an old release that joins, may come after the switch. Returns whether that is why the node has failed. */
  #upgradesIfTooLate(failure: Extract<StopReason, { message: string }> | StartFailure): boolean {
    const next = this.versions.find((version) => version > this.release);
    if (next === undefined || !isTooLateForRollback(failure)) return false;
    this.#environment.tell(`Node ${this.id} is refused, and gets version ${next} of the machine: ${failure.message}`);
    this.release = next;
    this.crash();
    this.#environment.watch(this.start());
    return true;
  }

  /** A node cannot tell a kill during its trial from a `migrate` that has crashed it, and asks for a restart. */
  async #restartAsAdvised(message: string): Promise<void> {
    this.#environment.tell(`Node ${this.id} is restarted, because it reports: ${message}`);
    await Promise.resolve(); // the node is still in its turn
    if (this.up) await this.restartWith(this.timeScale, this.priority);
  }

  heal(): void {
    this.slow(0);
    this.thaw();
    this.makeRoom();
    this.faults.endHangs();
    this.clockErrorMs = 0;
  }

  freeze(): void {
    this.gate.freeze();
  }

  thaw(): void {
    this.gate.thaw();
  }

  slow(ms: number): void {
    this.gate.slow(ms);
  }

  /** Makes the next fsync fail. */
  failSync(): void {
    if (this.process === null) return;
    this.diskFaults.add("failedSyncs");
    this.disk.fail("sync");
  }

  /** Limits the free disk space to `room` bytes. */
  fill(room: number): void {
    this.diskFaults.add("fullDisks");
    this.disk.resize(this.disk.used() + room);
  }

  limitDisk(room: number): void {
    this.capacity = this.disk.used() + room;
    this.disk.resize(this.capacity);
  }

  makeRoom(): void {
    this.capacity = Infinity;
    this.disk.resize(Infinity);
  }

  async flip({ offset, path }: ByteLocation): Promise<void> {
    this.disk.flip(path, offset, offset & 7);
    this.diskFaults.add("flippedBits");
    if (!this.up) await this.audit.run();
  }

  /** Shuts the host down permanently. */
  retire(): void {
    this.gone = true;
    this.crash();
  }

  /** Shuts the node down gracefully. */
  async close(): Promise<void> {
    this.heal();
    await this.#closeNode();
    await this.#over;
  }

  #withSnapshotBound(
    node: RaftNode<Command, Reply, Query, Answer>,
    process: { readonly isDead: boolean },
  ): RaftNode<Command, Reply, Query, Answer> {
    const { fail, observer: { counted: { faults } }, plan, watch } = this.#environment;
    let requests = 0;
    watch(boundSnapshots(node.events(), {
      compaction: plan.compaction,
      causes: () => requests + faults.flippedBits + faults.corruptStates + faults.corruptLogs + faults.divergedStates,
      isDiskTight: () => this.diskFaults.has("fullDisks") || this.capacity < Infinity,
      fail: (what) => process.isDead || fail("Snapshots are bounded", `node ${this.id} ${what}`),
    }));
    const compact = (): Promise<number> => {
      requests++;
      return node.compact();
    };
    return { ...node, compact };
  }

  async #closeNode(): Promise<void> {
    const node = this.raft ?? await this.#starting?.catch(() => null);
    await node?.close({ transferLeadership: false });
  }

  #loggedError(message: string, fields: LogFields = {}): void {
    const { fail, watch } = this.#environment;
    const sentence = `node ${this.id} reports: ${message}`;
    // The simulator's own checks run in the node's recorder, so an exception there must not pass unnoticed.
    if (fields.code === DIAGNOSTIC_FAILED) watch(Promise.reject(new Error(`node ${this.id}: ${fields.stack}`)));
    if (fields.code === MIGRATION_CRASHED) watch(this.#restartAsAdvised(message));
    if (fields.code === MIGRATION_FAILED && !this.#runsFaultyBuild) fail("The machine switches", sentence);
    if (fields.code === INTEGRITY_PROBLEM) this.#checkIntegrityProblem(sentence, fields);
  }

  /** Only injected corruption or an injected divergence excuses such a report. */
  #checkIntegrityProblem(sentence: string, { check }: LogFields): void {
    const { fail, observer: { counted: { faults } }, plan, tell } = this.#environment;
    this.#hasBeenCorrupt ||= this.diskFaults.has("flippedBits") || this.faults.corruption !== "none";
    const isAnyNodeCorrupt = faults.flippedBits + faults.corruptStates + faults.corruptLogs > 0;
    const isCorrupt = STRICT_CHANGES in plan ? this.#hasBeenCorrupt : isAnyNodeCorrupt;
    // Every node reports a replica that differs. An injected divergence changes only digests, so no fault excuses a mark.
    const isMark = check === "peers" && (this.#bare?.digest === undefined || this.hasMarks);
    if (!isMark && (isCorrupt || faults.divergedStates > 0)) tell(sentence);
    else fail("Integrity checks pass", sentence);
  }

  #stopped(reason: StopReason): void {
    if (reason.type === "Closed" || ("message" in reason && this.#upgradesIfTooLate(reason))) return;
    const violation = violationInStop(reason, this.diskFaults, this.#environment.plan);
    if (violation !== null) return this.#environment.fail(violation.check, `node ${this.id} stopped: ${violation.why}`);
    if ("message" in reason) this.#environment.tell(`Node ${this.id} stopped: ${reason.message}`);
    this.#stoppedByDiskFault();
  }

  #notStarted(error: unknown): void {
    if (error instanceof StartFailure && this.#upgradesIfTooLate(error)) return;
    if (!(error instanceof StartFailure) || this.diskFaults.size === 0) {
      return this.#environment.fail(
        "Nodes start from what they have made durable",
        `node ${this.id}: ${reasonOf(error)}`,
      );
    }
    this.#environment.tell(`Node ${this.id} does not start: ${error.message}`);
    this.#stoppedByDiskFault();
  }

  /** Handles a node that stopped because of a disk fault. */
  #stoppedByDiskFault(): void {
    if (this.diskFaults.has("failedSyncs")) this.#environment.observer.fault("failedSyncs");
    if (this.diskFaults.has("flippedBits") && this.diskFaults.size === 1) this.lost = true;
    this.crash();
  }

  #machineAfterCrash(): StateMachine<Command, Reply, Query, Answer> | null {
    const { app, clock } = this.#environment;
    const bare = this.#bare;
    if (bare?.durability === undefined || app.afterCrash === undefined) return null;
    return app.afterCrash(bare, { clock, random: this.#random });
  }
}
