// The page's worker. It holds the open timelines, and responds to the page's requests (`../protocol.ts`).
//
// A large recording is first loaded in part, as a preview, and a live one is polled. `load_source.ts` reads the recordings, and
// `present_source.ts` prepares the results for the page.
import * as E from "fp-ts/lib/Either.js";
import type { Timeline } from "../../timeline/timeline.ts";
import { buildLoggedTimeline } from "../../timeline/logged_timeline.ts";
import { stepDetails } from "../step_details.ts";
import type { FromWorker, Request, RequestEnvelope, ServedSources, WorkerEvent, WorkerResponse } from "../protocol.ts";
import { find } from "../search.ts";
import { describeFiles } from "./sources.ts";
import { presentStep, recordedBranch, toBranch } from "./present_source.ts";
import { loadSource, type Source } from "./load_source.ts";
import { buildFork, type ForkRequest } from "./build_fork.ts";

/** Recordings up to this size load in about a second and need no preview. */
const MAX_BYTES_WITHOUT_PREVIEW = 1 << 20;
/** The size of the preview of a larger recording. */
const PREVIEW_BYTES = 1 << 18;
/** The delay before loading the rest, during which the page can request its first step. */
const BACKGROUND_LOAD_DELAY_MS = 150;
/** The minimum polling interval. Polls are also at least `POLL_BACKOFF` times the last load time apart. */
const POLL_MS = 500;
const POLL_BACKOFF = 2;
/** A live view that has got nothing new for this long says so. */
const STALE_MS = 3_000;

// Each source of recordings gets a worker of its own, so the module's variables describe the one that is open.

/** The timeline of each branch: first the recorded one, and then its forks. */
const timelines: Timeline[] = [];
/** The files that the user has dropped on the page. Empty if the recordings come from the server. */
let localFiles: readonly File[] = [];
/** Whether the server's recordings are still growing. */
let live = false;
let lastLoadMs = Infinity;
/** Set from a poll until the recordings next grow. */
let staleTimer: ReturnType<typeof setTimeout> | undefined;
/** The source list at the last poll, kept to skip rebuilding an unchanged timeline. */
let lastSources = "";
/** What the open source offers besides its timeline. */
let source: Source = { report: undefined, isRenumbered: false, foreign: null };

/** The worker's global scope, or the port that `client.ts` attaches when this script runs in the page. */
const port: Pick<MessagePort, "onmessage" | "postMessage"> =
  Reflect.get(globalThis.document?.currentScript ?? {}, "port") ?? self;

port.onmessage = ({ data }: MessageEvent<RequestEnvelope>) => {
  void handleRequest(data.request).then((answer) => post({ id: data.id, answer }));
};

async function handleRequest(request: Request): Promise<WorkerResponse> {
  try {
    switch (request.type) {
      case "open":
        localFiles = request.files;
        return await open({ allowsPreview: !request.whole && localFiles.length === 0 });
      case "test":
        return showTest(request.test);
      case "moment": {
        const { branch, number, entries } = request;
        const details = stepDetails(timelines[branch], number, entries);
        return { type: "moment", moment: presentStep(details, branch, source) };
      }
      case "search":
        return search(request);
      case "locate": {
        const { branch, node, run, step } = request;
        return { type: "found", number: timelines[branch].find(node, run, step), problem: null };
      }
      case "fork":
        return await fork(request);
    }
  } catch (error) {
    return { type: "failed", message: error instanceof Error ? error.message : String(error) };
  }
}

