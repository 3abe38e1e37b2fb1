// A liveness check: from any state, after dropping all messages and without further faults, the cluster must elect a
// leader and apply a command on every member, within three turns of each node.
//
// The bounded search runs out of terms, so this check runs one fixed schedule instead: nodes campaign in turn, most
// up-to-date log first, and messages arrive in order. The property tests check the same with real timeouts.
//
// Corrupt nodes stay corrupt, and lost entries stay lost. Raft then needs a quorum of intact voters, and no more.
import { isFit } from "../../../core/campaign.ts";
import { proposal } from "../../../core/entry.ts";
import { isPromised } from "../../../core/lease.ts";
import type { Node } from "../../../core/node.ts";
import { voteResult } from "../../../core/quorum.ts";
import type { Host } from "../../runtime/host/host.ts";
import type { Input } from "./input.ts";
import type { HostRules } from "./host_outcome.ts";
import { Transitions } from "./transitions.ts";

/** The maximum number of messages delivered between two campaigns. */
const MAX_MESSAGES = 1_000;

/** A node may need a turn to learn of each half of a joint change, and one to win. */
const MAX_TURNS = 3;

/** Whether the nodes without corrupt state or lost entries are a quorum of every configuration in use. */
export function hasIntactQuorum(nodes: readonly Node[]): boolean {
  const intact = new Set(nodes.filter(isFit).map(({ id }) => id));
  return nodes.every(({ configuration }) =>
    voteResult(configuration, configuration.members.map((id) => intact.has(id))) === "won"
  );
}

export class RecoveryCheck {
  readonly #transitions: Transitions;
  #hosts: number[] = [];
  #inFlight: number[] = [];

  constructor(rules: HostRules) {
    this.#transitions = new Transitions(rules, true);
  }

  /** Returns null if the hosts recover, otherwise the reason why they do not. */
  failureOf(hosts: readonly Host[]): string | null {
    this.#hosts = hosts.map((host) => this.#transitions.hostNumber(host));
    this.#inFlight = [];
    try {
      hosts.forEach((_, node) => this.#settle(node));
      if (this.#serves() || this.#campaigns()) return null;
      const nodes = this.#hosts.map((_, node) => this.#host(node).node);
      return hasIntactQuorum(nodes) ? "no node can be elected and commit a command" : null;
    } catch (error) {
      if (error instanceof Error) return error.message;
      throw error;
    }
  }

  #campaigns(): boolean {
    const positions = this.#hosts.map((_, node) => node);
    for (let attempt = 0; attempt < MAX_TURNS * positions.length; attempt++) {
      positions.sort((a, b) => this.#rank(b) - this.#rank(a) || a - b);
      if (this.#winsTurn(positions[attempt % positions.length])) return true;
    }
    return false;
  }

  // The node campaigns until it reaches a term in which nobody can have voted yet, or stops advancing.
  #winsTurn(node: number): boolean {
    const termOf = (node: number): number => this.#host(node).node.term;
    const highest = Math.max(...this.#hosts.map((_, node) => termOf(node)));
    for (let before = -1; before < termOf(node) && termOf(node) <= highest;) {
      before = termOf(node);
      this.#expireLeases();
      this.#stepAndSettle(node, { type: "timeout" });
      this.#deliver();
      if (this.#serves()) return true;
    }
    return false;
  }

  // Expires leases and makes leaders fail their quorum check.
  #expireLeases(): void {
    this.#hosts.forEach((_, node) => {
      const { options } = this.#host(node).node;
      while (isPromised(this.#host(node).node) && this.#take(node, { type: "time" }));
      if (!options.checkQuorum) return;
      this.#stepAndSettle(node, { type: "checkQuorum" });
      this.#stepAndSettle(node, { type: "checkQuorum" });
      this.#stepAndSettle(node, { type: "idle" });
    });
    this.#inFlight = [];
  }

  // Whether a leader commits a command that all members apply.
  #serves(): boolean {
    const leader = this.#leader();
    if (leader < 0) return false;
    this.#stepAndSettle(leader, { type: "propose", number: 99, proposal: proposal(Uint8Array.of(99)) });
    this.#deliver();
    for (let beat = 0; beat < 3; beat++) {
      this.#stepAndSettle(leader, { type: "beat" });
      this.#deliver();
    }
    const { node } = this.#host(leader);
    const { last } = node.log;
    return node.role === "leader" && last.term === node.term && node.configuration.members.every((id) => {
      const host = this.#hosts[id - 1] === undefined ? null : this.#host(id - 1);
      return host === null || (host.machine.index === last.index && host.machine.term === last.term);
    });
  }

  #leader(): number {
    let found = -1;
    this.#hosts.forEach((_, node) => {
      const { role, term } = this.#host(node).node;
      if (role === "leader" && (found < 0 || term > this.#host(found).node.term)) found = node;
    });
    return found;
  }

  #rank(node: number): number {
    const { last } = this.#host(node).node.log;
    return last.term * 1_000 + last.index;
  }

  #host(node: number): Host {
    return this.#transitions.hosts.at(this.#hosts[node]);
  }

  #deliver(): void {
    const { inputs, to } = this.#transitions;
    for (let count = 0; count < MAX_MESSAGES && this.#inFlight.length > 0; count++) {
      const [message] = this.#inFlight.splice(0, 1);
      const node = to.items[message];
      if (node >= 0 && node < this.#hosts.length) this.#stepAndSettle(node, inputs.at(message));
    }
  }

  #stepAndSettle(node: number, input: Input): void {
    this.#take(node, input);
    this.#settle(node);
  }

  // Completes all pending writes and applies.
  #settle(node: number): void {
    const { delayedWrites, delayedApplies } = this.#transitions.rules;
    if (!delayedWrites && !delayedApplies) return;
    let moved = true;
    while (moved) {
      const flushed = delayedWrites && this.#take(node, { type: "flush" });
      moved = (delayedApplies && this.#take(node, { type: "apply" })) || flushed;
    }
  }

  #take(node: number, input: Input): boolean {
    const transitions = this.#transitions;
    const transition = transitions.of(this.#hosts[node], transitions.inputNumber(input), false);
    const violation = transitions.special[transition]?.violation ?? null;
    if (violation !== null) throw violation;
    const { sent, sentFrom, next } = transitions;
    for (let at = sentFrom.items[transition]; at < sentFrom.items[transition + 1]; at++) {
      this.#inFlight.push(sent.items[at]);
    }
    this.#hosts[node] = next.items[transition];
    return !transitions.isIdle(transition);
  }
}
