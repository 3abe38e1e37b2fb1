/**
 * Loads the recordings, selects the initial step and handles later updates from the worker.
 *
 * @module
 */
import { batch } from "@preact/signals";
import type { Finding } from "../../../runtime/findings/finding.ts";
import type { Branch, WorkerEvent } from "../protocol.ts";
import { parseAddress } from "./address.ts";
import { client } from "./client.ts";
import { numberOf } from "./links.ts";
import { play } from "./player.ts";
import {
  axis,
  branches,
  chosen,
  complete,
  following,
  length,
  live,
  moment,
  now,
  problem,
  progress,
  scale,
  tab,
} from "./store.ts";
import { selected, shown, status, view, waiting } from "./store.ts";
import { choose, goToEnd, jump } from "./navigation.ts";
import { moved, type View, whole, within } from "./view.ts";

/** The initial view, kept to detect whether the user has navigated. */
let untouched: View | null = null;

/** Opens local files, or without any the server's recordings. */
export async function open(files: readonly File[] = []): Promise<void> {
  if (files.length > 0) reset();
  else if (location.protocol === "file:") return showPlayground();
  client.start(onEvent);
  // A preview may lack the linked step, or number it differently.
  const answer = await client.ask({ type: "open", files, whole: parseAddress(location.hash) !== null });
  if (answer.type === "static") return showPlayground();
  if (answer.type === "failed") {
    status.value = "";
    problem.value = answer.message;
  }
  if (answer.type !== "opened") return;
  live.value = answer.live;
  complete.value = answer.complete;
  if (answer.complete) progress.value = 1;
  await begin(answer.branch);
}

function showPlayground(): void {
  status.value = "";
  tab.value = "playground";
}

/** Clears everything that belongs to the previous recording. */
function reset(): void {
  batch(() => {
    tab.value = "replay";
    branches.value = [];
    shown.value = selected.value = progress.value = 0;
    moment.value = chosen.value = now.value = null;
    following.value = false;
    problem.value = waiting.value = "";
    status.value = "Opening the file …";
  });
  history.replaceState(null, "", "#");
}

/** Shows the first branch. */
async function begin(branch: Branch): Promise<void> {
  const address = parseAddress(location.hash);
  const step = address === null ? null : await numberOf(address, branch.length);
  const plays = location.hash === PLAY && !matchMedia("(prefers-reduced-motion: reduce)").matches;
  batch(() => {
    branches.value = [branch];
    status.value = "";
    view.value = whole(axis.value);
    if (step !== null) arrive(step);
    else if (branch.safety?.report.violations.length) {
      arrive(branch.safety.steps[branch.safety.report.violations[0].line]);
    } else if (live.value) followFrom(RECENT_MS);
    else if (plays) play();
    else if (branch.findings.length > 0) choose(branch.findings[0]);
    else selected.value = Math.min(1, branch.length);
    untouched = view.value;
  });
}

/** The initially visible duration of a live cluster. */
const RECENT_MS = 20_000;

function followFrom(ms: number): void {
  const { scale, to } = axis.value;
  if (scale === "time") view.value = within({ from: to - ms, to }, axis.value);
  goToEnd();
}

/** The URL fragment that starts playback. */
const PLAY = "#play";
/** The number of visible steps after following a link. */
const STEPS = 120;

/** Selects a step and zooms to its surroundings. */
function arrive(step: number): void {
  const [from, to] = [step - STEPS / 2, step + STEPS / 2].map((at) => Math.min(Math.max(1, at), length.value));
  const { places } = axis.value;
  if (length.value > 0) {
    view.value = { from: places[from - 1], to: Math.max(places[to - 1], places[from - 1] + axis.value.minSpan) };
  }
  jump(step);
}

function onEvent(news: WorkerEvent): void {
  switch (news.type) {
    case "progress":
      progress.value = news.total === 0 ? 0 : news.done / news.total;
      return;
    case "failed":
      problem.value = news.message;
      return;
    case "waiting":
      waiting.value = news.message;
      return;
    case "grown":
      waiting.value = "";
      complete.value = true;
      return void (branches.value.length === 0 ? begin(news.branch) : grown(news.branch));
  }
}

/** Replaces a branch with a longer version. The selected step is kept, even if it was renumbered. */
async function grown(more: Branch): Promise<void> {
  const was = moment.value;
  let number = selected.value;
  if (was !== null && was.number === number && number > 0 && shown.value === more.branch) {
    const { node, run, step } = was;
    const answer = await client.ask({ type: "locate", branch: more.branch, node, run, step });
    if (answer.type === "found" && answer.number !== null) number = answer.number;
  }
  const isUntouched = view.value === untouched && !live.value;
  batch(() => {
    branches.value = branches.value.map((old) => old.branch === more.branch ? more : old);
    chosen.value = more.findings.find((finding) => isAlike(finding, chosen.value)) ?? null;
    if (shown.value !== more.branch) return;
    if (following.value) return goToEnd();
    if (isUntouched) view.value = whole(axis.value);
    if (isUntouched && more.findings.length > 0) return choose(more.findings[0]);
    const by = number - selected.value;
    selected.value = number;
    if (scale.value === "steps" && by !== 0) view.value = moved(view.value, by, axis.value);
  });
}

/** Whether two findings describe the same incident before and after an update. */
function isAlike({ cause, from }: Finding, other: Finding | null): boolean {
  return other !== null && cause.type === other.cause.type && Math.abs(from - other.from) < SAME_MS;
}

/** Findings of one type that start within this interval are the same incident. */
const SAME_MS = 500;
