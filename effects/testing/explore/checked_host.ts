// Runs a host from `effects/host/pure_host.ts` for the duration of one input of the model checker (`run_input.ts`). It checks
// the invariants after each reducer step, and collects what the host has sent, committed, read and applied.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Entry, EntryId, NodeId } from "../../../core/entry.ts";
import { isPromisedBeyondRestart } from "../../../core/lease.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { ElectionState, Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import {
  assertDurableLog,
  assertDurablePromise,
  assertValidWrite,
  type ClusterView,
  DISK_INVARIANTS,
  STEP_CHECKS,
  type Stepped,
  violated,
  type Violation,
} from "../../checks/invariants/mod.ts";
import {
  apply,
  bootHost,
  type DurableState,
  flush,
  type Host,
  type HostStep,
  isForPeer,
  type Machine,
  machineOf,
  makeSnapshot,
  runEffects,
} from "../../host/pure_host.ts";
import { initialConfiguration, normalizeCounters } from "./host_key.ts";
import type { Committed, HostOutcome, HostRules, MachineOperation, ReadAnswer, StepListener } from "./host_outcome.ts";
import {
  assertCampaignIsDue,
  assertFullPromiseIsKept,
  assertFullPromiseSurvives,
  assertLeaseStaysRevoked,
} from "./promise_checks.ts";

/** Per-step checks do not inspect other nodes. */
const EMPTY_CLUSTER: ClusterView = { hosts: [] };

export class CheckedHost {
  protected host: Host;
  protected readonly reads: ReadAnswer[] = [];
  readonly #sent: PeerMessage[] = [];
  readonly #committed: Committed[] = [];
  readonly #applied: MachineOperation[] = [];
  /** The term in which the node was elected during this input, or 0. */
  #electedTerm = 0;
  violation: Violation | null = null;

  constructor(
    host: Host,
    readonly rules: HostRules,
    readonly listener: StepListener | undefined,
    readonly restarted: ((node: Node, outbox: Outbox) => void) | undefined,
  ) {
    this.host = host;
  }

  /** Completes pending writes and applies, unless the rules delay them. */
  settle(): void {
    const { delayedWrites, delayedApplies } = this.rules;
    do {
      while (!delayedWrites && this.host.queue.length > 0) this.flush();
      if (!delayedApplies && this.host.pending.length > 0) this.apply(this.host.pending.length);
    } while (!delayedWrites && this.host.queue.length > 0);
  }

  /** Crashes and restarts the host. `lost` lists the former ends of the log, which the storage remembers across restarts. */
  restart(lost: readonly EntryId[] = lostIn(this.host.node.election)): void {
    const { id, disk, node: crashed } = this.host;
    const { snapshot } = disk;
    const [host, outbox] = startFromDisk(id, disk, this.rules);
    if (snapshot !== null) this.#applied.push({ type: "restore", at: { index: snapshot.index, term: snapshot.term } });
    this.restarted?.(host.node, outbox);
    this.#route(runEffects(host, outbox));
    for (const last of lost) this.step({ type: "EntriesLost", last });
    if (this.rules.hasLongTimeout) this.#inheritPromise(crashed);
    this.settle();
  }

  outcome(): HostOutcome {
    const host = this.rules.keepsCounters ? this.host : { ...this.host, node: normalizeCounters(this.host.node) };
    return {
      host,
      sent: this.#sent,
      elected: this.#electedTerm,
      committed: this.#committed,
      reads: this.reads,
      applied: this.#applied,
      violation: this.violation,
    };
  }

  protected step(message: Message): void {
    const { node: before, disk } = this.host;
    const [after, outbox] = this.rules.step(before, message);
    this.host = { ...this.host, node: after };
    this.listener?.(message, after, outbox);
    checkStep({ before, message, after, outbox }, disk, this.rules);
    if (after.commit > before.commit) this.#committed.push(commitsBetween(before, after));
    const hasLedInTerm = before.role === "leader" && before.term === after.term;
    if (after.role === "leader" && !hasLedInTerm) this.#electedTerm = after.term;
    this.#route(runEffects(this.host, outbox));
  }

