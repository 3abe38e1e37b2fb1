// The rows of the table in `../kinds.ts` for the hints about a stable leader that does not replicate or commit. Each
// row words the facts of one kind of hint, and lists the bugs that may cause it. `../replication.ts` finds those facts
// in a log.
import { possible } from "../bugs.ts";
import type { HintFacts, Loss } from "../hint_facts.ts";
import {
  allowed,
  DISK_LOST,
  mayHaveRestarted,
  NO_QUORUM,
  nodesIn,
  ONE_WAY_LINK,
  onlyIf,
  proven,
  type Rows,
  type Setting,
} from "./row.ts";

export const REPLICATION_KINDS = {
  // One follower of a stable leader.
  "lagging-follower": {
    says: ({ answersHeartbeats, hasRejected, lastIndex, latest, leader, node }) =>
      hasRejected && latest?.kind !== "snapshot"
        ? `${node} rejects an append, and ${leader} sends it no other`
        : `${node} ${latest?.isAcknowledged === false ? "has not acknowledged" : "lacks entries up to"} ` +
          `index ${lastIndex}${answersHeartbeats ? " and answers heartbeats" : ""}, but ${leader} sends it no append`,
    causes: [
      possible("snapshot-not-retried", ({ latest }) => latest?.kind === "snapshot" && !latest.isAcknowledged),
      possible("next-index-after-snapshot", ({ latest }) => latest?.kind === "snapshot" && latest.isAcknowledged),
      possible("snapshot-not-sent", (facts) => facts.needsSnapshot && facts.latest?.kind !== "snapshot"),
      possible(
        "append-not-retried",
        ({ hasRejected, latest, needsSnapshot }) =>
          latest?.kind === "append" && !latest.isAcknowledged && !(needsSnapshot && hasRejected),
      ),
      possible(
        "entries-not-sent",
        ({ latest, needsSnapshot }) =>
          !needsSnapshot && (latest === undefined || (latest.kind === "append" && latest.isAcknowledged)),
      ),
    ],
  },
  "snapshot-repeated": {
    says: ({ count, leader, node }) => `${leader} sends ${node} ${count} snapshots that bring it no further`,
    causes: [
      proven("wrong-prev-term", (facts) => facts.hasWrongPrevTerm),
      possible("snapshot-not-installed", (facts) => facts.isInstalled === false),
      possible("snapshot-unanswered", (facts) => !facts.isAnswered),
      possible("ack-too-low", (facts) => facts.isAckTooLow !== false && facts.isInstalled !== false),
      possible("snapshot-keeps-conflict", (facts) => rejectsAfterInstall(facts) && facts.hadConflict),
      possible("snapshot-position-lost", rejectsAfterInstall),
      possible("snapshot-not-installed", (facts) => facts.isInstalled === undefined && facts.rejectsNextAppend),
      possible(
        "next-index-after-snapshot",
        (facts) => facts.isAnswered && !facts.isAckTooLow && !facts.rejectsNextAppend,
      ),
    ],
  },
  "unanswered-requests": {
    says: ({ answersHeartbeats, count, leader, node }) =>
      answersHeartbeats
        ? `${node} answers the heartbeats of ${leader}, but not its appends`
        : `${node} receives ${count} messages in a row from ${leader}, but no answer arrives`,
    causes: [
      possible("compacted-append-refused", (facts) => facts.startsInSnapshot),
      possible(
        "rejection-not-sent",
        (facts) => (facts.hasEverAccepted ?? facts.answersHeartbeats) && !facts.hasEverRejected && !facts.isMatch,
      ),
      possible("node-blocked", (facts) => !facts.isAlive && facts.hasEverAccepted),
      possible("no-response", (facts) => !facts.hasEverAccepted),
      onlyIf((facts) => !facts.hasAllSends && !facts.answersHeartbeats, ONE_WAY_LINK),
    ],
  },
  "appends-rejected": {
    name: ({ hasAllSends, sinceAccepted }) => sinceAccepted === null || hasAllSends ? "appends-rejected" : "lost-data",
    says: ({ count, goesBack, leader, node, prev, sinceAccepted }) => {
      if (prev <= 0) return `${node} rejects appends that start at the beginning of the log`;
      if (sinceAccepted !== null) {
        return `${node} keeps rejecting appends after index ${prev}, which it had acknowledged`;
      }
      return goesBack
        ? `${node} rejects ${count} appends of ${leader}, some of which start after index ${prev}`
        : `${node} rejects ${count} appends in a row, and ${leader} does not go back from index ${prev}`;
    },
    causes: [
      proven("wrong-prev-term", (facts) => facts.hasWrongPrevTerm),
      possible("compacted-append-refused", (facts) => facts.inSnapshot === "within"),
      possible("snapshot-position-lost", (facts) => facts.inSnapshot === "atEnd"),
      onlyIf((facts) => facts.sinceAccepted !== null, DISK_LOST),
      possible("log-not-persisted", isLostBy("crash")),
      possible("compaction-drops-entries", isLostBy("compaction")),
      possible("snapshot-drops-entries", isLostBy("snapshot")),
      possible("truncation-without-conflict", isLostBy("shorterAppend")),
      possible("log-not-persisted", (facts) => isUnexplained(facts) && !facts.isDriven),
      possible("match-rejected", (facts) => facts.prev <= 0 || isUnexplained(facts)),
      possible("entries-not-stored", isUnexplained),
      possible("prev-index-off-by-one", (facts) => facts.prev === 1 && !facts.hasAnyAccepted),
      possible("snapshot-not-sent", (facts) => isMismatch(facts) && facts.needsSnapshot && !facts.sendsSnapshots),
      // A leader that goes back, but not far enough, is held up by something.
      possible("match-index-not-reset", (facts) => isMismatch(facts) && facts.goesBack && facts.hasLedBefore),
      possible("snapshot-not-sent", (facts) => isMismatch(facts) && facts.needsSnapshot),
      possible("wrong-conflict-hint", (facts) => isMismatch(facts) && facts.hasHint && facts.goesBack),
      possible("next-index-not-lowered", isMismatch),
      possible("wrong-conflict-hint", (facts) => isMismatch(facts) && facts.hasHint),
      // A log cannot rule these out.
      possible("match-rejected", (facts) => isMismatch(facts) && !facts.hasAllSends),
      possible(
        "snapshot-not-sent",
        (facts) => isMismatch(facts) && facts.needsSnapshot === undefined && facts.prev > 1,
      ),
      possible("match-index-not-reset", (facts) => isMismatch(facts) && facts.hasLedBefore === undefined),
    ],
  },
  "append-repeated": {
    says: ({ count, leader, node, prev }) =>
      `${node} accepts at least ${count} appends, but ${leader} keeps sending the entries after index ${prev}`,
    causes: [
      possible("ack-too-low", (facts) => facts.isAckTooLow),
      possible("wrong-response-term", (facts) => facts.hasOtherTerm),
      possible("next-index-not-advanced", (facts) => !facts.isAckTooLow),
    ],
  },
  "rejections-reported": {
    name: "appends-rejected",
    says: ({ count, leader, node }) => `${node} rejects ${count} appends in a row, as ${leader} reports`,
    causes: [
      allowed(
        "long-conflict",
        "The node has many entries that conflict with the leader's, which goes back by only one for each rejection. " +
          "That ends by itself if the index in these lines keeps falling.",
      ),
      allowed("log-unreadable", "The node cannot read or store its log. Its own output has the error."),
      DISK_LOST,
    ],
  },
  "snapshots-failed": {
    name: "snapshot-repeated",
    says: ({ count, leader, node }) => `${leader} fails to send ${node} a snapshot ${count} times in a row`,
    causes: [
      allowed(
        "snapshot-transfer-fails",
        "The quoted lines have the error. Check that the node is up and has disk space, and that the transfer fits " +
          "into the transport's timeout.",
      ),
    ],
  },
  "unreachable-follower": {
    says: ({ count, leader, node }) => `${leader} fails to reach ${node} ${count} times in a row`,
    causes: [
      allowed(
        "peers-unreachable",
        "That node is down or cut off, or its address changed. The cluster works as long as a majority is reachable.",
      ),
    ],
  },

  // Commits.
  "proposal-not-sent": {
    says: ({ leader }) => `${leader} receives a proposal, but sends no new entry`,
    causes: [
      possible("proposal-not-sent"),
      allowed(
        "transfer-in-progress",
        "The leader drops the proposal because of a leadership transfer.",
        (facts) => !facts.hasAllSends,
      ),
    ],
  },
  "no-entry-of-term": {
    says: ({ leader, term, uncommitted }) =>
      `${leader} sends no entry of its term ${term}` +
      (uncommitted === null ? "" : `, so it cannot commit index ${uncommitted}`),
    causes: [possible("no-entry-of-term")],
  },
  "followers-unreachable": {
    name: "no-quorum",
    says: ({ lastIndex, leader, silent }, names) =>
      `${leader} cannot commit index ${lastIndex}, because it hears nothing from ${nodesIn(names, ...silent)}`,
    causes: NO_QUORUM,
  },
  "commit-stalled": {
    says: ({ commit, leader, replicated }) =>
      `a majority has acknowledged index ${replicated}, but ${leader} announces only commit index ${commit}`,
    causes: [
      possible("wrong-response-term", (facts) => facts.hasOtherTerm),
      possible("commit-quorum-too-large", (facts) => !facts.isOnAllNodes && facts.hasEverCommitted !== false),
      possible("older-entry-blocks-commit", (facts) => facts.hasOlderEntry && !facts.hasCommittedInTerm),
      possible("commit-not-advanced", (facts) => facts.isOnAllNodes || !facts.hasEverCommitted),
      possible("commit-quorum-too-large", (facts) => !facts.isOnAllNodes),
      possible("commit-not-sent", (facts) => facts.hasEverCommitted === undefined),
    ],
  },
  "commit-not-sent": {
    says: ({ applied, commit, leader, node }) =>
      `${leader} has applied index ${applied}, but now tells ${node} only commit index ${commit}`,
    causes: [proven("commit-not-sent")],
  },
  "commit-not-adopted": {
    says: ({ accepted, announced, node }) =>
      `${node} accepts commit index ${accepted} as a follower, but starts to lead with commit index ` +
      `${announced}, and no leader starts with one that it learned as a follower`,
    causes: [
      possible("commit-not-adopted"),
      allowed("commit-is-volatile", "These nodes had restarted, which resets the commit index.", mayHaveRestarted),
    ],
  },
  "not-applied": {
    says: ({ commit, isLeader, node }) =>
      `${node} ${isLeader ? "announces" : "accepts"} commit index ${commit}, but applies no new command`,
    causes: [
      proven("wrong-command-reported", (facts) => facts.reportsEntries),
      possible("apply-not-reported", (facts) => !facts.hasAnyApplied),
      possible("applied-index-after-restart", (facts) => facts.hasAnyApplied && facts.latest === "crash"),
      possible("applied-index-after-snapshot", (facts) => facts.latest === "restore"),
      possible("leader-does-not-apply", (facts) => facts.isLeader && facts.hasWorkingFollower),
      possible("commit-not-adopted", (facts) => !facts.isLeader && !facts.isLeaderBehind && !facts.hasWorkingFollower),
      possible("apply-loop", (facts) => facts.hasAnyApplied && !(facts.isLeader && facts.latest === "nothing")),
    ],
  },
} satisfies Partial<Rows>;

function rejectsAfterInstall({ isInstalled, rejectsNextAppend }: HintFacts<"snapshot-repeated">): boolean {
  return rejectsNextAppend === true && isInstalled !== false;
}

type Rejections = HintFacts<"appends-rejected">;

function isLostBy(event: Loss): (facts: Rejections) => boolean {
  return ({ inSnapshot, prev, sinceAccepted }) => prev > 0 && !inSnapshot && !!sinceAccepted?.includes(event);
}

/** The follower rejects an entry that it has accepted, and nothing has happened to it since. */
function isUnexplained({ inSnapshot, isSimulated, prev, sinceAccepted }: Rejections & Setting): boolean {
  return isSimulated && prev > 0 && !inSnapshot && sinceAccepted?.length === 0;
}

/** The follower is right to reject, as far as the run shows. */
function isMismatch({ inSnapshot, prev, sinceAccepted }: Rejections): boolean {
  return prev > 0 && !inSnapshot && sinceAccepted === null;
}
