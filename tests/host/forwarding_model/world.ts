// A small model around the two reducers of forwarding. Raft is one log with terms: node 1 leads term 1, and the leader of term 2
// keeps any prefix that has the committed entries. Node 2 is the sender. A message stays in the network for ever, and may arrive
// at any time or never, which covers loss, copies and every order.
import { assert } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { entryAt, proposal } from "../../../core/entry.ts";
import { type LeaderInput, type LeaderState, NEW_LEADER, stepLeader } from "../../../core/host/forwarding/leader.ts";
import type { BatchMessage, ReadBatch } from "../../../core/host/forwarding/protocol.ts";
import {
  mayPropose,
  mayRead,
  newSender,
  nextReturned,
  oldestAppended,
  type SenderEffect,
  type SenderInput,
  stepSender,
} from "../../../core/host/forwarding/sender.ts";
import type { View } from "../../../core/host/forwarding/view.ts";
import type { Result } from "../../../core/host/outcome.ts";

export const SENDER = 2;
/** An entry that is not a command of the sender. Its commands are numbered from 1, in the order of their calls. */
const OTHER = 0;
const REMOVAL = 255;

export type Fault = "restart" | "timeout" | "refusal" | "snapshot" | "otherWrite" | "removal" | "noOffer";

/** A call whose batch still has requests. */
interface Call {
  readonly ticket: number;
  /** The commands of its last submission, with null for those that have ended. A read has none. */
  readonly commands: readonly (number | null)[];
  readonly isSubmitted: boolean;
  /** For a read, the commit index at the call, and the index that it waits for. */
  readonly mustSee?: number;
  readonly readAt?: number;
}

interface Server {
  readonly term: number;
  readonly isLeader: boolean;
  readonly state: LeaderState;
  /** The read that is being confirmed, and its index if this node really led when that began. */
  readonly confirming: { readonly read: ReadBatch; readonly index: O.Option<number> } | null;
}

/** Its methods replace its fields, but never change their values, so a shallow copy is independent. */
export class World {
  log: readonly { readonly term: number; readonly command: number }[] = [{ term: 1, command: OTHER }];
  commit = 1;
  /** The leader of each term, from term 1 on. */
  leaders: readonly number[] = [1];
  /** The end of the log of term 1's leader, which may continue to append after it has been replaced. */
  staleEnd = 0;
  servers: Readonly<Record<number, Server>> = {};
  network: readonly BatchMessage[] = [];
  injected: readonly Fault[] = [];

  sender = newSender("first", { id: SENDER, members: [SENDER], electionTick: 1 });
  term = 1;
  applied = 1;
  calls: readonly Call[] = [];
  callCount = 0;
  commandCount = 0;

  /** The commands that have failed without `mayTakeEffect`, and the last one that has succeeded. */
  withoutEffect: readonly number[] = [];
  lastSucceeded = 0;

  static initial(): World {
    const world = new World();
    world.setRole(1, true);
    world.hear();
    return world;
  }

  copy(): World {
    return Object.assign(Object.create(World.prototype), this);
  }

  // ---- Raft ----

  elect(leader: number, kept: number): void {
    this.staleEnd = this.log.length;
    this.leaders = [...this.leaders, leader];
    this.log = [...this.log.slice(0, kept), { term: 2, command: OTHER }];
    if (leader === SENDER) this.hear();
    else this.setRole(leader, true);
  }

  setRole(id: number, isLeader: boolean): void {
    const server = this.servers[id] ?? { state: NEW_LEADER, confirming: null };
    this.servers = { ...this.servers, [id]: { ...server, isLeader, term: this.leaders.length } };
    this.giveLeader(id, { type: "Advance", view: this.serverView(id) });
  }

  /** Another client's entry commits, and with it all earlier ones. */
  commitOther(isRemoval: boolean): void {
    this.commit = this.append(this.leaders.length, [isRemoval ? REMOVAL : OTHER]);
  }

  /** The sender hears from the current leader. */
  hear(): void {
    const term = this.leaders.length;
    this.give({ type: "Heard", view: this.view(), message: { term, isOffer: this.isOffering(term), hasMore: false } });
    this.term = term;
    this.endTurn();
  }

  /** The sender gets entries only from the current leader, and none after its removal. */
  mayApply(): boolean {
    return this.term === this.leaders.length && this.applied < this.log.length && this.isMemberAt(this.applied);
  }

