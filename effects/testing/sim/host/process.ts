// One process of a simulated node, from startup until it stops or crashes.
import type { Message } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Outbox } from "../../../../core/outbox.ts";
import type { HostView } from "../../../replay/checks/check.ts";
import type { MemoryDisk } from "../../../runtime/disk/memory_disk.ts";
import type { RaftNode, StopReason } from "../../../runtime/node/raft_node.ts";
import type { Recorder } from "../../../runtime/node/settings.ts";
import { startNode } from "../../../runtime/node/start_node.ts";
import type { StateMachine } from "../../../runtime/node/state_machine.ts";
import { fileStorage } from "../../../runtime/storage/file_storage.ts";
import type { OpenTransport, Transport } from "../../../runtime/transport/transport.ts";
import type { MachineContext } from "../app.ts";
import { addressOf, type HostEnvironment } from "./environment.ts";
import type { Gate } from "./gate.ts";
import { gatedTransport } from "./gated_transport.ts";
import { DATA_DIR, SEGMENT_BYTES, VOLUME_BYTES } from "./inspect.ts";

export interface ProcessParts<Command, Reply, Query, Answer> {
  readonly host: HostView & { node: Node | null; readonly timeScale: number; readonly priority: number };
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  readonly machineContext: MachineContext;
  readonly gate: Gate;
  readonly disk: MemoryDisk;
  /** Called when the node stops without being killed. */
  readonly stopped: (reason: StopReason) => void;
}

export class Process<Command, Reply, Query, Answer> {
  /** The client API, or null until the node has started. */
  raft: RaftNode<Command, Reply, Query, Answer> | null = null;
  readonly #environment: HostEnvironment<Command, Reply, Query, Answer>;
  readonly #parts: ProcessParts<Command, Reply, Query, Answer>;
  readonly #recorder: Recorder | undefined;
  #dead = false;
  #transport: OpenTransport | null = null;
  #starting: Promise<RaftNode<Command, Reply, Query, Answer>> | null = null;

  constructor(
    environment: HostEnvironment<Command, Reply, Query, Answer>,
    parts: ProcessParts<Command, Reply, Query, Answer>,
  ) {
    this.#environment = environment;
    this.#parts = parts;
    this.#recorder = environment.recorder(parts.host.id);
  }

