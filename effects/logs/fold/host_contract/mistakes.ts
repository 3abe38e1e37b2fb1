// Diagnoses a host's mistake: maps what a log or a run of `fuzzRaft` shows to the breaches of the contract that may
// have caused it, most likely first. A breach is one way to break a rule (see `rules.ts`). `observations.ts` has the
// mistakes that show directly, and this file those that show only as an error, a violation or a stall.
import { diagnose, type Diagnosis } from "../../../checks/mod.ts";
import type { Mistake, MistakeKind } from "./mistake_facts.ts";
import { type Breach, CONTRACT_PAGE } from "./rules.ts";
import { OBJECTION_CAUSES, possible, proven } from "./objection_causes.ts";
import { OBSERVATIONS, type Row } from "./observations.ts";

/** A failure of `fuzzRaft` has its own sentence, and needs only causes. */
const MISTAKES: { readonly [Kind in MistakeKind]: Pick<Row<Mistake<Kind>>, "causes"> } = {
  ...OBSERVATIONS,

  // Errors and violations.
  "error-thrown": { causes: OBJECTION_CAUSES },
  "snapshot-data-wrong": { causes: [possible("snapshotData")] },
  "snapshot-term-wrong": { causes: [proven("snapshot")] },
  "state-repeated": {
    causes: [
      possible("appliedIndex", (facts) => facts.after === "restart" && !facts.isRestore),
      possible("discard", (facts) => facts.after === "restore" && !facts.isRestore),
      possible("restore", (facts) => facts.isRestore),
      possible("oldState", (facts) => facts.after !== "restart"),
      possible("apply", (facts) => facts.after !== "restart" && !facts.isRestore),
    ],
  },
  "command-skipped": {
    causes: [
      possible("restore", (facts) => facts.followsSentSnapshot),
      possible("restoreAtStart", (facts) => isAtStart(facts) && facts.followsOwnSnapshot && !facts.restoresAtStart),
      possible("startOutbox", (facts) => isAtStart(facts) && !isSnapshotSkipped(facts)),
      possible("appliedIndex", (facts) => isAtStart(facts) && !isSnapshotSkipped(facts)),
      possible("apply", (facts) => !isAtStart(facts) && !facts.followsSentSnapshot),
    ],
  },
  "quorum-differs": { causes: [possible("firstConfiguration"), possible("send")] },
  "nodes-disagree": {
    causes: [
      possible("hardState", (facts) => facts.hasRestarted && facts.isAboutVotes),
      possible("truncation", (facts) => facts.hasOverwrite && !facts.isAboutVotes),
      possible("entries", (facts) => facts.hasRestarted && !facts.isAboutVotes),
      possible("apply", (facts) => facts.isAboutApplied),
      possible("firstConfiguration", (facts) => facts.isAboutVotes && !facts.hasRestarted),
      possible("oldState", (facts) => !facts.hasRestarted),
    ],
  },

  // Stalls.
  "votes-unused": {
    causes: [
      possible("send", (facts) => !facts.staysCandidate && !facts.hasHadLeader),
      possible("ownMessages", (facts) => facts.staysCandidate && !facts.hasSpareVote),
      possible("oldState", (facts) => facts.staysCandidate && facts.hasSpareVote),
    ],
  },
  "responses-missing": { causes: [possible("waitingMessages")] },
  "timer-silent": { causes: [possible("tick")] },
  "timeouts-equal": { causes: [possible("random")] },
  "input-forgotten": { causes: [possible("oldState")] },
  "own-copy-uncounted": { causes: [possible("ownMessages")] },
  "commit-unapplied": {
    causes: [
      possible("restore", (facts) => facts.hasSnapshot),
      possible("persisted", (facts) => !facts.hasApplied),
      possible("apply"),
    ],
  },
  "follower-starved": {
    causes: [
      possible("snapshotStatus", (facts) => facts.awaitsStatus),
      possible("restore", (facts) => !facts.awaitsStatus && facts.hasSnapshot),
      possible("snapshotWanted", (facts) => !facts.awaitsStatus),
    ],
  },
  "snapshot-refused": { causes: [possible("snapshot"), possible("send")] },
  "proposal-lost": { causes: [possible("request")] },
};

function isAtStart({ after }: Mistake<"command-skipped">): boolean {
  return after === "crash" || after === "restart";
}

/** Whether a snapshot that was not restored accounts for all the skipped commands. */
function isSnapshotSkipped(facts: Mistake<"command-skipped">): boolean {
  return facts.followsSentSnapshot || (facts.followsOwnSnapshot && !facts.restoresAtStart);
}

/** The ids of the causes are breaches. The last cause says where the contract is. */
export function diagnoseMistake<Kind extends MistakeKind>(mistake: Mistake<Kind>): Diagnosis {
  const diagnosis = diagnose(MISTAKES[mistake.kind].causes, mistake);
  const causes = diagnosis.causes.map(({ id, text }, i, { length }) => ({
    id,
    text: i === length - 1 ? `${text} ${CONTRACT_PAGE}` : text,
  }));
  return { ...diagnosis, causes };
}

/** The most likely breach, or null if the facts support none. */
export function breachOf(mistake: Mistake): Breach | null {
  return diagnoseMistake(mistake).causes.at(0)?.id as Breach | undefined ?? null;
}