async function open({ allowsPreview }: { readonly allowsPreview: boolean }): Promise<WorkerResponse> {
  while (true) {
    const served = localFiles.length > 0 ? await describeFiles(localFiles) : await fetchSources();
    if (served === null) return { type: "static" };
    live = served.live;
    if (allowsPreview && await loadPreview(served)) return opened("preview");
    const error = await load(served);
    if (error === null) return opened("complete");
    if (!live) return { type: "failed", message: error };
    // The nodes may not have begun yet.
    notify({ type: "waiting", message: error });
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** Returns false if no preview is needed, or if it cannot be loaded, as when it does not reach the requested run. */
async function loadPreview(served: ServedSources): Promise<boolean> {
  return needsPreview(served) && await load(served, PREVIEW_BYTES / sizeOf(served)) === null;
}

/** Schedules the next load if one is needed, and returns the response that shows the recorded timeline. */
function opened(extent: "complete" | "preview"): WorkerResponse {
  if (live) staleTimer = setTimeout(reportStale, 2 * STALE_MS);
  if (live) setTimeout(refresh, POLL_MS);
  else if (extent === "preview") setTimeout(refresh, BACKGROUND_LOAD_DELAY_MS);
  return {
    type: "opened",
    branch: recordedBranch(timelines[0], source, extent),
    live,
    complete: extent === "complete",
  };
}

function needsPreview(served: ServedSources): boolean {
  // A prefix of a message log would give an incomplete safety report.
  const isLog = served.sources.some(({ format }) => format === "log");
  return !served.live && !isLog && sizeOf(served) > MAX_BYTES_WITHOUT_PREVIEW;
}

function showTest(test: number): WorkerResponse {
  const { foreign } = source;
  if (foreign?.stories[test] === undefined) return { type: "failed", message: `The log has no test ${test}.` };
  const timeline = buildLoggedTimeline(foreign.stories[test]);
  source = { ...source, foreign: { ...foreign, test, timeline } };
  timelines.splice(0, Infinity, timeline);
  return { type: "opened", branch: recordedBranch(timeline, source, "complete"), live, complete: true };
}

function sizeOf({ sources }: ServedSources): number {
  return sources.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Replaces the recorded timeline with one from the first `share` of the bytes. Returns an error message, or null. */
async function load(served: ServedSources, share = 1): Promise<string | null> {
  const total = sizeOf(served);
  let done = 0;
  const onRead = (bytes: number): void => {
    done += bytes;
    notify({ type: "progress", done, total });
  };
  const loaded = await loadSource(served, { localFiles, share, onRead });
  if (E.isLeft(loaded)) return loaded.left;
  timelines[0] = loaded.right.timeline;
  source = loaded.right.source;
  return null;
}

/** Loads the complete recordings in the background, and keeps polling live ones. */
async function refresh(): Promise<void> {
  let startedAt = performance.now();
  try {
    const served = await fetchSources();
    const now = JSON.stringify(served);
    startedAt = performance.now();
    if (served !== null && now !== lastSources) await reloadSources(served);
    lastSources = now;
  } catch {
    // The server may be restarting, so keep polling.
    clearTimeout(staleTimer);
    if (live) notify({ type: "waiting", message: "The cluster is not responding. Retrying …" });
  }
  notify({ type: "progress", done: 1, total: 1 });
  if (!live) return;
  // A large recording takes long every time, and a pause only once.
  const loadMs = performance.now() - startedAt;
  const delayMs = Math.max(POLL_MS, POLL_BACKOFF * Math.min(loadMs, lastLoadMs));
  lastLoadMs = loadMs;
  setTimeout(refresh, delayMs);
  staleTimer ??= setTimeout(reportStale, STALE_MS + 2 * delayMs);
}

function reportStale(): void {
  notify({
    type: "waiting",
    message: "No node has recorded a step since the last one shown. The roles may be outdated.",
  });
}

async function reloadSources(served: ServedSources): Promise<void> {
  const error = await load(served);
  clearTimeout(staleTimer);
  staleTimer = undefined;
  if (error === null) notify({ type: "grown", branch: recordedBranch(timelines[0], source, "complete") });
  else notify({ type: live ? "waiting" : "failed", message: error });
}

/** Lists the server's recordings. Returns null on a static host. */
async function fetchSources(): Promise<ServedSources | null> {
  const response = await fetch("sources.json");
  if (response.ok && response.headers.get("content-type")?.includes("json")) return await response.json();
  if (response.headers.get("server") !== "raftfold") return null;
  throw new Error(await response.text());
}

function search({ backwards, branch, from, text }: Extract<Request, { readonly type: "search" }>): WorkerResponse {
  const timeline = timelines[branch];
  const next = find(timeline, text, { from, backwards });
  // Wrap around at the end.
  const hasReachedEnd = E.isRight(next) && next.right === null;
  const found = hasReachedEnd ? find(timeline, text, { from: backwards ? timeline.length + 1 : 0, backwards }) : next;
  return E.isLeft(found)
    ? { type: "found", number: null, problem: found.left }
    : { type: "found", number: found.right, problem: null };
}

async function fork({ branch, fork }: ForkRequest): Promise<WorkerResponse> {
  // Another implementation's log has no states to fork from, so its illustration is forked.
  const forked = await buildFork(timelines[branch], branch === 0 ? source.foreign : null, fork);
  if (E.isLeft(forked)) return { type: "failed", message: forked.left };
  const { differsFrom, timeline } = forked.right;
  const name = fork.drop.length > 0 ? `without step ${fork.drop[0]}` : `changed after step ${fork.at}`;
  const label = { branch: timelines.length, name, differsFrom };
  timelines.push(timeline);
  return { type: "opened", branch: toBranch(timeline, source, label), live, complete: true };
}

function post(message: FromWorker): void {
  port.postMessage(message);
}

function notify(news: WorkerEvent): void {
  post({ id: null, news });
}
