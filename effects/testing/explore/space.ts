// Encodes cluster states as short integer arrays and generates their successors.
//
// With n nodes, the words of a state are:
//
//   0 … n-1   the interned hosts
//   n         the interned history (`ghost.ts`)
//   n+1       the interned remaining budgets (`budgets.ts`)
//   n+2 …     the messages in flight, in ascending order. With FIFO links, they are sorted by link and then by send order.
//
// This is the search's hot path. So it allocates nothing: each successor is written to the same buffer, `next`.
import type { Proposal } from "../../../core/entry.ts";
import { asksForShortPromises, leaseMs, makesPromises } from "../../../core/lease.ts";
import type { Node } from "../../../core/node.ts";
import { NO_LEASE } from "../../../core/roles.ts";
import { assertLogsMatch, assertOneLease, Violation } from "../../checks/invariants/mod.ts";
import type { Input } from "./input.ts";
import { encodeAction, MODE } from "./action.ts";
import type { Disconnects, Limits } from "./bounds.ts";
import { EMPTY_HISTORY, type Ghost, ghostKey, updateHistory, withRead } from "./ghost.ts";
import type { Host } from "../../host/pure_host.ts";
import { needsIdleAction } from "./host_key.ts";
import { Interner, PairTable, UNKNOWN } from "./tables.ts";
import { Budgets, type EnabledInput, EXHAUSTED } from "./budgets.ts";
import type { Permutation } from "./permute.ts";
import type { RunMode, Transitions } from "./transitions.ts";

/** In place of the position of the message that leaves the network. */
const NO_DELIVERY = -1;
const NO_HOST = -1;
const NO_INPUT = -1;
const NO_LINK = -1;
/**
 * Called for each successor. `space.next` and `space.length` hold the state, and `action` is the action that led to it.
 */
export type SuccessorVisitor = (action: number) => void;

/** Generates the successors of encoded states. */
export class StateSpace {
  readonly nodes: number;
  readonly ghosts = new Interner<Ghost>(ghostKey);
  readonly budgets: Budgets;
  /** The successor that is being visited. */
  readonly next = new Int32Array(4096);
  /** The used length of `next`. */
  length = 0;
  /** The index of the host that changed, or `NO_HOST`. */
  changed = 0;
  /** The violation found in the transition to the successor, or null. */
  violation: Violation | null = null;
  readonly #spontaneousInputs: readonly number[];
  readonly #timeout: number;
  /** The input that lets time pass, or `NO_INPUT` if no node makes promises. */
  readonly #time: number;
  readonly #historyAfter = new PairTable();
  readonly #matchingLogs = new PairTable();
  readonly #hosts: Host[] = [];

  constructor(
    readonly limits: Limits & Disconnects,
    proposals: readonly Proposal[],
    readonly transitions: Transitions,
  ) {
    this.nodes = limits.nodes + limits.spares;
    this.budgets = new Budgets(limits, proposals, (input) => transitions.inputNumber(input));
    const spontaneous: Input[] = [{ type: "timeout" }];
    if (limits.settings.some(needsIdleAction)) spontaneous.push({ type: "idle" });
    if (limits.delayedWrites) spontaneous.push({ type: "flush" });
    if (limits.delayedApplies) spontaneous.push({ type: "apply" });
    this.#timeout = transitions.inputNumber({ type: "timeout" });
    this.#spontaneousInputs = spontaneous.map((input) => transitions.inputNumber(input));
    this.#time = limits.settings.some(makesPromises) ? transitions.inputNumber({ type: "time" }) : NO_INPUT;
  }

  /** Writes the initial state to `next`. */
  begin(hosts: readonly Host[]): void {
    hosts.forEach((host, i) => this.next[i] = this.transitions.hostNumber(host));
    this.next[this.nodes] = this.ghosts.intern(EMPTY_HISTORY);
    this.next[this.nodes + 1] = this.budgets.initial();
    this.length = this.nodes + 2;
  }

