// Loads the recordings, selects the initial step and handles later updates from the worker.
import { batch } from "@preact/signals";
import type { Finding } from "../../../runtime/findings/finding.ts";
import type { Branch, WorkerEvent } from "../protocol.ts";
import { parseFragment } from "./url_fragment.ts";
import { client } from "./client.ts";
import { resolveFragment } from "./links.ts";
import { play } from "./player.ts";
import {
  axis,
  branches,
  errorMessage,
  following,
  isLoaded,
  length,
  live,
  playbackPosition,
  progress,
  scale,
  selectedDetails,
  selectedFinding,
  tab,
} from "./store.ts";
import { branchIndex, selected, status, view, waitReason } from "./store.ts";
import { goToEnd, jumpToStep, selectFinding } from "./navigation.ts";
import { clampView, fullView, panView, type View } from "./view.ts";

/** The initial view, kept to detect whether the user has navigated. */
let initialView: View | null = null;

/** Opens local files, or without any the server's recordings. */
export async function open(files: readonly File[] = []): Promise<void> {
  if (files.length > 0) reset();
  else if (location.protocol === "file:") return showPlayground();
  client.start(onEvent);
  // A preview may lack the linked step, or number it differently.
  const answer = await client.ask({ type: "open", files, whole: parseFragment(location.hash) !== null });
  if (answer.type === "static") return showPlayground();
  if (answer.type === "failed") {
    status.value = "";
    errorMessage.value = answer.message;
  }
  if (answer.type !== "opened") return;
  live.value = answer.live;
  isLoaded.value = answer.complete;
  if (answer.complete) progress.value = 1;
  await showFirstBranch(answer.branch);
}

/** Shows another Go test of the open log, and discards the forks. */
export async function openTest(test: number): Promise<void> {
  const answer = await client.ask({ type: "test", test });
  if (answer.type === "failed") errorMessage.value = answer.message;
  if (answer.type !== "opened") return;
  reset();
  progress.value = 1;
  await showFirstBranch(answer.branch);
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
    branchIndex.value = selected.value = progress.value = 0;
    selectedDetails.value = selectedFinding.value = playbackPosition.value = null;
    following.value = false;
    errorMessage.value = waitReason.value = "";
    status.value = "Opening the file …";
  });
  history.replaceState(null, "", "#");
}

async function showFirstBranch(branch: Branch): Promise<void> {
  const address = parseFragment(location.hash);
  const step = address === null ? null : await resolveFragment(address, branch.length);
  const cited = Object.values(branch.safety?.steps ?? {}).find((number) => number > 0);
  const plays = location.hash === PLAY_FRAGMENT && !matchMedia("(prefers-reduced-motion: reduce)").matches;
  batch(() => {
    branches.value = [branch];
    status.value = "";
    view.value = fullView(axis.value);
    if (step !== null) zoomToStep(step);
    else if (cited !== undefined) zoomToStep(cited);
    else if (live.value) followFrom(RECENT_MS);
    else if (plays) play();
    else if (branch.findings.length > 0) selectFinding(branch.findings[0]);
    else selected.value = Math.min(1, branch.length);
    initialView = view.value;
  });
}

/** The initially visible duration of a live cluster. */
const RECENT_MS = 20_000;

function followFrom(ms: number): void {
  const { scale, to } = axis.value;
  if (scale === "time") view.value = clampView({ from: to - ms, to }, axis.value);
  goToEnd();
}

/** The URL fragment that starts playback. */
const PLAY_FRAGMENT = "#play";
/** The number of visible steps after following a link. */
const LINK_ZOOM_STEPS = 120;

/** Selects a step and zooms to its surroundings. */
function zoomToStep(step: number): void {
  const [from, to] = [step - LINK_ZOOM_STEPS / 2, step + LINK_ZOOM_STEPS / 2].map((at) =>
    Math.min(Math.max(1, at), length.value)
  );
  const { places } = axis.value;
  if (length.value > 0) {
    view.value = { from: places[from - 1], to: Math.max(places[to - 1], places[from - 1] + axis.value.minSpan) };
  }
  jumpToStep(step);
}

function onEvent(news: WorkerEvent): void {
  switch (news.type) {
    case "progress":
      progress.value = news.total === 0 ? 0 : news.done / news.total;
      return;
    case "failed":
      errorMessage.value = news.message;
      return;
    case "waiting":
      waitReason.value = news.message;
      return;
    case "grown":
      waitReason.value = "";
      isLoaded.value = true;
      return void (branches.value.length === 0 ? showFirstBranch(news.branch) : extendBranch(news.branch));
  }
}

/** Replaces a branch with a longer version. The selected step is kept, even if it was renumbered. */
async function extendBranch(more: Branch): Promise<void> {
  const was = selectedDetails.value;
  let number = selected.value;
  if (was !== null && was.number === number && number > 0 && branchIndex.value === more.branch) {
    const { node, run, step } = was;
    const answer = await client.ask({ type: "locate", branch: more.branch, node, run, step });
    // The user may have selected another step meanwhile.
    number = (selected.value === number && answer.type === "found" ? answer.number : null) ?? selected.value;
  }
  const isUntouched = view.value === initialView && !live.value;
  batch(() => {
    branches.value = branches.value.map((old) => old.branch === more.branch ? more : old);
    selectedFinding.value = more.findings.find((finding) => isSameIncident(finding, selectedFinding.value)) ?? null;
    if (branchIndex.value !== more.branch) return;
    if (following.value) return goToEnd();
    if (isUntouched) view.value = fullView(axis.value);
    if (isUntouched && more.findings.length > 0) return selectFinding(more.findings[0]);
    const by = number - selected.value;
    selected.value = number;
    if (scale.value === "steps" && by !== 0) view.value = panView(view.value, by, axis.value);
  });
}

/** Whether two findings describe the same incident before and after an update. */
function isSameIncident({ cause, from }: Finding, other: Finding | null): boolean {
  return other !== null && cause.type === other.cause.type && Math.abs(from - other.from) < SAME_INCIDENT_MS;
}

/** Findings of one type that start within this interval are the same incident. */
const SAME_INCIDENT_MS = 500;
