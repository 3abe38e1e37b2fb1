// Decides whose votes and acknowledgements a leader needs, in a log that states its voters. `majorities.ts` is the
// caller.
//
// A statement is the line `raftfold: voters A B C`, which a program prints at its start and after a membership change.
// The nodes switch to new voters at different times, so several sets may be valid at once. A `Claim`, which is an
// election or a commit, is a violation only if none of them supports it.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Append } from "../../../core/message.ts";
import type { Claim, VoterSet } from "../../checks/mod.ts";
import { type Events, handlerReplyOf, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { Campaigns } from "./asked_voters.ts";

/** A stated set of voters, and the part of the run in which a correct node may use it. */
interface Membership extends Required<VoterSet> {
  /** The commit index at its first statement. Nodes use a change before they commit and print it. */
  readonly firstIndex: number;
  /** Whether the check has reached its statement. */
  isStated: boolean;
  /** The highest index that the change which replaces this set can have. */
  endIndex: number;
  /** For each node that has seen that index committed, the lowest term in which it did. */
  readonly leftIn: Map<NodeId, number>;
}

/** The nodes switch to new voters at different times, so each set counts until a node has certainly left it. */
export class StatedVoters {
  readonly #memberships = new Map<string, Membership>();
  readonly #campaigns = new Campaigns();

  /** `isOrdered` is false in a merged log, where the place of a statement says nothing. */
  constructor(events: Events, { isOrdered }: { readonly isOrdered: boolean }) {
    if (isOrdered) this.#readOrdered(events);
    else this.#readMerged(events);
  }

  /** Any of the stated sets may be in use at any time. */
  #readMerged(events: Events): void {
    for (const { happened, line } of events) {
      if (happened.kind === "voters") {
        this.#addStatement(happened.voters, line, { commit: 0, maxChangeIndex: Infinity });
      }
    }
  }

  /** The messages before each statement show how long the logs were, and so bound the index of its change. */
  #readOrdered(events: Events): void {
    let commit = 0;
    let lastIndex = 0;
    const responders = new Set<NodeId>();
    for (const event of events) {
      const { happened, line } = event;
      if (happened.kind === "voters") {
        this.#addStatement(happened.voters, line, { commit, maxChangeIndex: lastIndex + 1 });
      }
      const message = peerMessageOf(event);
      if (message === null) continue;

      if (message.type === "RequestVote") this.#campaigns.add(message);
      if (message.type === "Append") lastIndex = Math.max(lastIndex, message.prev.index + message.entries.length);
      if ("commit" in message) commit = Math.max(commit, message.commit);
      const isAck = message.type === "AppendResponse" && O.isNone(message.hint);
      if (isAck && !responders.has(message.from)) {
        responders.add(message.from);
        this.#allowCatchUp(message.from, lastIndex);
      }
    }
  }

  /** A leader may let a new node catch up before it appends the change, so the sets without that node last longer. */
  #allowCatchUp(node: NodeId, lastIndex: number): void {
    for (const membership of this.#memberships.values()) {
      if (!membership.voters.includes(node)) membership.endIndex = Math.max(membership.endIndex, lastIndex);
    }
  }

  /** `maxChangeIndex` is the highest index that the entry with these voters can have. */
  #addStatement(
    voters: readonly NodeId[],
    line: number,
    { commit, maxChangeIndex }: { readonly commit: number; readonly maxChangeIndex: number },
  ): void {
    const known = this.#memberships.get(voters.join());
    // The cluster may have returned to these voters, or a lagging node is applying an old change.
    if (known !== undefined) {
      known.endIndex = Infinity;
      return;
    }
    for (const earlier of this.#memberships.values()) {
      const isSameCluster = earlier.voters.some((id) => voters.includes(id));
      if (isSameCluster) earlier.endIndex = Math.min(earlier.endIndex, maxChangeIndex);
    }
    this.#memberships.set(voters.join(), {
      voters,
      line,
      firstIndex: Math.max(1, commit),
      isStated: this.#memberships.size === 0 || maxChangeIndex === Infinity,
      endIndex: Infinity,
      leftIn: new Map(),
    });
  }

  /** The number of different sets. */
  get size(): number {
    return this.#memberships.size;
  }

  /** Call after an event is checked. */
  take(event: LogEvent): void {
    const { line } = event;
    const message = peerMessageOf(event);
    for (const membership of this.#memberships.values()) {
      if (membership.line === line) membership.isStated = true;
      if (message?.type === "Append") recordDeparture(membership, message, handlerReplyOf(event)?.isPositive === true);
    }
  }

  /** The sets that the claim's leader may have used. Stated ones come first, and the latest first among those. */
  setsFor(claim: Claim): readonly VoterSet[] {
    const possible = [...this.#memberships.values()].filter(({ firstIndex, isStated, leftIn }) =>
      (isStated || claim.lastIndex >= firstIndex) && claim.term < (leftIn.get(claim.leader) ?? Infinity)
    );
    // A candidate asks its own voters.
    const asked = claim.kind === "election" ? this.#campaigns.askedBy(claim) : [];
    const fitting = possible.filter(({ voters }) => asked.every((id) => voters.includes(id)));
    const chosen = fitting.some(({ isStated }) => isStated) ? fitting : possible;
    return chosen.reverse().sort((a, b) => Number(b.isStated) - Number(a.isStated));
  }
}

/** If the append commits the change that replaces `membership`, its sender has left that set, and perhaps its receiver. */
function recordDeparture({ endIndex, leftIn }: Membership, append: Append, isAccepted: boolean): void {
  const { commit, entries, from, prev, term, to } = append;
  if (commit < endIndex) return;
  const receiverHasChange = isAccepted && prev.index + entries.length >= endIndex;
  for (const node of receiverHasChange ? [from, to] : [from]) {
    leftIn.set(node, Math.min(term, leftIn.get(node) ?? Infinity));
  }
}
