// Opens recordings in the Replay tab, selects the initial step, and handles later updates from the worker.
//
// The recordings come from the server of `raftfold view`, or from local files that the user drops on the page. Each source
// gets a worker of its own (`client.ts`). A large recording first arrives as a preview, and a live one keeps growing.
import { batch } from "@preact/signals";
import type { Finding } from "../../../runtime/findings/finding.ts";
import type { Branch, WorkerEvent, WorkerResponse } from "../protocol.ts";
import { fileInFragment, namesStep, parseFragment, withFile } from "./url_fragment.ts";
import { client, Connection } from "./client.ts";
import { keepInHistory } from "./playground/store.ts";
import { fragmentOf, setFragment } from "./history.ts";
import { resolveLink, tryLink } from "./links.ts";
import { play } from "./player.ts";
import {
  axis,
  branches,
  branchIndex,
  errorMessage,
  following,
  forks,
  isLoaded,
  length,
  live,
  loadingFile,
  openedFile,
  playbackPosition,
  progress,
  scale,
  selected,
  selectedDetails,
  selectedFinding,
  status,
  type Tab,
  tab,
  view,
  waitReason,
  wantedFile,
} from "./store.ts";
import { goToEnd, jumpToStep, selectFinding, showBranch } from "./navigation.ts";
import { clampView, fullView, panView, type View } from "./view.ts";

/** The initial view, kept to detect whether the user has navigated. */
let initialView: View | null = null;

/** Whether the server's recordings are open or being opened. */
let hasAskedServer = false;
/** The worker that is reading local files. The page keeps what it shows until those turn out to be readable. */
let pendingConnection: Connection | null = null;

/** Shows what the URL names. It opens the server's recordings, unless the URL refers to local files. */
export async function openUrl(): Promise<void> {
  const file = fileInFragment(location.hash);
  if (file === null ? hasAskedServer : file === openedFile.value) return await followLink();
  const isFirst = openedFile.value === null && wantedFile.value === null && !hasAskedServer;
  reset(null);
  wantedFile.value = file;
  setFragment("replay", location.hash || "#");
  hasAskedServer = file === null;
  const connection = file === null && location.protocol !== "file:" ? new Connection() : null;
  client.use(connection);
  if (connection !== null) connection.onEvent = onEvent;
  // A preview may lack the linked step, or number it differently.
  const answer = await connection?.ask({ type: "open", files: [], whole: namesStep(location.hash) });
  if (answer?.type === "opened") return showOpened(answer);
  if (answer?.type === "cancelled") return;
  status.value = "";
  if (answer?.type === "failed") errorMessage.value = answer.message;
  // A static host has no recordings, so its page begins with the playground.
  else if (isFirst && file === null && !hasChosenTab) tab.value = "playground";
}

let hasChosenTab = false;

/** Switches between the playground and the replay. The browser's history keeps the other one. */
export function showTab(next: Tab): void {
  if (tab.value === next) return;
  hasChosenTab = true;
  keepInHistory();
  tab.value = next;
  if (next === "playground") return;
  setFragment("replay", fragmentOf("replay") || "#");
  if (branches.value.length === 0) void openUrl();
}

export async function openFiles(files: readonly File[]): Promise<void> {
  const name = files.map(({ name }) => name).join(", ");
  pendingConnection?.close();
  const connection = new Connection();
  pendingConnection = connection;
  loadingFile.value = name;
  const answer = await connection.ask({ type: "open", files, whole: true });
  if (pendingConnection !== connection) return;
  pendingConnection = null;
  loadingFile.value = null;
  if (answer.type !== "opened") {
    connection.close();
    if (answer.type === "failed") errorMessage.value = answer.message;
    return;
  }
  // The same files may be opened again after a reload, and then keep their step.
  if (name !== wantedFile.value || tab.value !== "replay") {
    keepInHistory();
    tab.value = "replay";
    setFragment("replay", withFile("#", name));
  }
  client.use(connection);
  connection.onEvent = onEvent;
  hasAskedServer = false;
  reset(name);
  await showOpened(answer);
}

async function showOpened(answer: Extract<WorkerResponse, { readonly type: "opened" }>): Promise<void> {
  live.value = answer.live;
  isLoaded.value = answer.complete;
  if (answer.complete) progress.value = 1;
  await showFirstBranch(answer.branch);
}

/** Shows another Go test of the open log. The browser's history keeps the current one, with its forks. */
export async function openTest(test: number): Promise<void> {
  const answer = await client.ask({ type: "test", test });
  if (answer.type === "failed") errorMessage.value = answer.message;
  if (answer.type !== "opened") return;
  keepInHistory();
  reset(openedFile.value);
  setFragment("replay", withFile("#", openedFile.value));
  progress.value = 1;
  await showFirstBranch(answer.branch);
}

