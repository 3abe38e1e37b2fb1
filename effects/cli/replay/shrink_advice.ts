// The last line of `shrink`, which tells the user how to test a fix of the mistake in a log. The best test is `rerun`, which
// feeds the shrunk log to the user's host. It cannot show every mistake, and then the advice is `fuzzRaft`, or a check of
// the storage or the state machine.
import { eventsOfLog, type Target } from "../../debugger/mod.ts";
import { type Findings, isFaultOfMachine, isFromRecorder, type Observation } from "../../logs/mod.ts";
import { isPeerType } from "../../wire/message_table.ts";
import { listInWords } from "../../base/words.ts";
import type { NodeId } from "../../../core/entry.ts";

export const GUIDE = "docs/guides/replay.md";

/** `checkMachine` cannot read the commands in a log of `startNode`. */
export const FOR_START_NODE =
  "To test a machine of startNode, give checkMachine what readHistory returns for a node's data directory.";

interface Advice {
  /** What can test a fix of the host: the shrunk log, `fuzzRaft`, or nothing, because the code need not change. */
  readonly test: "log" | "fuzz" | "none";
  readonly text: string;
}

/** The mistakes in which a node restarts with other data than it had written. */
const STORAGE_MISTAKES: readonly Observation["kind"][] = [
  "term-lost",
  "vote-lost",
  "entries-lost",
  "acknowledged-entries-lost",
  "entry-revived",
  "commit-lost",
  "restart-with-other-members",
];

const TIMER_MISTAKES: readonly Observation["kind"][] = [
  "constant-random",
  "no-ticks-while-busy",
  "no-ticks-for-long",
  "no-ticks-while-leaderless",
];

const CHECK_STORAGE = "test your storage with checkStorage from /host";

/** `shrunk` has the findings of the result. */
export function adviceOn({ findings, group, hint }: Target, shrunk: Findings): Advice {
  const { log } = findings;
  if (!isFromRecorder(log.origin)) {
    const storageNote = log.format === "raftfold" ? ` If a node has restarted, also ${CHECK_STORAGE}.` : "";
    const text = "Next: a log cannot be fed to this implementation. To test a fix, run it under fuzzRaft or fuzz " +
      `(docs/guides/fuzz.md).${storageNote}`;
    return { test: "fuzz", text };
  }
  if (isFaultOfMachine(findings, group)) {
    const text =
      "Next: the entries agree, so test your state machine: pass it and the original log to checkMachine from " +
      `/log. ${FOR_START_NODE} With a handwritten host, run it under fuzzRaft with exerciseSnapshots: true (${GUIDE}).`;
    return { test: "fuzz", text };
  }
  const mistake = hint?.finding.mistake;
  if (mistake?.kind === "start-with-other-members") {
    const text =
      "Next: this is an operator's mistake, and needs no test. Give every node the same list of first voters.";
    return { test: "none", text };
  }
  return adviceOnHost(hint, shrunk);
}

/** For a log of `recordLog` in which the host, its storage or its network is at fault. */
function adviceOnHost(hint: Target["hint"], shrunk: Findings): Advice {
  const mistake = hint?.finding.mistake;
  const starts = startsIn(shrunk);
  const lacksStart = starts.some(({ isResumed, node }) => isResumed && node === mistake?.node);
  const obstacle = whyNoRerun(mistake, { lacksStart });
  const test = obstacle === null ? "log" : "fuzz";
  const hostTest = describeHostTest(shrunk, obstacle);
  const bothTests = `${CHECK_STORAGE}. If that passes, raise its option sequences, and make sure that a write is ` +
    `durable before it resolves. If you do not use startHost, also ${hostTest} (${GUIDE}).`;
  if (mistake?.kind === "restarts-empty") {
    const text =
      `Next: if node ${mistake.node} had lost its disk, this is an operator's mistake and needs no test: such a ` +
      `node must get a new id. If its disk was intact, ${bothTests}`;
    return { test: "none", text };
  }
  if (mistake !== undefined && STORAGE_MISTAKES.includes(mistake.kind)) return { test, text: `Next: ${bothTests}` };
  const sendNote = test === "log" && hint?.kind === "host-rule-3"
    ? " If the mistake follows a failed send, let that send fail in the test too."
    : "";
  const storageNote = starts.some(({ isRestart, isResumed }) => isRestart || isResumed)
    ? ` A node may have restarted with wrong data, so also ${CHECK_STORAGE}.`
    : "";
  // The log shows only the damage. With `startHost`, that leaves the network and the storage.
  if (mistake === undefined || isObjectionToPeer(mistake)) {
    const text = "Next: your network may have altered a message. Make sure that it delivers " +
      `each message unchanged, and then replay a new recording.${storageNote} If you do not use startHost, also ${hostTest} (${GUIDE}).`;
    return { test, text };
  }
  return { test, text: `Next: ${hostTest} (${GUIDE}).${sendNote}${storageNote}` };
}

/** A state in which a node starts or restarts in a log. */
interface Start {
  readonly node: NodeId;
  readonly isRestart: boolean;
  /** Whether it is the node's first state in the log, although the node has run before. */
  readonly isResumed: boolean;
}

function startsIn({ story }: Findings): readonly Start[] {
  return story.groups.flatMap(({ events }) => [...eventsOfLog(events, "logged")])
    .filter((event) => "state" in event)
    .map(({ state, type }) => ({
      node: state.id,
      isRestart: type === "restart",
      isResumed: type === "start" && state.term > 0,
    }));
}

/** How to test the host, as an imperative clause. `obstacle` is the result of `whyNoRerun`. */
function describeHostTest({ story: { joining: { files } } }: Findings, obstacle: string | null): string {
  if (obstacle !== null) return `run your host under fuzzRaft with exerciseSnapshots: true, because ${obstacle}`;
  const input = files.length > 1 ? `the concatenation of ${listInWords(files)}` : listInWords(files);
  return `feed ${input} to your host with rerun from /sim`;
}

/** Why `rerun` cannot repeat the mistake, as a clause. Null if it can. */
function whyNoRerun(mistake: Observation | undefined, { lacksStart }: { readonly lacksStart: boolean }): string | null {
  if (mistake === undefined) return "no line of the log shows the host's mistake";
  const input = mistake.kind === "objection" ? mistake.input : null;
  if (input === "Tick" || TIMER_MISTAKES.includes(mistake.kind)) {
    return "a test that feeds the log would repeat its ticks, whatever your timer does";
  }
  if (isObjectionToPeer(mistake)) return "the log shows the damage, but not the step that has caused it";
  return lacksStart ? `the log lacks the first start of node ${mistake.node}, which rerun needs` : null;
}

function isObjectionToPeer(mistake: Observation): boolean {
  return mistake.kind === "objection" && isPeerType(mistake.input);
}
