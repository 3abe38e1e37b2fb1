// Steps the reducer, and carries out its effects. A *report* is a message from the host to its own node, such as
// `Applied`. Numbered rules are those of the contract for hosts in docs/reference/reducer.md. Whatever is thrown here
// stops the host.
import { type ElectionPace, NORMAL_PACE, paceMessage, paceTick } from "../../../core/election_pace.ts";
import { equalBytes } from "../../../core/bytes.ts";
import { type Bytes, type Entry, proposal } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import { type View, viewOf } from "../../../core/host/forwarding/view.ts";
import type { Result } from "../../../core/host/outcome.ts";
import type { Message, PeerMessage, Persisted, Tick, Ticket } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Appended, Effect, Outbox, ReadReady, Rejected } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { applyEntry, idsOf, type Machine, machineOf } from "../pure_host.ts";
import { type HostFields, ownerOf } from "../storage/storage.ts";
import type { HostLeader } from "./api.ts";
import { CatchUp } from "./catch_up.ts";
import type { Copies } from "./copies.ts";
import { Founders } from "./founders.ts";
import { HostGuard } from "./guard/host_guard.ts";
import type { Identities, Identity } from "./identities.ts";
import type { Network } from "./network.ts";
import { EXACT_INITIAL } from "../../machine/initial.ts";
import type { Replica } from "../../machine/replica.ts";
import type { Settings, Warn } from "./settings.ts";
import { snapshotIndex, Snapshots } from "./snapshots.ts";
import { Stalls } from "./stalls.ts";
import { WriteQueue } from "./write_queue.ts";

/** Its multiples are spread evenly over [0, 1). */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/** The tickets of requests count from 1. */
const OWN_TICKET = 0;

interface DriverParts {
  readonly copies: Copies;
  readonly identities: Identities;
  readonly network: Network;
  readonly replica: Replica;
  readonly settings: Settings;
  readonly stored: HostFields;
  readonly warn: Warn;
}

export class Driver {
  node: Node;
  /** The last entry in the replica, and the members as of that entry. */
  applied: Machine;
  /** Whether a command or a snapshot has been applied since the program was last notified. */
  hasNewState: boolean;
  readonly copies: Copies;
  /** Null without a machine, or with `strictReplay: false`. */
  readonly guard: HostGuard | null;
  readonly replica: Replica;
  readonly snapshots: Snapshots;
  readonly stalls: Stalls;
  readonly writes: WriteQueue;
  /** The reducer's last answer to each ticket in this turn. */
  readonly answers: Map<Ticket, Appended | ReadReady | Rejected> = new Map();
  /** The entries that were applied in this turn, by index. */
  readonly results: Map<number, Result> = new Map();
  readonly #settings: Settings;
  readonly #network: Network;
  readonly #identities: Identities;
  /** The messages for the node that arise while an outbox is carried out. */
  readonly #reports: Message[] = [];
  readonly #founders: Founders;
  readonly #catchUp: CatchUp;
  /** The committed entries that wait for a pause between copies. */
  #unapplied: readonly Entry[] = [];
  /** Whether the node has ever been a member. If it no longer is, it was removed, and is not waiting to be added. */
  #wasMember: boolean;
  /** Lengthens the election timeout while elections are slower than it (`core/election_pace.ts`). */
  #pace: ElectionPace = NORMAL_PACE;

  constructor(node: Node, { copies, identities, network, replica, settings, stored, warn }: DriverParts) {
    this.node = node;
    this.copies = copies;
    this.replica = replica;
    this.#settings = settings;
    this.#network = network;
    this.#identities = identities;
    this.#wasMember = settings.voters.includes(node.id) || isMember(node);
    this.snapshots = new Snapshots({ every: O.fromNullable(settings.snapshotEvery), replica, warn });
    this.#founders = new Founders(warn);
    this.#catchUp = new CatchUp(network.parts);
    this.stalls = new Stalls(settings, network, warn);
    this.guard = HostGuard.start(node, stored.marks, {
      network,
      node: () => this.node,
      replica,
      settings,
      warn,
      replaceLog: this.#replaceLog,
      trySave: () => this.snapshots.trySave(),
    });
    this.writes = new WriteQueue(
      settings.storage,
      ownerOf(node.id, settings.voters),
      identities,
      { stored: stored.marks ?? "", current: () => this.guard?.text ?? "" },
      node,
      snapshotIndex(node),
    );
    this.applied = { ...node.log.snapshot, configuration: idsOf(node.configuration) };
    // The machine is in memory, so each start restores the snapshot, and the reducer repeats the later entries (rule 10).
    if (O.isSome(node.snapshot) && !this.guard?.isCopying) replica.restore(node.snapshot.value.data);
    this.guard?.applied(this.applied);
    this.hasNewState = O.isSome(node.snapshot);
  }

  /** False while the guard doubts the state. */
  get isServing(): boolean {
    return this.guard?.isServing ?? true;
  }

  /** Whether the guard waits for a comparison of the states. */
  get isHolding(): boolean {
    return this.guard?.isHolding ?? false;
  }