/** Clears everything that belongs to the previous recording. */
function reset(file: string | null): void {
  batch(() => {
    tab.value = "replay";
    openedFile.value = file;
    wantedFile.value = null;
    setOnlyBranch(null);
    progress.value = 0;
    following.value = false;
    errorMessage.value = "";
    waitReason.value = "";
    status.value = "Opening the recordings …";
  });
}

function setOnlyBranch(branch: Branch | null): void {
  batch(() => {
    branches.value = branch === null ? [] : [branch];
    forks.value = [];
    branchIndex.value = 0;
    selected.value = 0;
    selectedDetails.value = null;
    selectedFinding.value = null;
    playbackPosition.value = null;
    view.value = fullView(axis.value);
  });
}

async function showFirstBranch(branch: Branch): Promise<void> {
  const cited = Object.values(branch.safety?.steps ?? {}).find((number) => number > 0);
  const shouldPlay = location.hash === PLAY_FRAGMENT && !matchMedia("(prefers-reduced-motion: reduce)").matches;
  const isLinked = namesStep(fragmentOf("replay"));
  await batch(() => {
    setOnlyBranch(branch);
    status.value = "";
    if (isLinked) selected.value = Math.min(1, branch.length);
    else if (cited !== undefined) zoomToStep(cited);
    else if (live.value) followFrom(RECENT_MS);
    else if (shouldPlay) play();
    else if (branch.findings.length > 0) selectFinding(branch.findings[0]);
    else selected.value = Math.min(1, branch.length);
    initialView = view.value;
    return followLink(fragmentOf("replay"));
  });
}

/** Shows the test, the forks and the step of a link into the open recordings. */
function followLink(fragment: string = location.hash): Promise<void> {
  setFragment("replay", fragment || "#");
  return tryLink(async () => {
    const link = parseFragment(fragment);
    if (link === null || branches.value.length === 0) return;
    if (!isLoaded.value) {
      // The timeline is shown again once it is fully loaded.
      setOnlyBranch(null);
      status.value = "Looking for the step …";
      return;
    }
    if (link.test !== branches.value[0].test) {
      setOnlyBranch((await client.expect("opened", { type: "test", test: link.test })).branch);
    }
    const { branch, step } = await resolveLink(link);
    batch(() => {
      showBranch(branch);
      zoomToStep(step);
    });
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

function onEvent(event: WorkerEvent): void {
  switch (event.type) {
    case "progress":
      progress.value = event.total === 0 ? 0 : event.done / event.total;
      return;
    case "failed":
      errorMessage.value = event.message;
      return;
    case "waiting":
      waitReason.value = event.message;
      return;
    case "grown":
      waitReason.value = "";
      isLoaded.value = true;
      if (branches.value.length === 0) showFirstBranch(event.branch);
      else extendBranch(event.branch);
      return;
  }
}

/** Replaces a branch with a longer version. The selected step is kept, even if it was renumbered. */
async function extendBranch(longer: Branch): Promise<void> {
  const details = selectedDetails.value;
  let number = selected.value;
  if (details !== null && details.number === number && number > 0 && branchIndex.value === longer.branch) {
    const { node, run, step } = details;
    const answer = await client.ask({ type: "locate", branch: longer.branch, node, run, step });
    // The user may have selected another step meanwhile.
    number = (selected.value === number && answer.type === "found" ? answer.number : null) ?? selected.value;
  }
  const isUntouched = view.value === initialView && !live.value;
  batch(() => {
    branches.value = branches.value.map((old) => old.branch === longer.branch ? longer : old);
    selectedFinding.value = longer.findings.find((finding) => isSameIncident(finding, selectedFinding.value)) ?? null;
    if (branchIndex.value !== longer.branch) return;
    if (following.value) return goToEnd();
    if (isUntouched) view.value = fullView(axis.value);
    if (isUntouched && longer.findings.length > 0) return selectFinding(longer.findings[0]);
    const shift = number - selected.value;
    selected.value = number;
    if (scale.value === "steps" && shift !== 0) view.value = panView(view.value, shift, axis.value);
  });
}

/** Whether two findings describe the same incident before and after an update. */
function isSameIncident({ cause, from }: Finding, other: Finding | null): boolean {
  return other !== null && cause.type === other.cause.type && Math.abs(from - other.from) < SAME_INCIDENT_MS;
}

/** Findings of one type that start within this interval are the same incident. */
const SAME_INCIDENT_MS = 500;
