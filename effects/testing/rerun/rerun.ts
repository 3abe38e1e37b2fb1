// `rerun` tests a handwritten host against a message log. This file chooses the steps to repeat, and refuses a log that
// cannot test a host. `NodeRun` repeats the steps of one node.
import type { Bytes } from "../../../core/entry.ts";
import { type Findings, type HostHint, type ScannedStep, scanWithFindings } from "../../logs/mod.ts";
import { isSameState } from "../../recorder/mod.ts";
import { groupBy } from "../../base/group_by.ts";
import { reasonOf } from "../../base/problem.ts";
import { NodeRun, type Trial } from "./node_run.ts";
import { hostHintsIn } from "./host_record.ts";
import { Pace } from "./pace.ts";
import type { StartHost } from "./surroundings.ts";

const RULE_ABOUT_TICKS = "host-rule-6";
/** Each node is also crashed with none, one, and up to this many of its last writes finished. */
const MAX_WRITES_BEFORE_CRASH = 4;

/**
 * Feeds a message log to a handwritten host, one node at a time, and rejects if the host throws or breaks the contract
 * for hosts. `log` is the result of `shrink`, one log of `recordLog`, or the concatenated logs of a cluster's nodes.
 *
 * Only what came from outside is taken from the log: messages of peers, ticks, requests, the moments of snapshots, and
 * crashes. The host itself writes, applies, and restarts from what it has stored. A log that shows a mistake is repeated
 * up to that mistake, and any other log to its end.
 *
 * An error that begins with "rerun cannot" is about the test, and proves no mistake. `docs/reference/shells.md` has an example.
 */
export async function rerun(log: string | Bytes | Iterable<string>, start: StartHost): Promise<void> {
  const { findings, steps } = read(log);
  const hint = chooseHint(findings);
  const stepsOfNodes = stepsToRepeat(steps, findings, hint);
  for (const [{ before, node }] of stepsOfNodes) {
    if (before.term > 0) {
      throw unusable(`it lacks the first start of node ${node}, so its disk is unknown. Record from an empty disk.`);
    }
  }
  if (hint === null) requireEveryStep(findings, stepsOfNodes);
  const trial: Trial = { start, hasMistake: hint !== null, changes: new Map(), pace: new Pace() };
  for (const nodeSteps of stepsOfNodes) {
    const pendingWrites = await new NodeRun(nodeSteps, trial).run(Infinity);
    for (let writes = 0; writes <= Math.min(pendingWrites, MAX_WRITES_BEFORE_CRASH); writes++) {
      await new NodeRun(nodeSteps, trial).run(writes);
    }
  }
}

/** The steps of each node that the hint quotes, or of all nodes if there is no hint. */
function stepsToRepeat(
  steps: readonly ScannedStep[],
  { story }: Findings,
  hint: HostHint | null,
): readonly (readonly ScannedStep[])[] {
  const quoted = hint?.evidence.map(({ line }) => stepAt(steps, story.locate(line).line)) ?? steps;
  // The peers' later messages answer the mistake, so they would not fit a fixed host.
  const end = steps.findLastIndex((step) => quoted.includes(step)) + 1;
  const byNode = groupBy(steps.slice(0, end), ({ node }) => node);
  const nodes = new Set(quoted.map(({ node }) => node).reverse());
  return [...nodes].map((id) => byNode.get(id) ?? []);
}

function read(log: string | Bytes | Iterable<string>): ReturnType<typeof scanWithFindings> {
  let scanned;
  try {
    scanned = scanWithFindings(log);
  } catch (error) {
    throw unusable(`pass the contents of a log that replay reads (${reasonOf(error)}).`);
  }
  if (scanned.findings.log.origin.kind !== "foreign" && scanned.steps.length > 0) return scanned;
  throw unusable("it needs the header and the steps that recordLog writes.");
}

/** The first mistake that a fixed host can avoid, although the log dictates its ticks and its first voters. */
function chooseHint(findings: Findings): HostHint | null {
  const hints = hostHintsIn(findings);
  const hint = hints.find(({ finding, kind }) =>
    kind !== RULE_ABOUT_TICKS && finding.mistake.kind !== "start-with-other-members"
  );
  if (hint !== undefined || hints.length === 0) return hint ?? null;
  const [{ kind, message }] = hints;
  const advice = kind === RULE_ABOUT_TICKS
    ? "The ticks come from the log, so test your timer with fuzzRaft."
    : "The first voters come from the log, so record with the same list on every node.";
  throw unusable(`${message}. ${advice}`);
}

function requireEveryStep({ story }: Findings, stepsOfNodes: readonly (readonly ScannedStep[])[]): void {
  const advice = "Pass a log with every step.";
  if (story.losses.length > 0) throw unusable(`${story.losses[0]} ${advice}`);
  for (const nodeSteps of stepsOfNodes) {
    const afterGap = nodeSteps.find((step, i) =>
      i > 0 && !step.followsRestart && !isSameState(nodeSteps[i - 1].after, step.before)
    );
    if (afterGap !== undefined) {
      throw unusable(`steps of node ${afterGap.node} are missing before line ${afterGap.line}. ${advice}`);
    }
  }
}

/** The last step on a line, or else the step that follows the state on it. */
function stepAt(steps: readonly ScannedStep[], line: number): ScannedStep {
  const later = steps.filter((step) => step.line >= line);
  return later.length === 0 ? steps[steps.length - 1] : later.reduce((a, b) => b.line <= a.line ? b : a);
}

function unusable(reason: string): Error {
  return new Error(`rerun cannot use this log: ${reason}`);
}
