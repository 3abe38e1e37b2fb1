// Enumerates the successors of a state: every delivery, timeout, request and fault that the remaining budgets allow.
//
// A state is the first `length` elements of `words`. With n nodes, word n+1 has its budgets, and the words from n+2 on are its
// messages in flight (`successor_buffer.ts`). This is the search's hot path, so it allocates nothing.
import type { Proposal } from "../../../core/entry.ts";
import { makesPromises } from "../../../core/lease.ts";
import type { Input } from "./input.ts";
import { encodeAction, MODE } from "./action.ts";
import type { Disconnects, Limits } from "./bounds.ts";
import { EMPTY_HISTORY } from "./ghost.ts";
import type { Host } from "../../host/pure_host.ts";
import { needsIdleAction } from "./host_key.ts";
import { Budgets, type EnabledInput, EXHAUSTED } from "./budgets.ts";
import type { RunMode, Transitions } from "./transitions.ts";
import { NO_DELIVERY, SuccessorBuffer } from "./successor_buffer.ts";

/**
 * Called for each successor. `space.next` and `space.length` hold the state, and `action` is the action that led to it.
 */
export type SuccessorVisitor = (action: number) => void;

/** Generates the successors of encoded states. */
export class StateSpace extends SuccessorBuffer {
  readonly budgets: Budgets;
  readonly #spontaneousInputs: readonly number[];
  readonly #timeout: number;
  /** The input that lets time pass, or null if no node makes promises. */
  readonly #time: number | null;

  constructor(
    limits: Limits & Disconnects,
    proposals: readonly Proposal[],
    transitions: Transitions,
  ) {
    super(limits, transitions);
    this.budgets = new Budgets(limits, proposals, (input) => transitions.inputNumber(input));
    const spontaneous: Input[] = [{ type: "timeout" }];
    if (limits.settings.some(needsIdleAction)) spontaneous.push({ type: "idle" });
    if (limits.delayedWrites) spontaneous.push({ type: "flush" });
    if (limits.delayedApplies) spontaneous.push({ type: "apply" });
    this.#timeout = transitions.inputNumber({ type: "timeout" });
    this.#spontaneousInputs = spontaneous.map((input) => transitions.inputNumber(input));
    this.#time = limits.settings.some(makesPromises) ? transitions.inputNumber({ type: "time" }) : null;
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
    const budgets = words[this.nodes + 1];
    this.#visitDeliveries(words, length, visit);
    if (this.#isStopped) return;
    this.#visitLocalInputs(words, length, MODE.plain, budgets, visit);
    if (this.#isStopped) return;
    if (this.limits.disconnects === "seen") this.#visitResets(words, length, visit);
    if (this.#isStopped) return;
    const time = this.#time;
    if (time !== null && this.buildOnAllHosts(words, length, time)) visit(encodeAction(time, 0, MODE.plain));
    if (this.#isStopped) return;

    // Any input may be followed by a crash before its write is durable. With delayed writes, a plain crash covers that.
    const crashed = this.budgets.spend(budgets, "crashes");
    if (crashed === EXHAUSTED || this.limits.delayedWrites) return;
    this.#visitInterruptedDeliveries(words, length, crashed, visit);
    if (!this.#isStopped) this.#visitLocalInputs(words, length, MODE.interrupted, crashed, visit);
  }

  get #isStopped(): boolean {
    return this.violation !== null;
  }

  /** Each message in flight may be lost, arrive, or arrive and also stay in flight. */
  #visitDeliveries(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    const { nodes } = this;
    const budgets = words[nodes + 1];
    const duplicated = this.budgets.spend(budgets, "duplicates");
    const dropped = this.budgets.spend(budgets, "drops");
    for (let at = nodes + 2; at < length; at++) {
      const message = words[at];
      if (this.#isSecondCopy(words, at)) continue;
      const node = this.transitions.to.items[message];
      if (dropped !== EXHAUSTED) {
        this.buildWithoutMessage(words, length, at, dropped);
        visit(encodeAction(message, node, MODE.drop));
      }
      if (!this.build(words, length, node, message, MODE.plain, at, budgets)) continue;
      visit(encodeAction(message, node, MODE.plain));
      if (this.#isStopped) return;
      if (duplicated !== EXHAUSTED) {
        this.build(words, length, node, message, MODE.plain, NO_DELIVERY, duplicated);
        visit(encodeAction(message, node, MODE.duplicate));
      }
    }
  }

  #visitInterruptedDeliveries(words: Int32Array, length: number, budgets: number, visit: SuccessorVisitor): void {
    for (let at = this.nodes + 2; at < length && !this.#isStopped; at++) {
      if (this.#isSecondCopy(words, at)) continue;
      const message = words[at];
      const node = this.transitions.to.items[message];
      if (!this.build(words, length, node, message, MODE.interrupted, at, budgets)) continue;
      visit(encodeAction(message, node, MODE.interrupted));
    }
  }

  /** A second copy of a message has the same successors as the first. */
  #isSecondCopy(words: Int32Array, at: number): boolean {
    return at > this.nodes + 2 && words[at - 1] === words[at];
  }

  /** The inputs that are not messages. */
  #visitLocalInputs(words: Int32Array, length: number, mode: RunMode, budgets: number, visit: SuccessorVisitor): void {
    const timedOut = this.budgets.spend(budgets, "timeouts");
    for (let node = 0; node < this.nodes; node++) {
      // Timeouts and completed work.
      for (const input of this.#spontaneousInputs) {
        const after = input === this.#timeout ? timedOut : budgets;
        if (after === EXHAUSTED || !this.build(words, length, node, input, mode, NO_DELIVERY, after)) continue;
        visit(encodeAction(input, node, mode));
        if (this.#isStopped) return;
      }
      this.#visitOffers(words, length, node, mode, budgets, visit);
      if (this.#isStopped) return;
    }
  }

  /** The requests and faults that the budgets allow on one node. */
  #visitOffers(
    words: Int32Array,
    length: number,
    node: number,
    mode: RunMode,
    budgets: number,
    visit: SuccessorVisitor,
  ): void {
    for (const offer of this.budgets.enabledInputs(budgets)) {
      if (!this.#isEnabled(words[node], offer, mode)) continue;
      if (!this.build(words, length, node, offer.input, mode, NO_DELIVERY, offer.left, offer.read)) continue;
      visit(encodeAction(offer.input, node, mode));
      if (this.#isStopped) return;
    }
  }

  /** Visits the states after a reset between a leader and each other node. The leader sends no message in response. */
  #visitResets(words: Int32Array, length: number, visit: SuccessorVisitor): void {
    const { nodes, transitions } = this;
    const budgets = this.budgets.spend(words[nodes + 1], "unreachable");
    if (budgets === EXHAUSTED) return;
    for (let leader = 0; leader < nodes; leader++) {
      if (transitions.leads.items[words[leader]] === 0) continue;
      for (let follower = 0; follower < nodes; follower++) {
        if (follower === leader) continue;
        const input = transitions.inputNumber({ type: "reset", leader: leader + 1, follower: follower + 1 });
        if (!this.build(words, length, follower, input, MODE.plain, NO_DELIVERY, budgets)) continue;
        this.applyAlso(leader, input);
        visit(encodeAction(input, follower, MODE.plain));
        if (this.#isStopped) return;
      }
    }
  }

  #isEnabled(host: number, { leadersOnly, read }: EnabledInput, mode: RunMode): boolean {
    if (read > 0 && mode === MODE.interrupted) return false;
    return !leadersOnly || this.transitions.leads.items[host] === 1;
  }
}