  async start(): Promise<void> {
    const { members, plan } = this.#environment;
    const { disk, gate, host: { id, priority, timeScale }, machine, machineContext, stopped } = this.#parts;
    this.#starting = startNode({
      id,
      cluster: members,
      join: !members.has(id),
      storage: fileStorage(DATA_DIR, {
        disk: onVolume(disk),
        clock: machineContext.clock,
        segmentBytes: SEGMENT_BYTES,
      }),
      transport: this.#network(),
      stateMachine: machine,
      recorder: this.#stepRecorder(),
      clock: machineContext.clock,
      random: machineContext.random,
      logger: { log: (level, message) => level === "error" && this.#loggedError(message) },
      electionMs: timeScale * plan.electionMs,
      heartbeatMs: timeScale * plan.heartbeatMs,
      requestTimeoutMs: 4 * timeScale * plan.electionMs,
      leaderPriority: priority,
      integrityCheckMs: 20 * plan.electionMs,
      leaseReads: plan.leaseReads,
      compaction: plan.compaction,
    });
    const node = await this.#starting;
    if (this.#dead) return;
    this.raft = gatedNode(node, gate);
    void node.stopped.then((reason) => this.#dead || stopped(reason));
  }

  /** Kills the process and resolves when it has released its resources. */
  async kill(): Promise<void> {
    this.#dead = true;
    this.#parts.gate.slow(0);
    this.#parts.gate.thaw();
    const closed = this.#transport?.close();
    const node = this.raft ?? await this.#starting?.catch(() => null);
    await node?.close({ transferLeadership: false }); // writes during shutdown go to the discarded pre-crash disk
    await closed;
  }

  async close(): Promise<void> {
    const node = await this.#starting?.catch(() => null);
    await node?.close({ transferLeadership: false });
  }

  #loggedError(message: string): void {
    const { fail, observer: { counted: { faults } }, tell } = this.#environment;
    if (this.#dead || !message.startsWith("Integrity problem")) return;
    const sentence = `node ${this.#parts.host.id} reports: ${message}`;
    if (faults.flippedBits + faults.corruptStates + faults.corruptLogs + faults.divergedStates > 0) tell(sentence);
    else fail("Integrity checks pass", sentence);
  }

  #network(): Transport {
    const { arrived, fail, isOutcast, network, observer } = this.#environment;
    const { gate, host } = this.#parts;
    return gatedTransport(network.transport(addressOf(host.id)), gate, {
      dead: () => this.#dead,
      released: (message) => observer.released(message, host),
      arrived: (from) => arrived?.(from),
      accused: (from, reason) =>
        isOutcast(from) || fail(
          "Correct nodes accept each other's messages",
          `node ${host.id} ends its connection with node ${from}: ${reason}`,
        ),
      opened: (transport) => void (this.#transport = transport),
    });
  }

  #stepRecorder(): Recorder {
    const { observer } = this.#environment;
    const { host } = this.#parts;
    const recorder = this.#recorder;
    return {
      begin: (node, outbox) => {
        if (this.#dead) return;
        host.node = node;
        recorder?.begin(node, outbox);
        observer.started(host, node, outbox);
      },
      folded: (message, after, outbox) => this.#folded(message, after, outbox),
      // A crashed node leaves its recording unfinished.
      close: (why) => this.#dead ? Promise.resolve() : recorder?.close(why) ?? Promise.resolve(),
    };
  }

  #folded(message: Message, after: Node, outbox: Outbox): void {
    const { host } = this.#parts;
    const before = host.node;
    if (this.#dead || before === null) return;
    host.node = after;
    this.#recorder?.folded(message, after, outbox);
    this.#environment.observer.stepped(host, before, message, after, outbox);
  }
}

function onVolume(disk: MemoryDisk): MemoryDisk {
  const space = (folder: string) => {
    const limited = disk.space?.(folder) ?? null;
    return limited && { freeBytes: limited.freeBytes, totalBytes: Math.max(limited.totalBytes, VOLUME_BYTES) };
  };
  return { ...disk, space };
}

// ---- Gated node ----
// Wraps a node so that client requests wait while its process is paused.

function gatedNode<Command, Reply, Query, Answer>(
  node: RaftNode<Command, Reply, Query, Answer>,
  gate: Gate,
): RaftNode<Command, Reply, Query, Answer> {
  async function passed<A>(ask: () => Promise<A>): Promise<A> {
    if (gate.frozen) await gate.passed();
    return await ask();
  }
  return {
    id: node.id,
    journal: node.journal,
    stopped: node.stopped,
    status: () => node.status(),
    events: () => node.events(),
    watch: (options) => node.watch(options),
    propose: (command, options) => passed(() => node.propose(command, options)),
    read: (query, options) => passed(() => node.read(query, options)),
    now: () => node.now(),
    barrier: (options) => passed(() => node.barrier(options)),
    resetTime: (options) => passed(() => node.resetTime(options)),
    openSession: (options) => passed(() => node.openSession(options)),
    whileLeader: (work, options) => passed(() => node.whileLeader(work, options)),
    setLeaderPriority: (priority) => node.setLeaderPriority(priority),
    transferLeadership: (to, options) => passed(() => node.transferLeadership(to, options)),
    changeMembers: (changes, options) => passed(() => node.changeMembers(changes, options)),
    compact: () => passed(() => node.compact()),
    backup: (options) => passed(() => node.backup(options)),
    repairFrom: node.repairFrom?.bind(node),
    close: (options) => node.close(options),
  };
}
