// The wording of each gap in a log, and the change to the logging that closes it. A gap is a reason to think that lines
// are missing or out of order. It turns off the rules that argue from a missing message, and `report.ts` prints these
// texts with the skipped rules.
import { nodesInWords } from "../../base/words.ts";
import type { Gap, GapKind } from "../../checks/mod.ts";
import type { LogFormat } from "../events/format_traits.ts";

const IN_HANDLER = "Log each call at the end of its handler, on the node that receives it.";

const WITH_REQUEST = "Log each request together with its response, or add matchIndex to the response.";

const IN_ONE_ORDER =
  "Write the lines of all nodes to the same output as they happen, not node by node, and flush each line.";

const AS_JSON = "Log each message whole and as JSON, with the field names in docs/reference/message-logs.md. " +
  "Omit any message that is not a vote request, an append, a snapshot or a response to one.";

const STATE_THE_VOTERS = "Print the line `raftfold: voters A B C` before the first message, and after each change.";

const ALL_FILES = "Keep all rotated files since each node's start, and concatenate them, the oldest first.";

const ALL_NUMBERS = "Keep every numbered line unchanged, and pass all files together.";

/** The facts of a gap, in words. */
interface Words {
  /** Such as `line 12`. */
  readonly place: string;
  readonly nodes: string;
  readonly term: number;
  readonly gap: Gap;
}

/** A clause that is a plain string gets the gap's line in front of it, if there is one. */
type Wording = readonly [clause: string | ((words: Words) => string), remedy?: string];

