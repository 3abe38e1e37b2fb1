// Notices two mistakes with ticks before a log is long enough to prove them (`fold/host_contract/ticks.ts`): a timer
// that is not started again after a restart, and one random number for all ticks.
import type { NodeId } from "../../../core/entry.ts";
import { diagnose } from "../../checks/mod.ts";
import type { Hint } from "../events/log_event.ts";
import { possible } from "../fold/host_contract/objection_causes.ts";
import type { HostStep } from "../fold/host_contract/watcher.ts";
import { hintWith } from "./hints/kinds.ts";

/** A restarted node must have handled inputs while another one ticked for this many election timeouts. */
const MIN_TIMEOUTS = 2;

/** With one random number, nodes that time out together keep doing so. */
const MIN_TIMED_OUT_NODES = 2;

/** A node that has had ticks, but none since its latest restart. */
interface Restarted {
  readonly line: number;
  /** The ticks of each node at its first input. */
  ticksBefore: ReadonlyMap<NodeId, number> | null;
  /** The most ticks that another node has had between its first input and its latest. */
  missed: number;
  limit: number;
}

export class OddTicks {
  readonly #ticks = new Map<NodeId, number>();
  readonly #restarted = new Map<NodeId, Restarted>();
  /** The first tick, while all ticks have its random number. Null once one differs. */
  #constant: { readonly random: number; readonly line: number } | null | undefined;
  readonly #timedOut = new Set<NodeId>();

  restarted(id: NodeId, line: number): void {
    if (this.#ticks.has(id)) this.#restarted.set(id, { line, ticksBefore: null, missed: 0, limit: Infinity });
  }

  stepped({ after, before, line, message }: HostStep): void {
    const { id, options } = after;
    if (message.type === "Tick") {
      this.#ticks.set(id, (this.#ticks.get(id) ?? 0) + 1);
      this.#restarted.delete(id);
      if (this.#constant === undefined) this.#constant = { random: message.random, line };
      if (this.#constant?.random !== message.random) this.#constant = null;
      if (after.term > before.term) this.#timedOut.add(id);
    }
    const restarted = this.#restarted.get(id);
    if (restarted === undefined) return;
    const ticksBefore = restarted.ticksBefore ??= new Map(this.#ticks);
    restarted.missed = Math.max(...[...this.#ticks].map(([other, ticks]) => ticks - (ticksBefore.get(other) ?? 0)));
    restarted.limit = MIN_TIMEOUTS * options.electionTick;
  }

  finish(): readonly Hint[] {
    for (const [id, { limit, line, missed }] of this.#restarted) {
      if (missed < limit) continue;
      const message = `node ${id} gets no Tick after its restart, while another node gets ${missed}`;
      return [hintWith("no-ticks", message, diagnose([possible("tick")], null), [[line, "the restart"]])];
    }
    if (!this.#constant || this.#timedOut.size < MIN_TIMED_OUT_NODES) return [];
    const { line, random } = this.#constant;
    const message = `every tick of every node has random ${random}, so all election timeouts are equal`;
    return [hintWith("equal-ticks", message, diagnose([possible("random")], null), [[line, "the first tick"]])];
  }
}
