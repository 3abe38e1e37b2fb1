// Encodes cluster states as short integer arrays and generates their successors.
//
// A state consists of the interned hosts, history and remaining budgets, followed by the messages in flight in
// ascending order. With FIFO links, messages are sorted by link and then by send order.
import type { Proposal } from "../../../core/entry.ts";
import { asksForShortPromises, leaseMs, makesPromises } from "../../../core/lease.ts";
import type { Node } from "../../../core/node.ts";
import { NO_LEASE } from "../../../core/roles.ts";
import { assertLogsMatch, assertOneLease, Violation } from "../../checks/invariants/mod.ts";
import { encodeAction, type Input } from "./input.ts";
import type { Disconnects, Limits } from "./bounds.ts";
import { EMPTY_HISTORY, type Ghost, ghostKey, updateHistory, withRead } from "./ghost.ts";
import type { Host } from "../../host/pure_host.ts";
import { needsIdleAction } from "./host_key.ts";
import { Interner, PairTable, UNKNOWN } from "./tables.ts";
import { Budgets, type EnabledInput } from "./budgets.ts";
import type { Permutation } from "./permute.ts";
import type { Transitions } from "./transitions.ts";

/**
 * Called for each successor. `space.next` and `space.length` hold the state, and `action` is the action that led to it.
 */
export type SuccessorVisitor = (action: number) => void;

/** Generates the successors of encoded states. */
export class StateSpace {
  readonly nodes: number;
  readonly ghosts = new Interner<Ghost>(ghostKey);
  readonly offers: Budgets;
  /** The successor that is being visited. */
  readonly next = new Int32Array(4096);
  /** The used length of `next`. */
  length = 0;
  /** The index of the host that changed. */
  changed = 0;
  /** The violation found in the transition to the successor, or null. */
  violation: Violation | null = null;
  readonly #free: readonly number[];
  readonly #timeout: number;
  /** The input that lets time pass, or -1 if no node makes promises. */
  readonly #time: number;
  readonly #remembered = new PairTable();
  readonly #matching = new PairTable();
  readonly #hosts: Host[] = [];

  constructor(
    readonly limits: Limits & Disconnects,
    proposals: readonly Proposal[],
    readonly transitions: Transitions,
  ) {
    this.nodes = limits.nodes + limits.spares;
    this.offers = new Budgets(limits, proposals, (input) => transitions.inputNumber(input));
    const free: Input[] = [{ type: "timeout" }];
    if (limits.settings.some(needsIdleAction)) free.push({ type: "idle" });
    if (limits.delayedWrites) free.push({ type: "flush" });
    if (limits.delayedApplies) free.push({ type: "apply" });
    this.#timeout = transitions.inputNumber({ type: "timeout" });
    this.#free = free.map((input) => transitions.inputNumber(input));
    this.#time = limits.settings.some(makesPromises) ? transitions.inputNumber({ type: "time" }) : -1;
  }

  /** Writes the initial state to `next`. */
  begin(hosts: readonly Host[]): void {
    hosts.forEach((host, i) => this.next[i] = this.transitions.hostNumber(host));
    this.next[this.nodes] = this.ghosts.intern(EMPTY_HISTORY);
    this.next[this.nodes + 1] = this.offers.first();
    this.length = this.nodes + 2;
  }