  apply(isSnapshot: boolean): void {
    const index = ++this.applied;
    const { command, term } = this.log[index - 1];
    this.commit = Math.max(this.commit, index);
    const entry = entryAt(proposal(Uint8Array.of(command)), index, term);
    this.endTurn(new Map(isSnapshot ? [] : [[index, { entry, reply: command }]]));
  }

  isMemberAt(index: number): boolean {
    return !this.log.slice(0, index).some(({ command }) => command === REMOVAL);
  }

  /** Returns the index of the first entry. */
  private append(term: number, commands: readonly number[]): number {
    if (term < this.leaders.length) this.staleEnd += commands.length;
    else this.log = [...this.log, ...commands.map((command) => ({ term, command }))];
    return (term < this.leaders.length ? this.staleEnd : this.log.length) - commands.length + 1;
  }

  private isOffering(term: number): boolean {
    return term === 1 || !this.injected.includes("noOffer");
  }

  private view(): View {
    const applied = { index: this.applied, term: this.log[this.applied - 1].term };
    const lead = this.leaders[this.term - 1];
    const isMember = this.isMemberAt(this.applied);
    return {
      id: SENDER,
      term: this.term,
      isLeader: lead === SENDER && isMember,
      lead: O.some(lead),
      members: isMember ? [1, 2, 3] : [1, 3],
      wasMember: true,
      applied,
      last: applied,
      isBusy: false,
      uncommittedEntries: 0,
      uncommittedBytes: 0,
      electionTick: 1,
    };
  }

  private serverView(id: number): View {
    const { isLeader, term } = this.servers[id];
    const isMember = term < this.leaders.length || this.isMemberAt(this.commit);
    return { ...this.view(), id, term, isLeader, members: isMember ? [1, 2, 3] : [1, 3] };
  }

  // ---- The network, and the leader's shell ----

  deliver(message: BatchMessage, isFull = false): void {
    if (message.type === "ProposeBatch" || message.type === "ReadBatch") {
      const view = { ...this.serverView(message.to), uncommittedEntries: isFull ? Infinity : 0 };
      this.giveLeader(message.to, { type: "Request", view, request: message });
      this.giveLeader(message.to, { type: "Advance", view });
    } else {
      this.give({ type: "Response", view: this.view(), response: message });
      this.endTurn();
    }
  }

  confirm(id: number): void {
    const { confirming } = this.servers[id];
    if (confirming === null) return;
    this.updateServer(id, { confirming: null });
    this.giveLeader(id, { type: "Confirmed", view: this.serverView(id), ...confirming });
  }

  private giveLeader(id: number, input: LeaderInput): void {
    const { view } = input;
    const [state, outbox] = stepLeader(this.servers[id].state, input);
    this.updateServer(id, { state });
    for (const effect of outbox) {
      if (effect.type === "Send") {
        this.network = [...this.network, effect.message];
      } else if (effect.type === "Append") {
        assert(view.isLeader && view.members.includes(SENDER), "members: only a leader appends, and only for a member");
        const answer = this.append(view.term, effect.batch.commands.map(([command]) => command));
        this.giveLeader(id, { type: "Appended", view, batch: effect.batch, answer });
      } else {
        const index = view.isLeader && view.term === this.leaders.length ? O.some(this.commit) : O.none;
        this.updateServer(id, { confirming: { read: effect.read, index } });
      }
    }
  }

  private updateServer(id: number, change: Partial<Server>): void {
    this.servers = { ...this.servers, [id]: { ...this.servers[id], ...change } };
  }

  // ---- The sender's shell ----

  /** A batch of this many commands, or a read. */
  call(size: number | "read"): void {
    const commands = Array.from({ length: size === "read" ? 0 : size }, () => ++this.commandCount);
    const mustSee = size === "read" ? this.commit : undefined;
    this.calls = [...this.calls, { ticket: ++this.callCount, commands, isSubmitted: false, mustSee }];
    this.endTurn();
  }

  timeOut(call: Call): void {
    this.end(call);
    this.endTurn();
  }

  restart(): void {
    for (const call of this.calls) this.end(call);
    this.sender = newSender("second", this.view());
    this.lastSucceeded = 0;
    this.hear();
  }

  tick(): void {
    this.give({ type: "Tick", view: this.view() });
    this.endTurn();
  }

  private abandonEnded(oldest: typeof nextReturned): void {
    for (let ticket = oldest(this.sender); ticket !== undefined; ticket = oldest(this.sender)) {
      if (this.calls.some((call) => call.ticket === ticket)) return;
      this.give({ type: "Abandon", ticket });
    }
  }

