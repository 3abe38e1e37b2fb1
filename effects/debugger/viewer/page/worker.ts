// The page's worker. It loads recordings, runs the reducer and responds to the page's requests (`../protocol.ts`).
//
// A large recording is first loaded in part, as a preview, and a live one is polled. The log of another Raft implementation is
// shown as it was logged. Only a fork of it needs the reducer, which then runs on the logged messages: an "illustration".
import * as E from "fp-ts/lib/Either.js";
import type { Message } from "../../../../core/message.ts";
import { forkTimeline } from "../../edit/fork_timeline.ts";
import { buildTimeline } from "../../timeline/build_timeline.ts";
import { MARKS, type Timeline, type TimelineError } from "../../timeline/timeline.ts";
import { decodeAnyMessage, type LogReport, type NodeNames, NoMessages } from "../../../logs/mod.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import { foreignLogOf } from "../../open/read_recordings.ts";
import {
  buildLoggedTimeline,
  type LoggedTimeline,
  stepAtLine,
  stepAtPlace,
  storiesByTest,
  type TestStory,
} from "../../timeline/logged_timeline.ts";
import { eventsOf } from "../events.ts";
import { ForkedView } from "../forked_view.ts";
import { type StepDetails, stepDetails } from "../step_details.ts";
import { describeLoggedChanges } from "../state_changes.ts";
import type { Branch, FromWorker, Request, RequestEnvelope, ServedSources, WorkerResponse } from "../protocol.ts";
import { find } from "../search.ts";
import { diagnoseTimeline, linkSafetyReport, NO_DIAGNOSIS } from "../diagnosis.ts";
import { buildRoleSpans } from "../role_spans.ts";
import { describeFiles, sourcesOf } from "./sources.ts";

/** Recordings up to this size load in about a second and need no preview. */
const MAX_BYTES_WITHOUT_PREVIEW = 1 << 20;
/** The size of the preview of a larger recording. */
const PREVIEW_BYTES = 1 << 18;
/** The delay before loading the rest, during which the page can request its first step. */
const BACKGROUND_LOAD_DELAY_MS = 150;
/** The minimum polling interval. Polls are also at least `POLL_BACKOFF` times the last load time apart. */
const POLL_MS = 500;
const POLL_BACKOFF = 2;

const KNOWN_LOGS = "Open a log of the playground, raftfold, TinyKV, etcd, raft-rs or hashicorp/raft.";

// Each source of recordings gets a worker of its own, so the module's variables describe the one that is open.

/** The timeline of each branch: first the recorded one, and then its forks. */
const timelines: Timeline[] = [];
/** The files that the user has dropped on the page. Empty if the recordings come from the server. */
let localFiles: readonly File[] = [];
/** Whether the server's recordings are still growing. */
let live = false;
/** The source list at the last poll, kept to skip rebuilding an unchanged timeline. */
let lastSources = "";
/** The safety check, if the source is a message log. */
let report: LogReport | undefined;
/** Whether the report is about the joined logs of several processes. */
let isRenumbered = false;
/** Set for another implementation's log. */
let foreign: ForeignLog | null = null;

interface ForeignLog {
  readonly stories: readonly TestStory[];
  /** The position of the story that is shown. */
  readonly test: number;
  readonly timeline: LoggedTimeline;
  readonly names: NodeNames;
  /** The reducer's run of one test's messages, or of all. Forks start from it. */
  readonly illustrate: (test?: string) => Promise<E.Either<TimelineError, Timeline>>;
}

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
        const shown = foreign !== null && branch === 0 ? asLogged(details, foreign.timeline) : details;
        return { type: "moment", moment: withNames(report?.isIllustration ? withoutLosses(shown) : shown) };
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
    const bytes = sizeOf(served);
    // A prefix of a message log would give an incomplete safety report.
    const isLog = served.sources.some(({ format }) => format === "log");
    const needsPreview = allowsPreview && !live && !isLog && bytes > MAX_BYTES_WITHOUT_PREVIEW;
    let share = needsPreview ? PREVIEW_BYTES / bytes : 1;
    let built = await load(served, share);
    // The preview may not reach the requested run, so retry with the whole file.
    if (E.isLeft(built) && share < 1) {
      share = 1;
      built = await load(served, share);
    }
    if (E.isRight(built)) {
      timelines[0] = built.right;
      if (live) setTimeout(refresh, POLL_MS);
      else if (share < 1) setTimeout(refresh, BACKGROUND_LOAD_DELAY_MS);
      return {
        type: "opened",
        branch: recordedBranch(share === 1 ? "complete" : "preview"),
        live,
        complete: share === 1,
      };
    }
    if (!live) return { type: "failed", message: built.left };
    // The nodes may not have begun yet.
    post({ id: null, news: { type: "waiting", message: built.left } });
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