  get leader(): O.Option<HostLeader> {
    const { lead, term } = this.node;
    return O.isSome(lead) ? O.some({ id: lead.value, term }) : O.none;
  }

  get view(): View {
    const { applied, node, writes: { isWriting } } = this;
    const isSendingParts = O.isSome(node.lead) && this.#network.parts.hasTransfer(node.lead.value);
    return viewOf(node, { applied, isSendingParts, isWriting, wasMember: this.#wasMember });
  }

  /** Like `give`, for a peer's message. */
  receive(message: PeerMessage, identity: Identity): Outbox {
    this.#catchUp.received(message);
    this.stalls.heardFrom(this.node, message.from);
    this.#pace = paceMessage(this.#pace, this.node, message);
    // While a cluster is being founded, a vote is held back until all founders have answered.
    const [outbox = []] = this.#founders.admit(this.node, message).map((admitted) => this.give(admitted));
    this.#identities.learn(this.node, message, identity);
    return outbox;
  }

  /** Steps the node with `message`, and then with all reports that follow from it. Returns the first outbox. */
  give(message: Message): Outbox {
    const outbox = this.#step(message);
    this.carryOut(outbox);
    return outbox;
  }

  /**
   * Carries out the effects in order, and then steps their reports in a loop, because recursion would overflow the stack
   * (rule 1). No report is left when the next input arrives, so a received snapshot never makes one stale (rule 2).
   */
  carryOut(outbox: Outbox): void {
    for (const effect of outbox) this.#execute(effect);
    for (const report of this.#reports) {
      for (const effect of this.#step(report)) this.#execute(effect);
    }
    this.#reports.length = 0;
  }

  /** Delivers the messages that have waited for a write. */
  deliver(messages: readonly (PeerMessage | Persisted)[]): void {
    for (const message of messages) this.#route(message);
    this.carryOut([]);
  }

  resumeApplying(): void {
    this.#applyUntilPause();
    this.carryOut([]);
  }

  /** Each tick has a fresh random number in [0, 1), from which the reducer draws its election timeout (rule 6). */
  tick(): void {
    const random = this.#settings.random.next();
    if (!(random >= 0 && random < 1)) throw new RangeError(`random.next() must be in [0, 1), got ${random}.`);
    // Without the offset, hosts that have the same seed would split their votes in every election.
    const tick: Tick = { type: "Tick", random: (random + (this.node.id * GOLDEN_RATIO) % 1) % 1 };
    const [pace, paced] = paceTick(this.#pace, this.node, tick, () => this.writes.pending);
    this.#pace = pace;
    this.give(paced);
    this.guard?.tick(this.node, this.applied);
    this.writes.storeChanges();
    this.#catchUp.tick(this.node);
    this.stalls.tick(this.node);
    this.#founders.tick(this.node);
    for (const request of this.#founders.unanswered(this.node)) this.#route(request);
    this.snapshots.tick();
    this.replica.tick(this.#settings.tickMs);
  }

  /** Call after the requests have seen this turn's answers and results. */
  endTurn(): void {
    if (this.answers.size > 0) this.answers.clear();
    if (this.results.size > 0) this.results.clear();
    this.copies.endTurn();
    this.#catchUp.review(this.node, this.#report);
    // While a received snapshot is being written, the node's log has already left the replica behind.
    if (O.isSome(this.node.pendingSnapshot)) return;
    if (this.guard?.endTurn(this.node, this.applied)) this.hasNewState = true;
    if (this.guard?.isHeartbeatDue) {
      this.guard.isHeartbeatDue = false;
      this.give({ type: "Beat" });
    }
    if (!this.isServing || this.isHolding) return;
    // After a restart, forwarding can tell a removed node from a new one only by the entries that a snapshot would replace.
    const needsLog = this.#settings.forward && this.#wasMember && !isMember(this.node);
    const data = this.snapshots.saveIfDue(this.node, this.applied.index, needsLog);
    if (data !== null) this.#takeSnapshot(data);
  }

  readonly #report = (message: Message): void => void this.give(message);

  #step(message: Message): Outbox {
    const [node, outbox] = this.#settings.step(this.node, message);
    if (node.term !== this.node.term) this.#network.parts.cancel();
    this.#identities.stepped(this.node, node);
    this.node = node;
    this.#wasMember ||= isMember(node);
    return outbox;
  }

  #execute(effect: Effect): void {
    switch (effect.type) {
      case "Persist": // its messages wait until it is durable (rule 2)
        this.writes.add(effect);
        if (O.isSome(effect.snapshot)) this.#unapplied = []; // the snapshot supersedes them
        break;
      case "Send":
        this.#route(effect.message);
        break;
      case "Apply": // the entries are applied in order, and then reported (rule 4)
        this.#unapplied = this.#unapplied.length === 0 ? effect.entries : [...this.#unapplied, ...effect.entries];
        this.#applyUntilPause();
        break;
      case "RestoreSnapshot": // it replaces the state, and can then be sent to other peers (rule 5)
        if (!this.guard?.isCopying) this.replica.restore(effect.snapshot.data);
        this.guard?.restored(effect.snapshot);
        this.applied = machineOf(effect.snapshot);
        this.hasNewState = true;
        this.snapshots.restored();
        this.#reports.push({ type: "SnapshotAvailable", ...effect.snapshot });
        break;
      case "SnapshotWanted": // a peer needs a newer snapshot (rule 7), which the end of the turn takes
        this.snapshots.isWanted = true;
        break;
      case "Appended": // a request finds its answer by its ticket (rule 8)
      case "ReadReady":
        this.answers.set(effect.ticket, effect);
        break;
      case "Rejected": // it overrides the `Appended` of a membership change that the leader has dropped
        if (O.isSome(effect.ticket)) this.answers.set(effect.ticket.value, effect);
        break;
      case "RoleChanged": // each turn compares the node's leader with the one that it has reported
        if (effect.to === "leader") this.#beginExactlyIfNew();
        break;
      case "Refused": // the turn that has received the message reports it
      case "ForwardedReadReady": // this host never asks a follower's reducer for a read
        break;
      case "Fault": // the storage or the machine contradicts an earlier report, so the node must stop (rule 9)
        throw new Error(
          `The node contradicts its stored state: ${JSON.stringify(effect.reason)}. If its storage has lost data, ` +
            "replace the node by one with a new id, and test the storage with checkStorage.",
        );
    }
  }

  /**
   * The first leader of a new cluster logs `EXACT_INITIAL` before all commands. A log without that entry is from an older
   * release, and replays from a copy of `initial` that has passed through JSON (`machine/initial.ts`).
   */
  #beginExactlyIfNew(): void {
    const { log } = this.node;
    if (!this.replica.hasOldInitial) return;
    if (log.slice(log.first, log.lastIndex).some(({ data }) => data.length > 0)) return;
    this.#reports.push({ type: "Propose", ticket: OWN_TICKET, entries: [proposal(EXACT_INITIAL)] });
  }

  /** Passes a message to the node itself or to the network, unless it must wait or is not worth sending. */
  #route(message: PeerMessage | Persisted): void {
    if (message.type === "Persisted" || message.to === this.node.id) {
      this.#reports.push(message);
      return;
    }
    if (!this.#identities.isOwnStored) return this.writes.sendAfterWrite(message);
    if (!this.#catchUp.shouldSend(this.node, message)) return;
    if (message.type === "InstallSnapshot" && !this.isServing) return;
    this.stalls.sent(this.node, message);
    this.#founders.sent(this.node, message);
    this.#network.send(message, this.guard?.reportFor(message, this.node), this.guard?.noteFor(message));
  }

  #applyUntilPause(): void {
    const entries = this.#unapplied;
    let count = 0;
    while (count < entries.length && !this.copies.pauseApplyingIfDue()) this.#apply(entries[count++]);
    this.#unapplied = entries.slice(count);
    if (count > 0) this.#reports.push({ type: "Applied", index: this.applied.index });
  }

  #apply(entry: Entry): void {
    const [applied, change] = applyEntry(this.applied, entry);
    if (change !== null) this.#reports.push({ type: "ApplyConfChange", change });
    const hasData = change === null && entry.data.length > 0 && !this.guard?.isCopying;
    const isCommand = hasData && !equalBytes(entry.data, EXACT_INITIAL);
    if (hasData && !isCommand) this.replica.beginExactly();
    const reply = isCommand ? this.replica.apply(entry) : undefined;
    if (isCommand) this.guard?.replied(entry.index, reply);
    this.results.set(entry.index, { entry, reply: this.copies.copyReply(reply) });
    this.applied = applied;
    this.hasNewState ||= isCommand;
    this.snapshots.applied(entry);
    this.guard?.applied(entry);
  }

  #takeSnapshot(data: Bytes): void {
    const compact = this.snapshots.taken(this.node, data.length, this.#catchUp.neededIndexes(this.node));
    this.#storeSnapshot(data);
    this.give(compact);
  }

  /** Takes a snapshot and discards the applied entries, because they may not rebuild the state that the guard has accepted. */
  readonly #replaceLog = (): void => {
    this.#storeSnapshot(this.snapshots.save());
    this.snapshots.restored();
    this.give({ type: "Compact", index: this.applied.index });
  };

  /** Replaces all stored writes by one, in which a snapshot stands for the applied entries (rule 7). */
  #storeSnapshot(data: Bytes): void {
    const snapshot: Snapshot = { ...this.applied, data };
    this.guard?.anchor(snapshot.index);
    const entries = this.node.log.slice(snapshot.index + 1, this.node.log.lastIndex);
    this.writes.add({ type: "Persist", hardState: O.none, snapshot: O.some(snapshot), entries, sync: true, then: [] });
    this.give({ type: "SnapshotAvailable", ...snapshot });
  }
}

function isMember({ configuration, id }: Node): boolean {
  return configuration.members.includes(id);
}
