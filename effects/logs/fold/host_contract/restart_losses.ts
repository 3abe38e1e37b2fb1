// Compares the state in which a node restarts with a write that is proven durable, and names what the host has lost. A
// life lasts from one start of the node to the next. `durable_writes.ts` defines a proof.
import * as O from "fp-ts/lib/Option.js";
import { sameId } from "../../../../core/entry.ts";
import type { Observation } from "./mistake_facts.ts";
import type { Finding } from "./watcher.ts";
import type { Life, Proof } from "./durable_writes.ts";

/** A restart, and the proof of what was durable before it. */
interface Restart {
  readonly previous: Life;
  readonly life: Life;
  readonly proof: Proof;
  /** The entries up to this index were durable, and no later write can have replaced them. */
  readonly kept: number;
}

/** A mistake, and the line of the write that it has lost, or 0. */
interface Loss {
  readonly mistake: Observation;
  readonly writeLine: number;
}

/** What `life` lacks of the state that `proof` shows to be durable in the `previous` life. Null if nothing. */
export function lossBetween(previous: Life, life: Life, proof: Proof): Finding | null {
  // A resumed life begins with a state from memory, which is not known to be on the disk.
  const isUnproven = previous.isResumed && proof.line === 0;
  if (life.isResumed || life.isRepaired || isUnproven) return null;
  const durable = proof.stored;
  const laterOverwrites = previous.overwrites.filter(({ line }) => line > durable.line);
  const kept = laterOverwrites.reduce(
    (lowest, { kept }) => Math.min(lowest, kept),
    Math.min(durable.lastIndex, life.keptByLostSteps),
  );
  const restart = { previous, life, proof, kept };
  const loss = findLostState(restart) ?? findWrongEntry(restart) ?? findLostCommit(restart);
  if (loss === null) return null;
  return { mistake: loss.mistake, lastWrite: durable.line, quotes: quotesOf(previous, life, proof, loss.writeLine) };
}

/** Finds a lost term, vote or end of the log. The more specific explanations come first. */
function findLostState({ kept, life, previous, proof: { stored: durable } }: Restart): Loss | null {
  const { id: node, lastIndex, term, vote } = life.start;
  const { writtenAt } = durable;
  const own = previous.ownProof.stored;
  // If only a peer was told of the entries, the host may have sent the acknowledgement before the write.
  const hasAllOwnWrites = lastIndex >= own.lastIndex && term >= own.term;
  if (lastIndex < kept && hasAllOwnWrites) {
    return {
      mistake: { kind: "acknowledged-entries-lost", node, lastIndex, acknowledged: kept },
      writeLine: writtenAt.log,
    };
  }
  if (term === 0 && lastIndex === 0 && kept > 0) {
    return { mistake: { kind: "restarts-empty", node, term: durable.term, lastIndex: kept }, writeLine: writtenAt.log };
  }
  if (term < durable.term) {
    return { mistake: { kind: "term-lost", node, term, stored: durable.term }, writeLine: writtenAt.term };
  }
  if (term === durable.term && O.isSome(durable.vote) && !sameId(vote, durable.vote)) {
    return { mistake: { kind: "vote-lost", node, term, candidate: durable.vote.value }, writeLine: writtenAt.vote };
  }
  if (lastIndex >= kept) return null;
  return { mistake: { kind: "entries-lost", node, lastIndex, stored: kept }, writeLine: writtenAt.log };
}

/** Finds an entry that is back although a write had replaced it, or one whose data has changed. */
function findWrongEntry({ kept, life, previous, proof }: Restart): Loss | null {
  const { altered, changed, misplaced, start: { id: node } } = life;
  const isChangedFirst = changed !== null && changed.index <= Math.min(kept, misplaced?.index ?? Infinity);
  const revived = isChangedFirst ? changed : misplaced;
  if (revived !== null) {
    const overwrites = previous.overwrites.filter((overwrite) => overwrite.kept < revived.index);
    const overwrite = overwrites.findLast(({ line }) => line <= proof.stored.line) ?? overwrites.at(0);
    return { mistake: { kind: "entry-revived", node, entry: revived }, writeLine: overwrite?.line ?? previous.line };
  }
  if (altered === null || altered.index > kept) return null;
  return { mistake: { kind: "entry-changed", node, entry: altered }, writeLine: 0 };
}

function findLostCommit({ life, previous, proof: { line, stored: durable } }: Restart): Loss | null {
  const { commit, id: node } = life.start;
  // The commit index at a start may come from the state machine, which need not be durable.
  const wasWritten = line > 0 && durable.commit > previous.start.commit;
  if (!wasWritten || commit >= durable.commit) return null;
  return {
    mistake: { kind: "commit-lost", node, commit, stored: durable.commit },
    writeLine: durable.writtenAt.commit,
  };
}

/** Quotes the write that was lost, the message that proves it durable, and the restart. A line of 0 is not quoted. */
function quotesOf(previous: Life, life: Life, proof: Proof, writeLine: number): Finding["quotes"] {
  const isFromStart = writeLine === previous.line;
  const isProven = writeLine !== 0 && !isFromStart && writeLine <= proof.stored.line;
  return [
    [writeLine, isFromStart ? "the previous start" : "the outbox of this line has the write"],
    [isProven ? proof.line : 0, "this message waited for the write"],
    [life.line, "the restart"],
  ];
}
