// Notices a node whose ticks come much faster at the end of a log than at its start, or than those of another node.
// That is the mark of a timer that was started again without being stopped. A test may do it on purpose, so this is only
// a hint.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { diagnose } from "../../checks/mod.ts";
import type { Hint } from "../events/log_event.ts";
import { possible } from "../fold/host_contract/objection_causes.ts";
import { TickClock } from "../fold/host_contract/waiting.ts";
import type { HostStep } from "../fold/host_contract/watcher.ts";
import { hintWith } from "./hints/kinds.ts";

/** A second timer doubles the pace, and timers are not exact. */
const MIN_SPEEDUP = 1.8;

/** The number of a node's latest ticks that are compared. */
const WINDOW = 40;

interface Pace {
  node: Node;
  readonly clock: TickClock;
  /** The times of its latest ticks, at the number of each tick modulo `WINDOW`. */
  readonly times: (number | null)[];
  /**
   * For each node, its ticks at this node's latest one, and in how many consecutive intervals of this node it has had
   * several. A pause or a burst of this node therefore does not count.
   */
  readonly leads: Map<NodeId, { ticks: number; streak: number }>;
}

export class TickPace {
  readonly #paces = new Map<NodeId, Pace>();

  /** `isOneProcess` means that the order of the lines is that of the ticks. */
  constructor(readonly isOneProcess: boolean) {}

  stepped({ after: node, at, line, message }: HostStep): void {
    if (message.type !== "Tick") return;
    const pace = entryOf(
      this.#paces,
      node.id,
      (): Pace => ({ node, clock: new TickClock(), times: [], leads: new Map() }),
    );
    pace.times[pace.clock.ticks % WINDOW] = at;
    pace.clock.tick(at, line);
    pace.node = node;
    for (const [id, { clock: { ticks } }] of this.#paces) {
      const lead = entryOf(pace.leads, id, () => ({ ticks, streak: 0 }));
      lead.streak = ticks - lead.ticks > 1 ? lead.streak + 1 : 0;
      lead.ticks = ticks;
    }
  }

  finish(): Hint | null {
    const paces = [...this.#paces.values()].filter(({ clock }) => clock.ticks >= WINDOW);
    for (const pace of paces) {
      const message = describeSpeedup(pace) ?? (this.isOneProcess ? describeLead(pace, paces) : null);
      if (message === null) continue;
      const diagnosis = diagnose([possible("tickPace")], null);
      return hintWith("fast-ticks", message, diagnosis, [[pace.clock.line, "its last tick"]]);
    }
    return null;
  }
}

function describeSpeedup({ clock, node, times }: Pace): string | null {
  const oldest = times[clock.ticks % WINDOW];
  if (oldest === null || clock.at === null) return null;
  const ms = clock.at - oldest;
  if (MIN_SPEEDUP * ms >= (WINDOW - 1) * clock.usualMs || !clock.isAhead(node)) return null;
  return `the ticks of node ${node.id} come too fast: its last ${WINDOW} come in ${Math.round(ms)} ms, ` +
    `but after its start one came every ${Math.round(clock.usualMs)} ms`;
}

function describeLead({ node }: Pace, all: readonly Pace[]): string | null {
  const slower = all.find(({ leads }) => (leads.get(node.id)?.streak ?? 0) >= WINDOW / 2);
  return slower === undefined ? null : `node ${node.id} gets two or more ticks for each tick of node ${slower.node.id}`;
}
