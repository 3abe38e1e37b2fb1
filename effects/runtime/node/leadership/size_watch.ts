// Notes that a cluster of ephemeral members stays smaller than its `expect`. Evicted members leave just as those of a
// deliberate scale-down do, so this affects neither the health nor an exit code.
import * as O from "fp-ts/lib/Option.js";
import { newestExpect } from "../../../../core/forming/wanted_voters.ts";
import { leaderOf, type NodeContext } from "../state/engine.ts";

/** A deploy may stop a process this long before its replacement joins. */
const REPLACEMENT_MS = 30_000;

export class SizeWatch {
  readonly #parts: NodeContext;
  #completeAt: number;

  constructor(parts: NodeContext) {
    this.#parts = parts;
    this.#completeAt = parts.clock.now();
    parts.journal.pollNotes(() => this.#notes());
  }

  /** Call about once a second. */
  sample(now: number): void {
    if (this.#unmetExpect() === null) this.#completeAt = now;
  }

  #unmetExpect(): number | null {
    const { engine: { node: { configuration: { members } } }, system: { cluster: { ephemeral } } } = this.#parts;
    const expect = newestExpect(members.map((id) => ({ id, ephemeralExpect: ephemeral?.get(id) ?? 0 })));
    return expect < Infinity && members.length < expect ? expect : null;
  }

  #notes(): readonly string[] {
    const { clock, engine: { node } } = this.#parts;
    const expect = this.#unmetExpect();
    // Without a leader, the list of members may be outdated.
    if (expect === null || O.isNone(leaderOf(node)) || clock.now() - this.#completeAt < REPLACEMENT_MS) return [];
    const { members } = node.configuration;
    return [
      `The cluster has ${members.length} of the ${expect} expected members. ` +
      (members.length === 1 ? `Node ${members[0]} holds the only copy of the state. ` : "") +
      "Start more processes, or lower `expect` if this size is intended.",
    ];
  }
}