  private endTurn(results: ReadonlyMap<number, Result> = new Map()): void {
    const view = this.view();
    this.give({ type: "Advance", view, results });
    for (const call of this.calls) if (call.mustSee !== undefined) this.resumeRead(call, view);
    this.abandonEnded(oldestAppended);
    while (true) {
      this.abandonEnded(nextReturned);
      const waiting = this.calls.filter(({ isSubmitted, mustSee }) => !isSubmitted && mustSee === undefined);
      const next = waiting.find(({ ticket }) => ticket === nextReturned(this.sender)) ?? waiting[0];
      if (next === undefined || !mayPropose(this.sender, view, next.ticket)) return;
      const commands = next.commands.filter((command) => command !== null);
      this.update({ ...next, commands, isSubmitted: true });
      this.give({
        type: "Propose",
        view,
        ticket: next.ticket,
        commands: commands.map((command) => Uint8Array.of(command)),
      });
    }
  }

  private resumeRead(call: Call, view: View): void {
    if (call.readAt !== undefined) {
      assert(Math.max(call.readAt, this.applied) >= call.mustSee!, "fresh reads: a read misses an earlier commit");
      if (this.applied >= call.readAt || !view.members.includes(SENDER)) this.end(call);
    } else if (!call.isSubmitted && view.isLeader) {
      this.end(call); // a leader's own reads are not forwarded
    } else if (!call.isSubmitted && mayRead(this.sender, view)) {
      this.update({ ...call, isSubmitted: true });
      this.give({ type: "Read", view, ticket: call.ticket });
    }
  }

  private give(input: SenderInput): void {
    const [sender, outbox] = stepSender(this.sender, input);
    this.sender = sender;
    for (const effect of outbox) this.execute(effect);
  }

  private execute(effect: SenderEffect): void {
    if (effect.type === "Send") {
      assert(this.isOffering(effect.message.term), "offers: a batch goes to a leader that has not offered forwarding");
      this.network = [...this.network, effect.message];
      return;
    }
    const call = this.calls.find(({ ticket }) => ticket === effect.ticket);
    if (call === undefined) return;
    switch (effect.type) {
      case "Append": {
        const first = this.append(this.term, effect.commands.map(([command]) => command));
        return this.give({
          type: "Appended",
          batch: { ticket: call.ticket, term: this.term, first, count: effect.commands.length },
        });
      }
      case "Settle": {
        this.checkOutcome(call.commands[effect.position], effect.outcome);
        const rest = { ...call, commands: call.commands.with(effect.position, null) };
        return rest.commands.some((command) => command !== null) ? this.update(rest) : this.end(rest);
      }
      case "Refuse":
        return this.end({ ...call, isSubmitted: false });
      case "Return":
        return this.update({ ...call, isSubmitted: false });
      case "ReadAt":
        return this.update({ ...call, readAt: effect.index });
    }
  }

  private update(call: Call): void {
    this.calls = this.calls.map((other) => other.ticket === call.ticket ? call : other);
  }

  private end({ commands, isSubmitted, ticket }: Call): void {
    if (!isSubmitted) {
      this.withoutEffect = [...this.withoutEffect, ...commands.filter((command) => command !== null)].sort();
    }
    this.calls = this.calls.filter((call) => call.ticket !== ticket);
    this.give({ type: "Abandon", ticket });
  }

  // ---- The properties ----

  checkLog(): void {
    const commands = this.log.map(({ command }) => command).filter((command) => command !== OTHER);
    assert(new Set(commands).size === commands.length, "at most once: a command is in the log twice");
    assert(
      !commands.some((command) => this.withoutEffect.includes(command)),
      "mayTakeEffect: a refused command is in the log",
    );
  }

  private checkOutcome(command: number | null, outcome: Extract<SenderEffect, { type: "Settle" }>["outcome"]): void {
    assert(command !== null, "replies: a command ends twice");
    const positionOf = (wanted: number) => this.log.findIndex((entry) => entry.command === wanted);
    if (E.isLeft(outcome)) {
      const hasCause = {
        InSnapshot: this.injected.includes("snapshot"),
        AnswerLost: this.term > 1 && (positionOf(command) >= 0 || this.injected.includes("snapshot")),
        SentBeforeRemoval: !this.isMemberAt(this.applied),
      };
      return assert(hasCause[outcome.left], `replies: the outcome is ${outcome.left} without such a fault`);
    }
    assert(outcome.right === command, "replies: a command gets the reply to another entry");
    const isInOrder = command > this.lastSucceeded && positionOf(command) > positionOf(this.lastSucceeded);
    assert(isInOrder, "order: a command succeeds before an earlier one");
    this.lastSucceeded = command;
  }
}