  /** Visits the successors of the state in the first `length` words, stopping at a violation. */
  expand(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    const { nodes } = this;
    const left = words[nodes + 1];
    const duplicated = this.offers.spend(left, "duplicates");
    const timedOut = this.offers.spend(left, "timeouts");
    const dropped = this.offers.spend(left, "drops");
    for (let at = nodes + 2; at < length; at++) {
      const message = words[at];
      if (at > nodes + 2 && words[at - 1] === message) continue;
      const node = this.transitions.to.items[message];
      if (dropped >= 0) {
        this.#lose(words, length, at, dropped);
        visit(encodeAction(message, node, 3));
      }
      if (this.#buildSuccessor(words, length, node, message, false, at, left)) {
        visit(encodeAction(message, node, 0));
        if (this.violation !== null) return;
        if (duplicated >= 0) {
          this.#buildSuccessor(words, length, node, message, false, -1, duplicated);
          visit(encodeAction(message, node, 1));
        }
      }
    }
    for (let node = 0; node < nodes; node++) {
      for (const input of this.#free) {
        const after = input === this.#timeout ? timedOut : left;
        if (after < 0) continue;
        if (this.#buildSuccessor(words, length, node, input, false, -1, after)) visit(encodeAction(input, node, 0));
        if (this.violation !== null) return;
      }
      for (const offer of this.offers.of(left)) {
        if (!this.#isEnabled(words[node], offer)) continue;
        if (!this.#buildSuccessor(words, length, node, offer.input, false, -1, offer.left, offer.read)) continue;
        visit(encodeAction(offer.input, node, 0));
        if (this.violation !== null) return;
      }
    }
    if (this.limits.disconnects === "seen") this.#reset(words, length, visit);
    if (this.violation !== null) return;
    if (this.#time >= 0 && this.#passTime(words, length)) visit(encodeAction(this.#time, 0, 0));
    if (this.violation !== null) return;
    if (!this.limits.delayedWrites && this.offers.spend(left, "crashes") >= 0) this.#interrupt(words, length, visit);
  }

  // Visits the states after a reset between a leader and each other node. The leader sends no message in response.
  #reset(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    const { nodes, transitions } = this;
    const left = this.offers.spend(words[nodes + 1], "unreachable");
    if (left < 0) return;
    for (let leader = 0; leader < nodes; leader++) {
      if (transitions.leads.items[words[leader]] === 0) continue;
      for (let follower = 0; follower < nodes; follower++) {
        if (follower === leader) continue;
        const input = transitions.inputNumber({ type: "reset", leader: leader + 1, follower: follower + 1 });
        if (!this.#buildSuccessor(words, length, follower, input, false, -1, left)) continue;
        const transition = transitions.of(words[leader], input, false);
        this.next[leader] = transitions.next.items[transition];
        this.#remember(transition);
        visit(encodeAction(input, follower, 0));
        if (this.violation !== null) return;
      }
    }
  }

  // Writes the state after time has passed on every host to `next`, and returns whether it differs. No message is sent.
  #passTime(words: Int32Array, length: number): boolean {
    const { next, transitions } = this;
    next.set(words.subarray(0, length));
    this.length = length;
    this.changed = -1;
    let isDifferent = false;
    for (let node = 0; node < this.nodes; node++) {
      const transition = transitions.of(words[node], this.#time, false);
      next[node] = transitions.next.items[transition];
      this.#remember(transition);
      isDifferent ||= !transitions.isIdle(transition);
    }
    return isDifferent;
  }

  // Any input may be followed by a crash before its write is durable. If no message has left the node by then, the result is
  // the same as after a crash alone, with the input message still in flight.
  #interrupt(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    const left = words[this.nodes + 1];
    const crashed = this.offers.spend(left, "crashes");
    for (let at = this.nodes + 2; at < length; at++) {
      const message = words[at];
      if (at > this.nodes + 2 && words[at - 1] === message) continue;
      const node = this.transitions.to.items[message];
      if (!this.#buildSuccessor(words, length, node, message, true, at, crashed)) continue;
      visit(encodeAction(message, node, 2));
      if (this.violation !== null) return;
    }
    for (let node = 0; node < this.nodes; node++) {
      for (const input of this.#free) {
        const after = input === this.#timeout ? this.offers.spend(crashed, "timeouts") : crashed;
        if (after < 0 || !this.#buildSuccessor(words, length, node, input, true, -1, after)) continue;
        visit(encodeAction(input, node, 2));
        if (this.violation !== null) return;
      }
      for (const offer of this.offers.of(crashed)) {
        if (offer.read > 0 || !this.#isEnabled(words[node], offer)) continue;
        if (!this.#buildSuccessor(words, length, node, offer.input, true, -1, offer.left)) continue;
        visit(encodeAction(offer.input, node, 2));
        if (this.violation !== null) return;
      }
    }
  }

  #isEnabled(host: number, { leadersOnly }: EnabledInput): boolean {
    return !leadersOnly || this.transitions.leads.items[host] === 1;
  }

  // Writes the successor to `next`. Returns false if nothing changes or a bound is exceeded.
  #buildSuccessor(
    words: Int32Array,
    length: number,
    node: number,
    input: number,
    interrupted: boolean,
    without: number,
    left: number,
    read = 0,
  ): boolean {
    const { transitions, nodes, next } = this;
    const host = words[node];
    const transition = transitions.of(host, input, interrupted);
    // With an `inFlight` limit, delivering a message that has no effect still frees a slot on its link.
    const makesRoom = without >= 0 && this.limits.inFlight !== Infinity;
    if (!makesRoom && (transitions.isIdle(transition) || (interrupted && !transitions.hasVisibleEffect(transition)))) {
      return false;
    }
    const after = transitions.next.items[transition];
    if (transitions.nodeTerm.items[after] > this.limits.terms) return false;
    for (let i = 0; i < nodes; i++) next[i] = words[i];
    next[node] = after;
    next[nodes] = words[nodes];
    if (read > 0) next[nodes] = this.ghosts.intern(withRead(this.ghosts.at(words[nodes]), read));
    if (transitions.special[transition] !== null) this.#remember(transition);
    next[nodes + 1] = left;
    this.changed = node;
    this.length = this.#merge(words, length, without, node, after, transition);
    return true;
  }

  #lose(words: Int32Array, length: number, at: number, left: number): void {
    const { next, nodes } = this;
    for (let i = 0; i < at; i++) next[i] = words[i];
    for (let i = at + 1; i < length; i++) next[i - 1] = words[i];
    next[nodes + 1] = left;
    this.changed = -1;
    this.length = length - 1;
  }

  // Merges the newly sent messages with those in flight, omitting the one at index `without` and any stale ones.
  #merge(words: Int32Array, length: number, without: number, node: number, after: number, transition: number): number {
    const { transitions, next, nodes } = this;
    const sent = transitions.sent.items;
    let from = transitions.sentFrom.items[transition];
    const until = transitions.sentFrom.items[transition + 1];
    const to = transitions.to.items;
    const moved = after !== words[node];
    const link = this.limits.ordered && without >= 0 ? transitions.link.items[words[without]] : -1;
    let out = nodes + 2;
    for (let at = nodes + 2; at < length; at++) {
      const message = words[at];
      if (at === without || (at < without && transitions.link.items[message] === link)) continue; // delivered or overtaken
      if (moved && to[message] === node && transitions.isStale(message, after)) continue;
      next[out++] = message;
    }
    while (from < until) out = this.#put(out, sent[from++]);
    return out;
  }

  // Inserts a message into the sorted in-flight messages, unless it is stale or its link is full.
  #put(out: number, message: number): number {
    const { transitions, next, nodes, limits: { inFlight } } = this;
    const to = transitions.to.items[message];
    if (to < 0 || to >= nodes || transitions.isStale(message, next[to])) return out;
    if (inFlight !== Infinity && this.#onLink(next, out, message) >= inFlight) return out;
    let at = out;
    while (at > nodes + 2 && transitions.sortsAfter(next[at - 1], message)) {
      next[at] = next[at - 1];
      at--;
    }
    next[at] = message;
    return out + 1;
  }

  #onLink(words: Int32Array, length: number, message: number): number {
    const { link } = this.transitions;
    let count = 0;
    for (let at = this.nodes + 2; at < length; at++) if (link.items[words[at]] === link.items[message]) count++;
    return count;
  }

  #remember(transition: number): void {
    const outcome = this.transitions.special[transition];
    if (outcome === null) return;
    if (outcome.violation !== null) {
      this.violation = outcome.violation;
      return;
    }
    const { next, nodes } = this;
    const ghost = next[nodes];
    const known = this.#remembered.get(ghost, transition);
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
      if (after.committed.length === before.committed.length) this.#remembered.set(ghost, transition, next[nodes]);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      this.violation = error;
    }
  }

  /** Checks that no lease overlaps a later leader, and records any violation. */
  checkLeases(): void {
    const { next, nodes, transitions } = this;
    if (this.#time < 0) return;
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
    if (this.changed < 0) return;
    const changed = names[this.changed] - 1;
    const log = transitions.log.items[next[changed]];
    for (let i = 0; i < nodes; i++) {
      const other = transitions.log.items[next[i]];
      if (other === log || this.#matching.get(log, other) !== UNKNOWN) continue;
      const one = transitions.hosts.at(next[changed]);
      const another = transitions.hosts.at(next[i]);
      try {
        assertLogsMatch(one.id, one.node.log, another.id, another.node.log);
      } catch (error) {
        if (!(error instanceof Violation)) throw error;
        this.violation = error;
        return;
      }
      this.#matching.set(log, other, 1);
    }
  }
}