  /** Completes the oldest pending write, if there is one. */
  protected flush(): void {
    const { disk, queue: [persist], id } = this.host;
    if (persist === undefined) return;
    assertValidWrite(id, disk, persist);
    this.#route(flush(this.host));
  }

  /** Lets the state machine complete its next `count` entries or restores. */
  protected apply(count: number): void {
    const { pending, machine: { index, term } } = this.host;
    const entries: Entry[] = [];
    for (const work of pending.slice(0, count)) {
      if ("entry" in work) entries.push(work.entry);
      else this.#applied.push({ type: "restore", at: { index: work.snapshot.index, term: work.snapshot.term } });
    }
    if (entries.length > 0) this.#applied.push({ type: "apply", after: { index, term }, entries });
    this.#route(apply(this.host, count));
  }

  protected snapshot(): void {
    const { machine, disk: { snapshot } } = this.host;
    if (snapshot === null || machine.index > snapshot.index) this.#route(makeSnapshot(this.host));
  }

  protected reportLongTimeout(): void {
    this.step({ type: "OwnStatus", ...this.host.node.election.status, connected: true, hasLongTimeout: true });
  }

  /** Acts as a host with a durable record of its promises. */
  #inheritPromise(crashed: Node): void {
    if (!isPromisedBeyondRestart(crashed)) this.step({ type: "PromiseInherited", ms: 0, exact: true });
    assertFullPromiseSurvives(crashed, this.host.node);
    this.reportLongTimeout();
  }

  /** Adopts the new host state and routes its messages to peers or back to its own node. */
  #route([host, messages, notices]: HostStep): void {
    this.host = host;
    for (const message of messages) {
      if ("to" in message) assertDurablePromise(message, host.disk);
      if (isForPeer(message, host.id)) this.#sent.push(message);
      else this.step(message);
    }
    for (const notice of notices) {
      if (notice.type === "SnapshotWanted") this.#route(makeSnapshot(this.host, { keep: Infinity }));
      if (notice.type === "ReadReady") this.reads.push({ number: notice.ticket, index: notice.index });
      if (notice.type === "ForwardedReadReady") this.reads.push({ number: notice.context[0], index: notice.index });
    }
  }
}

/** Throws a `Violation` if one reducer step breaks an invariant. `disk` is the durable state before the step. */
function checkStep(
  { after, before, message, outbox }: Pick<Stepped, "after" | "before" | "message" | "outbox">,
  disk: DurableState,
  rules: HostRules,
): void {
  const { id, log } = after;
  const stepped = { host: { id, incarnation: 1, node: after, log: () => log }, before, message, after, outbox };
  for (const check of STEP_CHECKS) check.stepped?.(stepped, EMPTY_CLUSTER);
  assertDurableLog(before, after, disk);
  if (rules.hasShortPromises) assertFullPromiseIsKept(before, message, after);
  if (rules.hasLongTimeout) {
    assertCampaignIsDue(before, message, after);
    assertLeaseStaysRevoked(before, message, after);
  }
}

/** The entries that a step has committed. Of the last entry in a snapshot, only the index and the term are known. */
function commitsBetween(before: Node, { term, log, commit, configuration, role }: Node): Committed {
  const entries: (Entry | EntryId)[] = [];
  for (let index = before.commit + 1; index <= commit; index++) {
    if (index >= log.first && index <= log.last.index) entries.push(log.at(index));
    else if (log.knows(index)) entries.push(log.idAt(index));
  }
  return { term, entries, configuration, leads: role === "leader" };
}

export function lostIn({ lost }: ElectionState): readonly EntryId[] {
  return O.isSome(lost) ? [lost.value] : [];
}

/** Starts host `id` from its durable state and returns it with the initial outbox. */
export function startFromDisk(
  id: NodeId,
  disk: DurableState,
  rules: HostRules,
): readonly [Host, Outbox] {
  const machine: Machine = disk.snapshot === null
    ? { index: 0, term: 0, configuration: initialConfiguration(rules.nodes) }
    : machineOf(disk.snapshot);
  const booted = bootHost({ id, options: rules.settings[id - 1] }, disk, machine, rules.start);
  if (E.isLeft(booted)) violated(DISK_INVARIANTS.start, `node ${id}: ${JSON.stringify(booted.left)}`);
  return booted.right;
}
