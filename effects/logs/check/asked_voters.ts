// Records whom each candidate has asked for a vote. A candidate asks its own voters, so this shows its configuration in
// a log that does not state it, or that states several.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Claim } from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";

/** For each term and candidate, the candidate and the nodes that its vote requests reach. */
export class Campaigns {
  readonly #asked = new Map<string, Set<NodeId>>();

  add({ from, term, to }: PeerMessage): void {
    entryOf(this.#asked, `${term} ${from}`, () => new Set([from])).add(to);
  }

  askedBy({ leader, term }: Claim): readonly NodeId[] {
    return [...this.#asked.get(`${term} ${leader}`) ?? [leader]];
  }
}