  /** Visits the successors of the state in the first `length` words, stopping at a violation. */
  expand(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    this.#visitDeliveries(words, length, visit);
    if (this.#isStopped) return;
    this.#visitLocalInputs(words, length, visit);
    if (this.#isStopped) return;
    if (this.limits.disconnects === "seen") this.#visitResets(words, length, visit);
    if (this.#isStopped) return;
    if (this.#time !== NO_INPUT && this.#passTime(words, length)) visit(encodeAction(this.#time, 0, MODE.plain));
    if (this.#isStopped) return;
    const mayCrash = this.budgets.spend(words[this.nodes + 1], "crashes") !== EXHAUSTED;
    if (mayCrash && !this.limits.delayedWrites) this.#visitInterruptions(words, length, visit);
  }

  get #isStopped(): boolean {
    return this.violation !== null;
  }

  // Each message in flight may be lost, arrive, or arrive and also stay in flight.
  #visitDeliveries(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    const { nodes } = this;
    const budgets = words[nodes + 1];
    const duplicated = this.budgets.spend(budgets, "duplicates");
    const dropped = this.budgets.spend(budgets, "drops");
    for (let at = nodes + 2; at < length; at++) {
      const message = words[at];
      if (at > nodes + 2 && words[at - 1] === message) continue; // a second copy has the same successors
      const node = this.transitions.to.items[message];
      if (dropped !== EXHAUSTED) {
        this.#dropMessage(words, length, at, dropped);
        visit(encodeAction(message, node, MODE.drop));
      }
      if (!this.#buildSuccessor(words, length, node, message, MODE.plain, at, budgets)) continue;
      visit(encodeAction(message, node, MODE.plain));
      if (this.#isStopped) return;
      if (duplicated !== EXHAUSTED) {
        this.#buildSuccessor(words, length, node, message, MODE.plain, NO_DELIVERY, duplicated);
        visit(encodeAction(message, node, MODE.duplicate));
      }
    }
  }

  // The inputs that are not messages: timeouts, completed work, requests and faults.
  #visitLocalInputs(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    const { nodes } = this;
    const budgets = words[nodes + 1];
    const timedOut = this.budgets.spend(budgets, "timeouts");
    for (let node = 0; node < nodes; node++) {
      for (const input of this.#spontaneousInputs) {
        const after = input === this.#timeout ? timedOut : budgets;
        if (after === EXHAUSTED) continue;
        if (!this.#buildSuccessor(words, length, node, input, MODE.plain, NO_DELIVERY, after)) continue;
        visit(encodeAction(input, node, MODE.plain));
        if (this.#isStopped) return;
      }
      for (const offer of this.budgets.enabledInputs(budgets)) {
        if (!this.#isEnabled(words[node], offer)) continue;
        if (!this.#buildSuccessor(words, length, node, offer.input, MODE.plain, NO_DELIVERY, offer.left, offer.read)) {
          continue;
        }
        visit(encodeAction(offer.input, node, MODE.plain));
        if (this.#isStopped) return;
      }
    }
  }

  // Visits the states after a reset between a leader and each other node. The leader sends no message in response.
  #visitResets(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    const { nodes, transitions } = this;
    const budgets = this.budgets.spend(words[nodes + 1], "unreachable");
    if (budgets === EXHAUSTED) return;
    for (let leader = 0; leader < nodes; leader++) {
      if (transitions.leads.items[words[leader]] === 0) continue;
      for (let follower = 0; follower < nodes; follower++) {
        if (follower === leader) continue;
        const input = transitions.inputNumber({ type: "reset", leader: leader + 1, follower: follower + 1 });
        if (!this.#buildSuccessor(words, length, follower, input, MODE.plain, NO_DELIVERY, budgets)) continue;
        const transition = transitions.of(words[leader], input, MODE.plain);
        this.next[leader] = transitions.next.items[transition];
        this.#updateHistory(transition);
        visit(encodeAction(input, follower, MODE.plain));
        if (this.#isStopped) return;
      }
    }
  }

  // Writes the state after time has passed on every host to `next`, and returns whether it differs. No message is sent.
  #passTime(words: Int32Array, length: number): boolean {
    const { next, transitions } = this;
    next.set(words.subarray(0, length));
    this.length = length;
    this.changed = NO_HOST;
    let isDifferent = false;
    for (let node = 0; node < this.nodes; node++) {
      const transition = transitions.of(words[node], this.#time, MODE.plain);
      next[node] = transitions.next.items[transition];
      this.#updateHistory(transition);
      isDifferent ||= !transitions.isIdle(transition);
    }
    return isDifferent;
  }

  // Any input may be followed by a crash before its write is durable. If no message has left the node by then, the result is
  // the same as after a crash alone, with the input message still in flight.
  #visitInterruptions(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    const budgets = words[this.nodes + 1];
    const crashed = this.budgets.spend(budgets, "crashes");
    for (let at = this.nodes + 2; at < length; at++) {
      const message = words[at];
      if (at > this.nodes + 2 && words[at - 1] === message) continue;
      const node = this.transitions.to.items[message];
      if (!this.#buildSuccessor(words, length, node, message, MODE.interrupted, at, crashed)) continue;
      visit(encodeAction(message, node, MODE.interrupted));
      if (this.#isStopped) return;
    }
    for (let node = 0; node < this.nodes; node++) {
      for (const input of this.#spontaneousInputs) {
        const after = input === this.#timeout ? this.budgets.spend(crashed, "timeouts") : crashed;
        if (
          after === EXHAUSTED || !this.#buildSuccessor(words, length, node, input, MODE.interrupted, NO_DELIVERY, after)
        ) continue;
        visit(encodeAction(input, node, MODE.interrupted));
        if (this.#isStopped) return;
      }
      for (const offer of this.budgets.enabledInputs(crashed)) {
        if (offer.read > 0 || !this.#isEnabled(words[node], offer)) continue;
        if (!this.#buildSuccessor(words, length, node, offer.input, MODE.interrupted, NO_DELIVERY, offer.left)) {
          continue;
        }
        visit(encodeAction(offer.input, node, MODE.interrupted));
        if (this.#isStopped) return;
      }
    }
  }

  #isEnabled(host: number, { leadersOnly }: EnabledInput): boolean {
    return !leadersOnly || this.transitions.leads.items[host] === 1;
  }

  // Writes to `next` the state after host `node` has taken `input`. The message at `deliveredAt` leaves the network, `budgets` are
  // the new budgets, and `read` is the number of a read that starts. Returns false if nothing changes or a bound is exceeded.
  #buildSuccessor(
    words: Int32Array,
    length: number,
    node: number,
    input: number,
    mode: RunMode,
    deliveredAt: number,
    budgets: number,
    read = 0,
  ): boolean {
    const { transitions, nodes, next } = this;
    const host = words[node];
    const transition = transitions.of(host, input, mode);
    // With an `inFlight` limit, delivering a message that has no effect still frees a slot on its link.
    const makesRoom = deliveredAt !== NO_DELIVERY && this.limits.inFlight !== Infinity;
    const hasNoEffect = transitions.isIdle(transition) ||
      (mode === MODE.interrupted && !transitions.hasVisibleEffect(transition));
    if (hasNoEffect && !makesRoom) return false;
    const after = transitions.next.items[transition];
    if (transitions.nodeTerm.items[after] > this.limits.terms) return false;
    for (let i = 0; i < nodes; i++) next[i] = words[i];
    next[node] = after;
    next[nodes] = words[nodes];
    if (read > 0) next[nodes] = this.ghosts.intern(withRead(this.ghosts.at(words[nodes]), read));
    if (transitions.special[transition] !== null) this.#updateHistory(transition);
    next[nodes + 1] = budgets;
    this.changed = node;
    this.length = this.#merge(words, length, deliveredAt, node, after, transition);
    return true;
  }

  #dropMessage(words: Int32Array, length: number, at: number, budgets: number): void {
    const { next, nodes } = this;
    for (let i = 0; i < at; i++) next[i] = words[i];
    for (let i = at + 1; i < length; i++) next[i - 1] = words[i];
    next[nodes + 1] = budgets;
    this.changed = NO_HOST;
    this.length = length - 1;
  }

  // Merges the newly sent messages with those in flight, omitting the one at index `deliveredAt` and any stale ones.
  #merge(
    words: Int32Array,
    length: number,
    deliveredAt: number,
    node: number,
    after: number,
    transition: number,
  ): number {
    const { transitions, next, nodes } = this;
    const sent = transitions.sent.items;
    let from = transitions.sentFrom.items[transition];
    const until = transitions.sentFrom.items[transition + 1];
    const to = transitions.to.items;
    const hasHostChanged = after !== words[node];
    const link = this.limits.ordered && deliveredAt !== NO_DELIVERY
      ? transitions.link.items[words[deliveredAt]]
      : NO_LINK;
    let out = nodes + 2;
    for (let at = nodes + 2; at < length; at++) {
      const message = words[at];
      const isOvertaken = at < deliveredAt && transitions.link.items[message] === link; // a FIFO link then loses it
      if (at === deliveredAt || isOvertaken) continue;
      if (hasHostChanged && to[message] === node && transitions.isStale(message, after)) continue;
      next[out++] = message;
    }
    while (from < until) out = this.#insertMessage(out, sent[from++]);
    return out;
  }

  // Inserts a message into the sorted in-flight messages, unless it is stale or its link is full.
  #insertMessage(out: number, message: number): number {
    const { transitions, next, nodes, limits: { inFlight } } = this;
    const to = transitions.to.items[message];
    if (to < 0 || to >= nodes || transitions.isStale(message, next[to])) return out;
    if (inFlight !== Infinity && this.#countOnLink(next, out, message) >= inFlight) return out;
    let at = out;
    while (at > nodes + 2 && transitions.sortsAfter(next[at - 1], message)) {
      next[at] = next[at - 1];
      at--;
    }
    next[at] = message;
    return out + 1;
  }

  #countOnLink(words: Int32Array, length: number, message: number): number {
    const { link } = this.transitions;
    let count = 0;
    for (let at = this.nodes + 2; at < length; at++) if (link.items[words[at]] === link.items[message]) count++;
    return count;
  }

  #updateHistory(transition: number): void {
    const outcome = this.transitions.special[transition];
    if (outcome === null) return;
    if (outcome.violation !== null) {
      this.violation = outcome.violation;
      return;
    }
    const { next, nodes } = this;
    const ghost = next[nodes];
    const known = this.#historyAfter.get(ghost, transition);
    if (known !== UNKNOWN) {
      next[nodes] = known;
      return;
    }
    for (let i = 0; i < nodes; i++) this.#hosts[i] = this.transitions.hosts.at(next[i]);
    try {
      const before = this.ghosts.at(ghost);
      const after = updateHistory(before, outcome, this.#hosts);
      next[nodes] = this.ghosts.intern(after);
      // A new commit is checked against the disks of the other nodes, which differ from state to state.
      if (after.committed.length === before.committed.length) this.#historyAfter.set(ghost, transition, next[nodes]);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      this.violation = error;
    }
  }

  /** Checks that no lease overlaps a later leader, and records any violation. */
  checkLeases(): void {
    const { next, nodes, transitions } = this;
    if (this.#time === NO_INPUT) return;
    try {
      assertOneLease(
        Array.from({ length: nodes }, (_, i) => this.#withBindingLease(transitions.hosts.at(next[i]).node)),
      );
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      this.violation ??= error;
    }
  }

  // Where leaders do not see resets, a lease of short promises may overlap a successor, unless it would serve a read.
  #withBindingLease(node: Node): Node {
    if (this.limits.disconnects !== "unseen" || node.role !== "leader") return node;
    if (!asksForShortPromises(node) || leaseMs(node) === 0) return node;
    const [, outbox] = this.transitions.rules.step(node, { type: "LeaseRead", ticket: 0, elapsedMs: 0 });
    return outbox.length > 0 ? node : { ...node, own: { ...node.own, lease: NO_LEASE } };
  }

  /**
   * Checks Log Matching between the changed host and all others, and records any violation. `names` is the permutation
   * applied since the change.
   */
  checkLogs(names: Permutation): void {
    const { next, nodes, transitions } = this;
    if (this.changed === NO_HOST) return;
    const changed = names[this.changed] - 1;
    const log = transitions.log.items[next[changed]];
    for (let i = 0; i < nodes; i++) {
      const other = transitions.log.items[next[i]];
      if (other === log || this.#matchingLogs.get(log, other) !== UNKNOWN) continue;
      const host = transitions.hosts.at(next[changed]);
      const otherHost = transitions.hosts.at(next[i]);
      try {
        assertLogsMatch(host.id, host.node.log, otherHost.id, otherHost.node.log);
      } catch (error) {
        if (!(error instanceof Violation)) throw error;
        this.violation = error;
        return;
      }
      this.#matchingLogs.set(log, other, 1);
    }
  }
}