function showTest(test: number): WorkerResponse {
  if (foreign?.stories[test] === undefined) return { type: "failed", message: `The log has no test ${test}.` };
  foreign = { ...foreign, test, timeline: buildLoggedTimeline(foreign.stories[test]) };
  timelines.splice(0, Infinity, foreign.timeline);
  return { type: "opened", branch: recordedBranch("complete"), live, complete: true };
}

function sizeOf({ sources }: ServedSources): number {
  return sources.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Builds the recorded timeline from the first `share` of the bytes, and sets the variables that describe its source. */
async function load(served: ServedSources, share = 1): Promise<E.Either<string, Timeline>> {
  const total = sizeOf(served);
  let done = 0;
  const read = (bytes: number): void => {
    done += bytes;
    post({ id: null, news: { type: "progress", done, total } });
  };
  try {
    const sources = await sourcesOf(served, read, share, localFiles);
    report = sources[0]?.report;
    isRenumbered = sources[0]?.story?.isRenumbered ?? false;
    const log = foreignLogOf(sources);
    foreign = null;
    if (log !== null) {
      const illustrate: ForeignLog["illustrate"] = async (run) => {
        const infos = served.sources.map((info) => ({ ...info, run }));
        return buildTimeline(
          run === undefined ? sources : await sourcesOf({ ...served, sources: infos }, () => {}, 1, localFiles),
        );
      };
      const stories = storiesByTest(log.story);
      const timeline = buildLoggedTimeline(stories[0] ?? log.story);
      foreign = { stories, test: 0, timeline, names: log.story.names, illustrate };
    }
    if (foreign !== null) return E.right(foreign.timeline);
    const built = await buildTimeline(sources, { verify: !served.live && share === 1 });
    return E.isLeft(built) ? E.left(built.left.message) : built;
  } catch (error) {
    // The commands list every format with a sample, which is too much for a banner.
    if (error instanceof NoMessages) return E.left(`${served.sources[0].name} has no Raft messages. ${KNOWN_LOGS}`);
    // An old segment may have been deleted since it was listed.
    return E.left(error instanceof Error ? error.message : String(error));
  }
}

/** Loads the complete recordings in the background, and keeps polling live ones. */
async function refresh(): Promise<void> {
  const startedAt = performance.now();
  try {
    const served = await fetchSources();
    const now = JSON.stringify(served);
    if (served !== null && now !== lastSources) await reloadSources(served);
    lastSources = now;
  } catch {
    // The server may be restarting, so keep polling.
    if (live) {
      post({
        id: null,
        news: { type: "waiting", message: "The cluster is not responding. Retrying …" },
      });
    }
  }
  post({ id: null, news: { type: "progress", done: 1, total: 1 } });
  if (live) setTimeout(refresh, Math.max(POLL_MS, POLL_BACKOFF * (performance.now() - startedAt)));
}

async function reloadSources(served: ServedSources): Promise<void> {
  const built = await load(served);
  if (E.isRight(built)) {
    timelines[0] = built.right;
    post({ id: null, news: { type: "grown", branch: recordedBranch("complete") } });
  } else if (live) post({ id: null, news: { type: "waiting", message: built.left } });
  else post({ id: null, news: { type: "failed", message: built.left } });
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

async function fork(
  { branch, fork: { at, drop, insert } }: Extract<Request, { readonly type: "fork" }>,
): Promise<WorkerResponse> {
  const inserted: { readonly node: number; readonly message: Message }[] = [];
  for (const { node, message } of insert) {
    const decoded = decodeAnyMessage(message);
    if (E.isLeft(decoded)) return { type: "failed", message: `Invalid message: ${decoded.left}` };
    inserted.push({ node, message: decoded.right });
  }
  const logged = branch === 0 ? foreign : null;
  const built = logged === null
    ? E.right(timelines[branch])
    : await logged.illustrate(logged.stories[logged.test]?.test?.name);
  if (E.isLeft(built)) return { type: "failed", message: built.left.message };
  const base = built.right;
  const stepOf = (number: number): number =>
    logged === null || number === 0 ? number : stepOfLine(base, logged.timeline.lineOf(number));
  const dropped = drop.map(stepOf);
  const from = Math.min(stepOf(at), ...dropped.map((number) => number - 1));
  const number = timelines.length;
  timelines[number] = new ForkedView(base, forkTimeline(base, { at: from, drop: dropped, insert: inserted }));
  const name = drop.length > 0 ? `without step ${drop[0]}` : `changed after step ${at}`;
  return { type: "opened", branch: toBranch(number, name, from + 1), live, complete: true };
}

/** The step of an illustration that corresponds to a logged line. */
function stepOfLine(illustration: Timeline, line: number): number {
  // The lines of merged files are not in order, so a binary search alone could miss it.
  for (let number = 1; number <= illustration.length; number++) {
    const step = illustration.step(number);
    if (step.place.at === line && isFromPeer(step.message)) return number;
  }
  return stepAtLine(illustration, line);
}

/** The branch of the recorded timeline. Only it has a safety report and a diagnosis. */
function recordedBranch(extent: "complete" | "preview"): Branch {
  const [timeline] = timelines;
  const branch = toBranch(0, "recorded", 0);
  const stepAt = foreign?.timeline.stepAt ??
    ((file: string, line: number) => isRenumbered ? stepAtPlace(timeline, file, line) : stepAtLine(timeline, line));
  const diagnosis = extent === "complete" && !report?.isIllustration ? diagnoseTimeline(timeline) : NO_DIAGNOSIS;
  return {
    ...branch,
    ...diagnosis,
    source: foreign === null ? branch.source : "log",
    safety: report === undefined ? null : linkSafetyReport(report, stepAt),
  };
}

function toBranch(branch: number, name: string, differsFrom: number): Branch {
  const timeline = timelines[branch];
  const { columns, length, nodes } = timeline;
  if (report?.isIllustration) columns.marks.set(columns.marks.map((marks) => marks & ~MARKS.lost));
  return {
    branch,
    name,
    nodes,
    length,
    columns,
    differsFrom,
    statesLosses: timeline.disruptions !== undefined,
    roleSpans: buildRoleSpans(timeline),
    tests: foreign?.stories.map(({ test }) => test === null ? "outside of tests" : `${test.name} (${test.outcome})`) ??
      [],
    test: foreign?.test ?? 0,
    events: eventsOf(timeline).map((event) => ({ ...event, text: inText(event.text) })),
    names: nodes.map((id) => inText(String(id))),
    source: report?.isIllustration ? "illustration" : "reducer",
    safety: null,
    ...NO_DIAGNOSIS,
  };
}

// A message that the reducer would send and another implementation's log lacks may never have been sent.
function withoutLosses(details: StepDetails): StepDetails {
  return {
    ...details,
    deliveries: details.deliveries.map((sent) => sent.received === null ? { ...sent, fate: "unknown" } : sent),
  };
}

/** Leaves out what only a reducer's state has. */
function asLogged(details: StepDetails, timeline: LoggedTimeline): StepDetails {
  if (details.number === 0) return details;
  const changes = describeLoggedChanges(timelines[0], details.number);
  return { ...details, input: timeline.describeInput(details.number), changes, effects: [], vote: null };
}

function inText(text: string): string {
  return foreign?.names.inText(text) ?? text;
}

function withNames(details: StepDetails): StepDetails {
  const { changes, deliveries, effects, input, reason, vote } = details;
  return {
    ...details,
    input: inText(input),
    reason: reason && inText(reason),
    vote: vote && inText(vote),
    changes: changes.map(inText),
    effects: effects.map(inText),
    deliveries: deliveries.map((sent) => ({ ...sent, what: inText(sent.what) })),
  };
}

function post(message: FromWorker): void {
  port.postMessage(message);
}
