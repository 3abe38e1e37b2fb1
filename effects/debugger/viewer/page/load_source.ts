// Loads a source of recordings in the worker. The log of another Raft implementation is shown as it was logged. Only a fork of
// it needs the reducer, which then runs on the logged messages: an "illustration".
import * as E from "fp-ts/lib/Either.js";
import { buildTimeline } from "../../timeline/build_timeline.ts";
import type { Timeline, TimelineError } from "../../timeline/timeline.ts";
import { type LogReport, type NodeNames, NoMessages } from "../../../logs/mod.ts";
import { foreignLogOf, type NodeRecording } from "../../open/read_recordings.ts";
import { buildLoggedTimeline, type LoggedTimeline } from "../../timeline/logged_timeline.ts";
import { storiesByTest, type TestStory } from "../../timeline/test_stories.ts";
import type { ServedSources } from "../protocol.ts";
import { sourcesOf } from "./sources.ts";

const KNOWN_LOGS = "Open a log of the playground, raftfold, TinyKV, etcd, raft-rs or hashicorp/raft.";

export interface Source {
  /** The safety check, if the source is a message log. */
  readonly report: LogReport | undefined;
  /** Whether the report is about the joined logs of several processes. */
  readonly isRenumbered: boolean;
  /** Set for another implementation's log. */
  readonly foreign: ForeignLog | null;
}

export interface ForeignLog {
  readonly stories: readonly TestStory[];
  /** The position of the story that is shown. */
  readonly test: number;
  readonly timeline: LoggedTimeline;
  readonly names: NodeNames;
  /** The reducer's run of one test's messages, or of all. Forks start from it. */
  readonly illustrate: (test?: string) => Promise<E.Either<TimelineError, Timeline>>;
}

interface Loaded {
  readonly timeline: Timeline;
  readonly source: Source;
}

interface LoadOptions {
  /** The files that the user has dropped on the page. Empty if the recordings come from the server. */
  readonly localFiles: readonly File[];
  /** The fraction of the bytes to read. It is below 1 for a preview. */
  readonly share: number;
  /** Called with the size of each chunk that is read. */
  readonly onRead: (bytes: number) => void;
}

/** Reads the recordings, and builds their timeline. A `Left` has a message for the user. */
export async function loadSource(
  served: ServedSources,
  { localFiles, onRead, share }: LoadOptions,
): Promise<E.Either<string, Loaded>> {
  try {
    const recordings = await sourcesOf(served, onRead, share, localFiles);
    const foreign = openForeignLog(recordings, served, localFiles);
    const source = {
      report: recordings[0]?.report,
      isRenumbered: recordings[0]?.story?.isRenumbered ?? false,
      foreign,
    };
    if (foreign !== null) return E.right({ timeline: foreign.timeline, source });
    const built = await buildTimeline(recordings, { verify: !served.live && share === 1 });
    return E.isLeft(built) ? E.left(built.left.message) : E.right({ timeline: built.right, source });
  } catch (error) {
    // The commands list every format with a sample, which is too much for a banner.
    if (error instanceof NoMessages) return E.left(`${served.sources[0].name} has no Raft messages. ${KNOWN_LOGS}`);
    // An old segment may have been deleted since it was listed.
    return E.left(error instanceof Error ? error.message : String(error));
  }
}

/** Returns null unless the recordings are another implementation's log. */
function openForeignLog(
  recordings: readonly NodeRecording[],
  served: ServedSources,
  localFiles: readonly File[],
): ForeignLog | null {
  const log = foreignLogOf(recordings);
  if (log === null) return null;
  const illustrate: ForeignLog["illustrate"] = async (run) => {
    if (run === undefined) return buildTimeline(recordings);
    const ofRun = { ...served, sources: served.sources.map((info) => ({ ...info, run })) };
    return buildTimeline(await sourcesOf(ofRun, () => {}, 1, localFiles));
  };
  const stories = storiesByTest(log.story);
  return {
    stories,
    test: 0,
    timeline: buildLoggedTimeline(stories[0] ?? log.story),
    names: log.story.names,
    illustrate,
  };
}
