// A cluster without faults, on which `recovery.ts` runs its fixed schedule. Every write completes at once, and messages arrive in
// order. The schedule runs from very many states, so all steps go through a memoized table (`transitions.ts`).
import { type NodeId, proposal } from "../../../core/entry.ts";
import { isPromised } from "../../../core/lease.ts";
import type { Leader, Node } from "../../../core/node.ts";
import type { Host } from "../../host/pure_host.ts";
import type { Input } from "./input.ts";
import type { HostRules } from "./host_outcome.ts";
import { Transitions } from "./transitions.ts";
import { MODE } from "./action.ts";

/** The maximum number of messages that one input may cause. */
const MAX_MESSAGES = 1_000;

/** Stands for the host of a node that is down. */
export const DOWN = -1;

export const INPUTS = {
  timeout: { type: "timeout" },
  leaderTimeout: { type: "leaderTimeout" },
  beat: { type: "beat" },
  idle: { type: "idle" },
  time: { type: "time" },
  flush: { type: "flush" },
  apply: { type: "apply" },
  read: { type: "read", number: 99 },
  propose: { type: "propose", number: 99, proposal: proposal(Uint8Array.of(99)) },
} as const satisfies Record<string, Input>;

export class ScheduledCluster {
  /** Each node's host, as its number in `#transitions`, or `DOWN`. Assigning it restores an earlier state. */
  hosts: number[] = [];
  answeredReads = 0;
  readonly #transitions: Transitions;
  readonly #inputs: ReadonlyMap<Input, number>;
  /** The search passes the same few hosts in many combinations, and computing a host's key is slow. */
  readonly #hostNumbers = new Map<Host, number>();
  #inFlight: number[] = [];

  constructor(rules: HostRules) {
    this.#transitions = new Transitions(rules, { discardsStale: true });
    this.#inputs = new Map(Object.values(INPUTS).map((input) => [input, this.#transitions.inputNumber(input)]));
  }

  hostNumber(host: Host): number {
    const number = this.#hostNumbers.get(host) ?? this.#transitions.hostNumber(host);
    this.#hostNumbers.set(host, number);
    return number;
  }

  /** Drops all messages, and lets the running nodes complete their pending work. */
  begin(): void {
    this.#inFlight = [];
    for (const { id } of this.running()) this.#settle(id);
  }

  /** The leader with the highest term. */
  leader(): Leader | undefined {
    return this.running().filter((node) => node.role === "leader").sort((a, b) => b.term - a.term).at(0);
  }

  running(): Node[] {
    return this.hosts.filter((host) => host !== DOWN).map((host) => this.#transitions.hosts.at(host).node);
  }

  node(id: NodeId): Node {
    return this.#transitions.hosts.at(this.hosts[id - 1]).node;
  }

  runOnLeaders(input: Input): void {
    for (const { id, role } of this.running()) if (role === "leader") this.run(id, input);
  }

  /** Applies an input and delivers all messages that follow from it. */
  run(id: NodeId, input: Input): void {
    this.#applyInput(id, this.#inputId(input));
    this.#settle(id);
    this.deliver();
  }

  /** Lets time pass until the node's promise to a leaseholder has expired, or time changes nothing more. */
  outwaitPromise(id: NodeId): void {
    while (isPromised(this.node(id))) {
      if (!this.#applyInput(id, this.#inputId(INPUTS.time))) return;
    }
  }

  /** Delivers the messages in flight, including those that they cause. */
  deliver(): void {
    for (let count = 0; count < this.#inFlight.length; count++) {
      if (count === MAX_MESSAGES) throw new Error("the nodes exchange messages without end");
      const message = this.#inFlight[count];
      const id = this.#transitions.to.items[message] + 1;
      if ((this.hosts[id - 1] ?? DOWN) === DOWN) continue;
      this.#applyInput(id, message);
      this.#settle(id);
    }
    this.#inFlight = [];
  }

  #inputId(input: Input): number {
    return this.#inputs.get(input) ?? this.#transitions.inputNumber(input);
  }

  /** Completes all pending writes and applies. */
  #settle(id: NodeId): void {
    const { delayedWrites, delayedApplies } = this.#transitions.rules;
    while (true) {
      const hasFlushed = delayedWrites && this.#applyInput(id, this.#inputId(INPUTS.flush));
      const hasApplied = delayedApplies && this.#applyInput(id, this.#inputId(INPUTS.apply));
      if (!hasFlushed && !hasApplied) return;
    }
  }

  /** Applies one numbered input, and queues the messages that it sends. Returns whether it had any effect. */
  #applyInput(id: NodeId, input: number): boolean {
    const transitions = this.#transitions;
    const transition = transitions.of(this.hosts[id - 1], input, MODE.plain);
    const { violation = null, reads = [] } = transitions.special[transition] ?? {};
    if (violation !== null) throw violation;
    this.answeredReads += reads.length;
    const { sent, sentFrom, next } = transitions;
    for (let at = sentFrom.items[transition]; at < sentFrom.items[transition + 1]; at++) {
      this.#inFlight.push(sent.items[at]);
    }
    this.hosts[id - 1] = next.items[transition];
    return !transitions.isIdle(transition);
  }
}
