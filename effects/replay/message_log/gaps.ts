// Why rules cannot be checked in a log, and the change to the logging that turns them on.
import type { LogFormat } from "./formats.ts";

/** The gaps that a log of RPCs can have, as clauses. */
export const GAPS = {
  afterCall: "the sender logs each call only after the reply",
  outOfOrder: "a follower acknowledges entries before the line on which it gets them",
  failedCall: "a failed call may have been delivered",
  neverSent: "committed entries were never sent",
  oneReceiver: "it has the calls to only one node",
  otherNames: "no leader ever receives a message, so senders and receivers may be named differently",
  onlySends: "it shows what is sent, but not what is delivered",
  noEntries: "an append does not show its entries",
  noEntryTerms: "the terms of entries are not shown",
  misplacedEntries: "entries do not follow the previous index",
  repeatedEntries: "entries do not follow the previous index, because some come twice",
  noLastEntry: "vote requests do not show the candidate's last entry",
  termZero: "a node leads term 0, but the log also uses 0 for the term of an empty log",
  unpaired: "a response has no request on its line, no request id and no matchIndex",
  orphan: "a response names a request that is missing or not recognized",
  possibleDuplicate: "a follower accepts an append that it should reject, unless the response is a duplicate",
  noSnapshots: "the test takes snapshots, but no InstallSnapshot call is logged",
  noLogOf: "there is no log of",
  mixed: "the lines of several tests are mixed",
} as const;

const IN_HANDLER = "Log each call at the end of its handler, on the node that receives it.";

const WITH_REQUEST = "Log each request together with its response, or add matchIndex to the response.";

const IN_ONE_ORDER =
  "Write the lines of all nodes to the same output as they happen, not node by node, and flush each line.";

/** The first entry whose text occurs in a reason applies to it. */
export const REMEDIES: readonly (readonly [reason: string, remedy: string])[] = [
  [GAPS.afterCall, `${IN_HANDLER} A null response counts as a failed call.`],
  [GAPS.outOfOrder, IN_HANDLER],
  [GAPS.failedCall, IN_HANDLER],
  [GAPS.neverSent, "Log every AppendEntries and InstallSnapshot call, starting with empty logs."],
  [
    GAPS.oneReceiver,
    "Pass the logs of all nodes together. If there are only two, print the line `raftfold: voters A B`.",
  ],
  ["no message to leader", "Pass the logs of all nodes together, and log responses as well as requests."],
  [GAPS.noLogOf, "Pass the logs of all nodes together."],
  [GAPS.otherNames, "Give `to` the same ids as `from`, `leaderId` and `candidateId`."],
  [GAPS.onlySends, "Log each message when it arrives (in Maelstrom, --log-net-recv)."],
  [GAPS.noEntries, "Log `entries` in every append, also when it is empty."],
  [GAPS.noEntryTerms, "Log requests as JSON, with a `term` in each entry."],
  [GAPS.repeatedEntries, "Check that a follower skips the entries that it already has."],
  [GAPS.misplacedEntries, "Encode the request before the handler changes it, and number entries as prevLogIndex does."],
  [GAPS.noLastEntry, "Log lastLogIndex and lastLogTerm in vote requests."],
  [GAPS.termZero, "Log -1 as the lastLogTerm and prevLogTerm of an empty log, or hold the first election in term 1."],
  [GAPS.unpaired, WITH_REQUEST],
  [GAPS.possibleDuplicate, WITH_REQUEST],
  [GAPS.noSnapshots, "Log the InstallSnapshot handler too."],
  [GAPS.mixed, "Run one test at a time: go test -v -parallel 1, or cargo test -- --nocapture --test-threads=1."],
  [
    "is unreadable",
    "Log each message whole and as JSON, with the field names in docs/reference/message-logs.md. " +
    "Omit any message that is not a vote request, an append, a snapshot or a response to one.",
  ],
  ["may be missing or out", "Stop the nodes gracefully, so that their recordings are complete."],
  ["a node may be missing", IN_ONE_ORDER],
  ["have ended", IN_ONE_ORDER],
  ["order", IN_ONE_ORDER],
  ["no leader yet", "Send the term of the last entry as lastLogTerm, not the current term."],
  ["no acknowledgements", "Log responses as well as requests."],
  ["membership", "Print the line `raftfold: voters A B C` before the first message, and after each change."],
  [
    "before any election",
    "Log from the first election on. If the first leader needs none, print the line `raftfold: voters A B C` before the first message.",
  ],
  ["existing state", "Start the log before the first election."],
];

export function remedyFor(reason: string, format: LogFormat): string {
  if (format.endsWith("-log") || format === "etcd-trace") return "Log each message as it enters Step or its handler.";
  const names = format === "figure-2" ? ", with the field names in docs/reference/message-logs.md" : "";
  return REMEDIES.find(([text]) => reason.includes(text))?.[1] ??
    `Log every message that any node receives, from the first election on${names}.`;
}
