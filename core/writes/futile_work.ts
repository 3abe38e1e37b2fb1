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
  /** The indexes of the last applied entry, and of the last one that the leader is known to have appended. applied <= last. */
  readonly applied: number;
  readonly last: number;
  /** Whether one of this node's callers has received a reply since the previous tick. */
  readonly hasReplied: boolean;
  /** How many have given up since the previous tick. */
  readonly givenUp: number;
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
  /** The sums of `waiting` and `givenUp` over all ticks. */
  readonly waitingSum: number;
  readonly givenUpSum: number;
}

export const HEALTHY: FutileWork = { type: "Healthy" };

/** The values for a limit that would end the overload, in the unit of `waiting`. */
export interface SuggestedLimits {
  /** For a limit on what this node's callers wait for. */
  readonly node: number;
  /** For a limit on the leader's backlog, to which the callers of all nodes add. */
  readonly cluster: number;
}

/** The next state, and the limits if the node must warn now. */
type Observed = readonly [FutileWork, SuggestedLimits | null];

export function observeWork(state: FutileWork, sample: Sample, electionTick: number): Observed {
  if (sample.hasReplied) return [HEALTHY, null];
  switch (state.type) {
    case "Healthy":
      return [sample.givenUp > 0 ? { type: "Suspected", applied: sample.applied } : state, null];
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
  return {
    type: "Spell",
    first,
    applied,
    ticks: 0,
    appliedAt: 0,
    workTicks: 0,
    peakBacklog,
    waitingSum: 0,
    givenUpSum: 0,
  };
}

function continueSpell(before: Spell, sample: Sample, electionTick: number): Observed {
  const { first } = before;
  const waited: Spell = {
    ...before,
    ticks: before.ticks + 1,
    waitingSum: before.waitingSum + sample.waiting,
    givenUpSum: before.givenUpSum + sample.givenUp,
  };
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
  const isLasting = spell.workTicks >= WARNING_TIMEOUTS * electionTick && spell.givenUpSum > 0;
  return isGrowing && isLasting && sample.waiting > 0 ? [{ type: "Warned" }, limitsFor(spell, sample)] : [spell, null];
}

/**
 * A limit lets calls succeed if the backlog that it allows is applied within a caller's timeout.
 *
 * For example, 100 calls wait on average, each for 5 ticks. The node applies 12 entries in each tick, while 20 are appended.
 * So 60 commands are applied within a timeout, and the suggested limit is 30. If half of the appended entries come from other
 * nodes, the limit for the cluster stays 30, but only 50 calls wait here, and this node's limit is 15.
 */
function limitsFor({ first, givenUpSum, ticks, waitingSum }: Spell, { applied, last }: Sample): SuggestedLimits {
  const limitFor = (calls: number): number =>
    Math.ceil(SUGGESTED_SHARE * (applied - first.applied) / ticks * waitingSum / calls);
  return { node: limitFor(last - first.last), cluster: limitFor(givenUpSum) };
}

function backlogOf({ applied, last }: Sample): number {
  return last - applied;
}
