// Runs the previous release of a machine beside the checked one, as the nodes of a cluster do during a rolling deploy.
// Both must give the same replies and reach the same states.
//
// Replies are compared after every command. States are expensive to compare, so that happens only at checkpoints. A
// `Mismatch` therefore has a range: the states `matched` at one position, and differ at a later `position`. Further
// runs with closer checkpoints narrow that range to one command.
import { type Given, subjectOf } from "./copy.ts";
import type { Fault } from "./find_fault.ts";
import { isOfReply, type Mismatch } from "./mismatch.ts";
import { type Failure, ReleasePair } from "./release_pair.ts";

export interface Comparison {
  /** The first command at which only the checked machine throws, or else the first changed result. */
  readonly fault: Fault | null;
  /** Where the previous machine has failed, which ends the comparison. */
  readonly end: Failure | null;
}

/** The states are compared whenever their snapshots have cost at most this many bytes, and this many more per command. */
const INITIAL_BUDGET_BYTES = 20_000_000;
const BUDGET_BYTES_PER_COMMAND = 400;

/** Each round of the search for the first changed state divides the commands in question into this many parts. */
const SEARCH_PARTS = 8;

/** No round begins that could take the search beyond this many bytes of snapshots. */
const MAX_SEARCH_BYTES = 300_000_000;

/** Compares every reply, and the states as often as the budget allows. */
export function compareReleases(given: Given, previous: Given["machine"]): Comparison {
  const subject = subjectOf(given, (_, work) => work());
  const releases = new ReleasePair(subject, { ...subject, machine: previous });
  const isWithinBudget = (position: number): boolean =>
    releases.comparedBytes <= INITIAL_BUDGET_BYTES + position * BUDGET_BYTES_PER_COMMAND;
  const { end, mismatch } = releases.run(given.history.commands.length, isWithinBudget);
  const first = mismatch?.what.type === "differs" ? findFirst(releases, mismatch) : mismatch;
  return { end, fault: first && { ...first, cause: { type: "release", previous } } };
}

/** A state may have changed long before a reply or a checkpoint shows it. */
function findFirst(releases: ReleasePair, known: Mismatch): Mismatch {
  const limit = releases.comparedBytes + MAX_SEARCH_BYTES;
  let found = known;
  while (found.position - found.matched > 1) {
    const { matched, position } = found;
    if (releases.comparedBytes + SEARCH_PARTS * releases.stateBytes > limit) {
      return isOfReply(known) ? { ...known, matched: known.position - 1 } : releases.followField(found);
    }
    const step = Math.ceil((position - matched) / SEARCH_PARTS);
    const closer = releases.run(position, (at) => at > matched && (at - matched) % step === 0).mismatch;
    if (closer === null) break; // one of the machines is not deterministic
    found = { ...closer, matched: Math.max(matched, closer.matched) };
    if (found.position - found.matched >= position - matched) break;
  }
  return found;
}
