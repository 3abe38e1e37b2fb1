// Encodes cluster states as short integer arrays, and computes the state after one input.
//
// With n nodes, the words of a state are:
//
//   0 … n-1   the interned hosts
//   n         the interned history (`ghost.ts`)
//   n+1       the interned remaining budgets (`budgets.ts`)
//   n+2 …     the messages in flight, in ascending order. With FIFO links, they are sorted by link and then by send order.
//
// This is the search's hot path. So it allocates nothing: each successor is written to the same buffer, `next`.
import { Violation } from "../../checks/invariants/mod.ts";
import { MODE } from "./action.ts";
import type { Disconnects, Limits } from "./bounds.ts";
import { type Ghost, ghostKey, updateHistory, withRead } from "./ghost.ts";
import type { Host } from "../../host/pure_host.ts";
import { Interner, PairTable, UNKNOWN } from "./tables.ts";
import type { RunMode, Transitions } from "./transitions.ts";

/** In place of the position of the message that leaves the network. */
export const NO_DELIVERY = -1;

/** In place of the index of the host that has changed, if none has or several have. */
export const NO_HOST = -1;

const NO_LINK = -1;

/** Writes one successor at a time into `next`. `StateSpace` extends this class, and decides which successors exist. */
export class SuccessorBuffer {
  readonly nodes: number;
  readonly ghosts = new Interner<Ghost>(ghostKey);
  /** The successor that is being visited. */
  readonly next = new Int32Array(4096);
  /** The used length of `next`. */
  length = 0;
  /** The index of the host that changed, or `NO_HOST`. */
  changed = 0;
  /** The violation found in the transition to the successor, or null. */
  violation: Violation | null = null;
  /** Memoizes the history after each pair of history and transition. */
  readonly #historyAfter = new PairTable();
  /** A reused array for the hosts of `next`. */
  readonly #hosts: Host[] = [];

  constructor(readonly limits: Limits & Disconnects, readonly transitions: Transitions) {
    this.nodes = limits.nodes + limits.spares;
  }

  /**
   * Writes the state after host `node` has taken `input`. The message at `deliveredAt` leaves the network, `budgets` are the
   * new budgets, and `read` is the number of a read that starts. Returns false if nothing changes or a bound is exceeded.
   */
  protected build(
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
    // If an interrupted input has sent nothing, the result is that of a crash alone, which is visited anyway.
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
    this.length = this.#addSent(this.#copyInFlight(words, length, deliveredAt, node), transition);
    return true;
  }

  /** Writes the state after every host has taken `input`, which must send no message. Returns whether the state differs. */
  protected buildOnAllHosts(words: Int32Array, length: number, input: number): boolean {
    this.next.set(words.subarray(0, length));
    this.length = length;
    this.changed = NO_HOST;
    let isDifferent = false;
    for (let node = 0; node < this.nodes; node++) {
      const transition = this.applyAlso(node, input);
      isDifferent ||= !this.transitions.isIdle(transition);
    }
    return isDifferent;
  }

  /** Gives one more host of `next` an input, which must send no message. Returns the transition. */
  protected applyAlso(node: number, input: number): number {
    const transition = this.transitions.of(this.next[node], input, MODE.plain);
    this.next[node] = this.transitions.next.items[transition];
    this.#updateHistory(transition);
    return transition;
  }

  /** Writes the state without the message at position `at`. */
  protected buildWithoutMessage(words: Int32Array, length: number, at: number, budgets: number): void {
    const { next, nodes } = this;
    for (let i = 0; i < at; i++) next[i] = words[i];
    for (let i = at + 1; i < length; i++) next[i - 1] = words[i];
    next[nodes + 1] = budgets;
    this.changed = NO_HOST;
    this.length = length - 1;
  }

  /** Copies the messages in flight, except the one at `deliveredAt` and those that `node` now ignores. Returns the new length. */
  #copyInFlight(words: Int32Array, length: number, deliveredAt: number, node: number): number {
    const { transitions, next, nodes } = this;
    const to = transitions.to.items;
    const links = transitions.link.items;
    const hasHostChanged = next[node] !== words[node];
    const fifoLink = this.limits.ordered && deliveredAt !== NO_DELIVERY ? links[words[deliveredAt]] : NO_LINK;
    let out = nodes + 2;
    for (let at = nodes + 2; at < length; at++) {
      const message = words[at];
      const isOvertaken = at < deliveredAt && links[message] === fifoLink; // a FIFO link then loses it
      if (at === deliveredAt || isOvertaken) continue;
      if (hasHostChanged && to[message] === node && transitions.isStale(message, next[node])) continue;
      next[out] = message;
      out++;
    }
    return out;
  }

  /** Adds the messages that `transition` sends to a state of this length. Returns the new length. */
  #addSent(length: number, transition: number): number {
    const { sent, sentFrom } = this.transitions;
    const until = sentFrom.items[transition + 1];
    let out = length;
    for (let at = sentFrom.items[transition]; at < until; at++) out = this.#insertMessage(out, sent.items[at]);
    return out;
  }

  /** Inserts a message into the sorted in-flight messages, unless it is stale or its link is full. Returns the new length. */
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
}
