// Tells the user which rules a fuzz run could not check. A gap is a reason why the checker had to skip rules, such as a message
// whose fields it does not recognize.
import type { GapKind } from "../../checks/mod.ts";
import { describeGap, type Findings } from "../../logs/mod.ts";
import type { Cluster } from "./cluster.ts";
import { adviceOn } from "./field_advice.ts";
import { readable } from "./readable.ts";

/** The gaps that other field names could close. In the others, every field was read. */
const GAPS_IN_FIELDS: readonly GapKind[] = [
  "noEntries",
  "noEntryTerms",
  "noLastEntry",
  "brokenEntries",
  "misplacedEntries",
  "noMessages",
  "noAcks",
  "unreadable",
  "unreadableUpToTerm",
  "missingRequest",
  "orphan",
];

const USE_KNOWN_FIELDS = "Use the field names in docs/reference/message-logs.md, or add them in the adapter.";

const NAME_THE_REQUEST = "Send each response in the step of its request, or add matchIndex to it.";

const MAX_QUOTED_CHARS = 300;

const UNKNOWN_FORMAT = "The messages were not recognized, so only applied commands and progress were checked.";

const UNKNOWN_VERDICTS =
  "Some responses have no field such as success, so votes and acknowledgements were not checked.";

/** Says why some rules were skipped and how to enable them. Null if nothing is worth reporting. */
export function gapIn(cluster: Cluster, findings: Findings | null, trustsResponses: boolean): string | null {
  const { lines, reader } = cluster;
  if (findings === null || findings.messages === 0) {
    return `${UNKNOWN_FORMAT} ${adviceFor(cluster, findUnknown(cluster))}`;
  }
  if (!trustsResponses) {
    return `${UNKNOWN_VERDICTS} ${adviceFor(cluster, lines.find((line) => reader.hidesVerdict(line)))}`;
  }
  // A Raft may have messages of its own. Users' tests assert that those alone leave `unchecked` empty.
  if (findings.skippedRules.every(({ gap }) => gap.kind === "unknownMessage")) return null;
  return describeSkippedRules(cluster, findings);
}

function describeSkippedRules(cluster: Cluster, { skippedRules }: Findings): string {
  const rules = [...new Set(skippedRules.flatMap(({ rules }) => rules))].join(", ");
  const unknown = findUnknown(cluster);
  if (unknown !== undefined) {
    const advice = adviceFor(cluster, unknown);
    return `Rules skipped because the message ${quote(unknown)} was not recognized: ${rules}. ${advice}`;
  }
  // The checker names a line, and advises on logging. Here the log is complete, and may not be saved.
  const [{ gap }] = skippedRules.toSorted((a, b) => b.rules.length - a.rules.length);
  const cited = gap.line === undefined ? undefined : cluster.lines[gap.line - 1];
  const why = describeGap(gap, () => `the message ${quote(cited ?? "")}`, "in");
  return `Rules skipped because ${why}: ${rules}. ${remedyFor(cluster, gap.kind, cited)}`.trimEnd();
}

function remedyFor(cluster: Cluster, kind: GapKind, line: string | undefined): string {
  if (kind === "unpaired" || kind === "possibleDuplicate") return NAME_THE_REQUEST;
  return GAPS_IN_FIELDS.includes(kind) ? adviceFor(cluster, line) : "";
}

/** The first line that looks like a Raft message, but that the reader does not recognize. */
function findUnknown({ lines, reader }: Cluster): string | undefined {
  return lines.find((line) => /^\{.*(?:term|\{"unknown":)/i.test(line) && !reader.recognizes(line));
}

function adviceFor({ settings }: Cluster, line = ""): string {
  return adviceOn(line, settings.subject.language ?? "javascript") ?? USE_KNOWN_FIELDS;
}

function quote(line: string): string {
  return readable(line).slice(0, MAX_QUOTED_CHARS);
}

/** A malformed message is a gap for the rules, but once a finding quotes it as the bug, it needs no advice. */
export function withoutOwnGaps(findings: Findings): Findings {
  const { hints, skippedRules, violations } = findings;
  const quoted = new Set([...violations, ...hints.flatMap(({ evidence }) => evidence)].map(({ line }) => line));
  return { ...findings, skippedRules: skippedRules.filter(({ gap }) => !quoted.has(gap.line ?? 0)) };
}
