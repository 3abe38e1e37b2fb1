// Hosts report each reducer step, start, crash and sent message to the run's observer. It passes them on to the invariant
// checks, the counters and the trace.
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { Message, PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Outbox, RoleChanged, RoleName } from "../../../../core/outbox.ts";
import * as O from "fp-ts/lib/Option.js";
import {
  type Check,
  type ClusterView,
  type HostView,
  type Recovered,
  Violation,
} from "../../../checks/invariants/mod.ts";
import { isInstance } from "../../../base/realm.ts";
import type { Trace } from "./trace.ts";
import { emptyFaultCounts, type FaultName } from "../../trials/faults.ts";
import type { Pair } from "./outcome.ts";

export interface ObserverParts {
  readonly checks: readonly Check[];
  readonly cluster: ClusterView;
  readonly trace?: Trace;
  readonly fail: (check: string, sentence: string) => void;
}

export class Observer {
  readonly counted = { steps: 0, elections: 0, commits: 0, snapshotsRestored: 0, faults: emptyFaultCounts() };
  readonly #parts: ObserverParts;
  readonly #pairs = new Map<Message["type"], Map<RoleName, number>>();
  // Checks are pre-filtered by hook, because this is the simulation's hot path.
  readonly #checksOfStarts: readonly Check[];
  readonly #checksOfSteps: readonly Check[];
  readonly #checksOfMessages: readonly Check[];

  constructor(parts: ObserverParts) {
    const { checks } = parts;
    this.#parts = parts;
    this.#checksOfStarts = checks.filter(({ started }) => started !== undefined);
    this.#checksOfSteps = checks.filter(({ stepped }) => stepped !== undefined);
    this.#checksOfMessages = checks.filter(({ released }) => released !== undefined);
  }

  /** The number of messages handled, by type and role. */
  get coverage(): Readonly<Partial<Record<Pair, number>>> {
    const coverage: Partial<Record<Pair, number>> = {};
    for (const [type, roles] of this.#pairs) for (const [role, count] of roles) coverage[`${type} ${role}`] = count;
    return coverage;
  }

  /** Counts a planned fault. */
  fault(name: FaultName): void {
    this.counted.faults[name]++;
  }

  started(host: HostView, node: Node, outbox: Outbox): void {
    this.counted.commits = Math.max(this.counted.commits, node.commit);
    this.#runChecks(this.#checksOfStarts, (check) => check.started?.(host, node, outbox, this.#parts.cluster));
  }

  stepped(host: HostView, before: Node, message: Message, after: Node, outbox: Outbox): void {
    const { trace, cluster } = this.#parts;
    this.counted.steps++;
    this.counted.commits = Math.max(this.counted.commits, after.commit);
    this.#countCoverage(message.type, before.role);
    trace?.stepped(host.id, message, after, outbox);
    for (const effect of outbox) {
      if (effect.type === "RoleChanged") this.#roleChanged(host, effect);
      else if (effect.type === "RestoreSnapshot") this.counted.snapshotsRestored++;
    }
    const step = { host, before, message, after, outbox };
    this.#runChecks(this.#checksOfSteps, (check) => check.stepped?.(step, cluster));
  }

  /** Called when a node sends a message. */
  released(message: PeerMessage, host: HostView): void {
    this.#runChecks(this.#checksOfMessages, (check) => check.released?.(message, host, this.#parts.cluster));
  }

  crashed(host: HostView): void {
    this.#runChecks(this.#parts.checks, (check) => check.crashed?.(host, this.#parts.cluster));
  }

  wiped(host: HostView): void {
    this.#runChecks(this.#parts.checks, (check) => check.wiped?.(host, this.#parts.cluster));
  }

  /** Called with the state that a node would recover from its disk. */
  audited(found: Recovered, host: HostView): void {
    this.#runChecks(this.#parts.checks, (check) => check.audited?.(found, host, this.#parts.cluster));
  }

  #countCoverage(type: Message["type"], role: RoleName): void {
    const roles = entryOf(this.#pairs, type, () => new Map());
    roles.set(role, (roles.get(role) ?? 0) + 1);
  }

  #roleChanged({ id }: HostView, { from, to, term, lead, reason }: RoleChanged): void {
    if (to === "leader" && from !== "leader") this.counted.elections++;
    const leader = O.isSome(lead) ? `, led by ${lead.value}` : "";
    const transition = from === to ? `is ${to}` : `was ${from}, is ${to}`;
    this.#parts.trace?.tell(`Node ${id} ${transition} in term ${term}${leader} (${reason.type}).`);
  }

  // An exception in a check must not propagate into the node under test.
  #runChecks(checks: readonly Check[], callHook: (check: Check) => void): void {
    for (const check of checks) {
      try {
        callHook(check);
      } catch (error) {
        if (error instanceof Violation) this.#parts.fail(error.check, error.sentence);
        else this.#parts.fail(check.name, isInstance(error, Error) ? error.stack ?? error.message : String(error));
      }
    }
  }
}