const GAPS: Readonly<Record<GapKind, Wording>> = {
  defaultLog: ["default logging omits appends"],
  trace: ["a trace omits the terms and data of entries"],
  outputOff: [({ gap }) => `line ${gap.line} turns the output off`],
  afterCall: [
    "the sender logs each call only after the reply",
    `${IN_HANDLER} A null response counts as a failed call.`,
  ],
  outOfOrder: ["a follower acknowledges entries before the line on which it gets them", IN_HANDLER],
  failedCall: ["a failed call may have been delivered", IN_HANDLER],
  neverSent: [
    "committed entries were never sent",
    "Log every AppendEntries and InstallSnapshot call, starting with empty logs.",
  ],
  oneReceiver: [
    "it has the calls to only one node",
    "Pass the logs of all nodes together. If there are only two, print the line `raftfold: voters A B`.",
  ],
  otherNames: [
    "no leader ever receives a message, so senders and receivers may be named differently",
    "Give `to` the same ids as `from`, `leaderId` and `candidateId`.",
  ],
  onlySends: [
    "it shows what is sent, but not what is delivered",
    "Log each message when it arrives (in Maelstrom, --log-net-recv).",
  ],
  noEntries: ["an append does not show its entries", "Log `entries` in every append, also when it is empty."],
  noEntryTerms: ["the terms of entries are not shown", "Log requests as JSON, with a `term` in each entry."],
  negativeEntryTerm: [
    "an append has a placeholder entry with a negative term, which the follower may have stored",
    "Send a heartbeat without entries, or leave the placeholder out of the logged request.",
  ],
  misplacedEntries: [
    "entries do not follow the previous index",
    "Encode the request before the handler changes it, and number entries as prevLogIndex does.",
  ],
  repeatedEntries: [
    "entries do not follow the previous index, because some come twice",
    "Check that a follower skips the entries that it already has.",
  ],
  noLastEntry: [
    "vote requests do not show the candidate's last entry",
    "Log lastLogIndex and lastLogTerm in vote requests.",
  ],
  termZero: [
    "a node leads term 0, but the log also uses 0 for the term of an empty log",
    "Log -1 as the lastLogTerm and prevLogTerm of an empty log, or hold the first election in term 1.",
  ],
  unpaired: ["a response has no request on its line, no request id and no matchIndex", WITH_REQUEST],
  orphan: ["a response names a request that is missing or not recognized"],
  possibleDuplicate: [
    "a follower accepts an append that it should reject, unless the response is a duplicate",
    WITH_REQUEST,
  ],
  noSnapshots: [
    "the test takes snapshots, but no InstallSnapshot call is logged",
    "Log the InstallSnapshot handler too.",
  ],
  unknownMessage: ["a message is not recognized, and may hold a snapshot or a higher term", AS_JSON],
  possibleSnapshot: ["a message is not recognized, so a snapshot may explain why commands are repeated", AS_JSON],
  noLogOf: [({ nodes }) => `there is no log of ${nodes}`, "Pass the logs of all nodes together."],
  mixed: [
    "the lines of several tests are mixed",
    "Run one test at a time: go test -v -parallel 1, or cargo test -- --nocapture --test-threads=1.",
  ],
  oldTerms: ["responses carry old terms, so the order of the nodes' lines is unknown", IN_ONE_ORDER],
  noOrder: ["the nodes' lines fit no order", IN_ONE_ORDER],
  unmergedMembership: ["the membership may have changed, so the nodes' lines cannot be merged", STATE_THE_VOTERS],
  missingNode: ["the lines of a node may be missing", IN_ONE_ORDER],
  linesEnded: [({ nodes, place }) => `from ${place} on, the lines of ${nodes} have ended`, IN_ONE_ORDER],
  missingInputs: [
    ({ gap, nodes }) => `inputs of ${nodes} may be missing or out of order from line ${gap.line} on`,
    "Stop the nodes gracefully, so that their recordings are complete.",
  ],
  strayMessage: [
    ({ place }) => `no logged step sends the message at ${place}`,
    "Check that the network delivers each message unchanged, and only within its own cluster.",
  ],
  noHeader: ["the headers of recordLog are missing", ALL_FILES],
  noStepAfterHeader: ["no step directly follows a header of recordLog", ALL_FILES],
  unfolded: [({ place }) => `the state of the node on ${place} is unknown`, ALL_FILES],
  lostSteps: [({ nodes, place }) => `steps of ${nodes} are missing before ${place}`, ALL_FILES],
  rotated: ["the log may have lost lines in a rotation", "If none is lost, concatenate the files."],
  noMessages: ["every message is unreadable or missing", AS_JSON],
  unreadable: [({ place }) => `${place} is unreadable`, AS_JSON],
  unreadableUpToTerm: [({ place, term }) => `${place} is unreadable, which matters up to term ${term}`, AS_JSON],
  existingState: [({ nodes }) => `${nodes} starts with existing state`, "Start the log before the first election."],
  noMessageToLeader: [
    ({ gap }) => `it has no message to leader ${gap.nodes}`,
    "Pass the logs of all nodes together, and log responses as well as requests.",
  ],
  omittedElection: [({ term }) => `it omits the election of term ${term}`],
  noAcks: ["it has no acknowledgements", "Log responses as well as requests."],
  leaderlessLastTerm: [
    ({ place }) => `${place} gives a last entry of a term that has had no leader yet`,
    "Send the term of the last entry as lastLogTerm, not the current term.",
  ],
  firstMessagesMissing: [({ place }) => `${place} comes from a leader whose first messages are missing`],
  leaderBeforeElection: [
    ({ place }) => `${place} comes from a leader, before any election`,
    "Log from the first election on. If the first leader needs none, print the line `raftfold: voters A B C` before the first message.",
  ],
  brokenEntries: [({ place }) => `${place} has entries that lack a term or do not follow the previous index`],
  missingElection: [({ place, term }) => `${place} refers to an entry of term ${term}, whose election is missing`],
  missingRequest: [({ place }) => `${place} answers a request that is missing or not recognized`],
  undeliveredRequest: [({ place }) => `${place} is a response, but no line delivers the request to its sender`],
  earlierMembership: ["earlier entries may have changed the membership", STATE_THE_VOTERS],
  membershipChange: [({ place }) => `membership may change from ${place} on`, STATE_THE_VOTERS],
};

/** The remedies that are specific to some kind of gap. */
export const REMEDIES: readonly string[] = Object.values(GAPS).flatMap(([, remedy]) => remedy ?? []);

/** The gap as a clause. `preposition` precedes the place of a single line. */
export function describeGap(gap: Gap, describeLine: (line: number) => string, preposition: string = "on"): string {
  const { isOnset, kind, line, nodes, term = 0 } = gap;
  const [clause] = GAPS[kind];
  const place = line === undefined ? "" : describeLine(line);
  if (typeof clause !== "string") return clause({ gap, place, term, nodes: nodes ? nodesInWords(nodes) : "" });
  if (line === undefined) return clause;
  return isOnset ? `from ${place} on, ${clause}` : `${preposition} ${place}, ${clause}`;
}

export function remedyFor({ kind }: Gap, format: LogFormat, hasLostNumbers: boolean = false): string {
  if (hasLostNumbers && GAPS[kind][1] === ALL_FILES) return ALL_NUMBERS;
  if (format.endsWith("-log") || format === "etcd-trace") return "Log each message as it enters Step or its handler.";
  const names = format === "figure-2" ? ", with the field names in docs/reference/message-logs.md" : "";
  return GAPS[kind][1] ?? `Log every message that any node receives, from the first election on${names}.`;
}
