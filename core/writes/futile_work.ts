// When a node of either shell warns of *futile work*: it applies commands, but each caller has given up by then.
//
// Callers that retry after a timeout add commands faster than the node applies them. One slow spell can therefore keep every
// later call from succeeding. A stall or a burst also makes callers give up, but its backlog then shrinks. So the node warns
// only if the backlog is still growing after several election timeouts of such work. It refuses nothing by itself.

/** The futile work that causes a warning, in election timeouts. */
const WARNING_TIMEOUTS = 5;
/** The share of its capacity that a node gets under the suggested limit. The rest removes the backlog. */
const SUGGESTED_SHARE = 1 / 2;

/** What a node knows at a tick. */
export interface Sample {
  /** The indexes of the last applied entry, and of the last one in the log. applied <= last. */
  readonly applied: number;
  readonly last: number;
  /** Whether one of this node's callers has received a reply since the previous tick. */
  readonly hasReplied: boolean;
  /** Whether one has given up since the previous tick. */
  readonly hasGivenUp: boolean;
  /** What this node's callers are waiting for, in the unit of the shell's limit: commands or bytes. */
  readonly waiting: number;
}

export type FutileWork =
  /** No caller has given up since the last reply. */
  | { readonly type: "Healthy" }
  /** A caller has given up, and the next applied entry begins a spell. That is not before the end of a stall. */
  | { readonly type: "Suspected"; readonly applied: number }
  | Spell
  /** The next warning needs a reply first. */
  | { readonly type: "Warned" };

/** A time in which entries are applied, and callers give up, but none gets a reply. */
interface Spell {
  readonly type: "Spell";
  readonly first: Sample;
  readonly applied: number;
  readonly ticks: number;
  /** The value of `ticks` when entries were last applied. */
  readonly appliedAt: number;
  /** Like `ticks`, but a pause between applied entries counts for at most one election timeout. workTicks <= ticks. */
  readonly workTicks: number;
  /** The most entries that were still unapplied at a tick at which others had been applied. */
  readonly peakBacklog: number;
  /** The sum of `waiting` over all ticks. */
  readonly waitingSum: number;
}

export const HEALTHY: FutileWork = { type: "Healthy" };

/** The next state, and if the node must warn now, the value for its limit that would end the overload. */
type Observed = readonly [FutileWork, suggestedLimit: number | null];

export function observeWork(state: FutileWork, sample: Sample, electionTick: number): Observed {
  if (sample.hasReplied) return [HEALTHY, null];
  switch (state.type) {
    case "Healthy":
      return [sample.hasGivenUp ? { type: "Suspected", applied: sample.applied } : state, null];
    case "Suspected":
      return [sample.applied > state.applied ? beginSpell(sample) : state, null];
    case "Spell":
      return continueSpell(state, sample, electionTick);
    case "Warned":
      return [state, null];
  }
}

function beginSpell(first: Sample): Spell {
  const { applied } = first;
  const peakBacklog = backlogOf(first);
  return { type: "Spell", first, applied, ticks: 0, appliedAt: 0, workTicks: 0, peakBacklog, waitingSum: 0 };
}

function continueSpell(before: Spell, sample: Sample, electionTick: number): Observed {
  const { first } = before;
  const waited: Spell = { ...before, ticks: before.ticks + 1, waitingSum: before.waitingSum + sample.waiting };
  if (sample.applied === before.applied) return [waited, null];
  const spell: Spell = {
    ...waited,
    applied: sample.applied,
    appliedAt: waited.ticks,
    workTicks: before.workTicks + Math.min(waited.ticks - before.appliedAt, electionTick),
    peakBacklog: Math.max(before.peakBacklog, backlogOf(sample)),
  };
  // A node that removes its backlog this soon is not overloaded, however impatient its callers are.
  if (sample.applied >= first.last && spell.ticks <= electionTick) return [HEALTHY, null];
  // The first sample may precede a stall or a burst, so a large backlog is not enough. It must be at its peak.
  const isGrowing = backlogOf(sample) === spell.peakBacklog && spell.peakBacklog > backlogOf(first);
  const isLasting = spell.workTicks >= WARNING_TIMEOUTS * electionTick;
  return isGrowing && isLasting && sample.waiting > 0 ? [{ type: "Warned" }, limitFor(spell, sample)] : [spell, null];
}

/**
 * Each call waits for its whole timeout, so the calls that wait are proportional to the rate of calls. For example, 100 calls
 * wait on average, and the node applies 60 entries for every 100 that it appends. With 60 waiting calls, it would just keep
 * up, and the suggested limit is 30.
 */
function limitFor({ first, ticks, waitingSum }: Spell, { applied, last }: Sample): number {
  const appliedShare = (applied - first.applied) / (last - first.last);
  return Math.ceil(SUGGESTED_SHARE * appliedShare * waitingSum / ticks);
}

function backlogOf({ applied, last }: Sample): number {
  return last - applied;
}
