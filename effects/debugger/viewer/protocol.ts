// The messages between the page, which draws, and its worker, which holds the recordings and runs the reducer.
import type { NodeId } from "../../../core/entry.ts";
import type { TimelineColumns } from "../timeline/timeline.ts";
import type { FoundRecording } from "../open/read_recordings.ts";
import type { TimelineEvent } from "./timeline_event.ts";
import type { StepDetails } from "./step_details.ts";
import type { Diagnosis, LinkedSafetyReport } from "./diagnosis.ts";
import type { RoleSpans } from "./role_spans.ts";

/** A recording that the server provides. */
export interface SourceInfo extends Omit<FoundRecording, "files"> {
  /** The URLs of its files, in order. */
  readonly segments: readonly string[];
  /** The total size. */
  readonly bytes: number;
}

/** The content of `sources.json`. */
export interface ServedSources {
  readonly sources: readonly SourceInfo[];
  /** Whether the recordings are still being written, so that the page must poll. */
  readonly live: boolean;
}

/** The edits that define a fork. Step numbers refer to the parent branch. */
export interface ForkRequest {
  /** The last unchanged step. */
  readonly at: number;
  /** Later steps to omit. */
  readonly drop: readonly number[];
  /** A node receives this message right after step `at`. */
  readonly insert: readonly { readonly node: NodeId; readonly message: unknown }[];
}

/** A request from the page to the worker. */
export type Request =
  /** Opens `files`, or the server's recordings if there are none. `whole` skips the preview. */
  | { readonly type: "open"; readonly files: readonly File[]; readonly whole: boolean }
  /** Replaces all branches with the timeline of another Go test. */
  | { readonly type: "test"; readonly test: number }
  | { readonly type: "moment"; readonly branch: number; readonly number: number; readonly entries: number }
  | {
    readonly type: "search";
    readonly branch: number;
    readonly text: string;
    readonly from: number;
    readonly backwards: boolean;
  }
  | {
    readonly type: "locate";
    readonly branch: number;
    readonly node: NodeId;
    readonly run: number;
    readonly step: number;
  }
  | { readonly type: "fork"; readonly branch: number; readonly fork: ForkRequest };

/** The recorded timeline or a fork of it, as the page displays it. */
export interface Branch extends Diagnosis {
  /** The branch number. 0 is the recorded timeline. */
  readonly branch: number;
  readonly name: string;
  readonly nodes: readonly NodeId[];
  readonly length: number;
  /** The per-step data for drawing. */
  readonly columns: TimelineColumns;
  readonly roleSpans: RoleSpans;
  readonly events: readonly TimelineEvent[];
  /** Whether the log states every loss, so that any other message that no step receives is still in flight. */
  readonly statesLosses: boolean;
  /** The first step that differs from the parent branch, or 0 without a parent. */
  readonly differsFrom: number;
  /** Null except for the recorded branch of a message log. */
  readonly safety: LinkedSafetyReport | null;
  /** The Go tests of a log, which are shown one at a time, and the position of the one that is shown. */
  readonly tests: readonly string[];
  readonly test: number;
  /** The names of `nodes`, as a log writes them. */
  readonly names: readonly string[];
  /** Whether the states are what another implementation's log shows, or what the reducer would do in its place. */
  readonly source: "reducer" | "log" | "illustration";
}

export type WorkerResponse =
  /** The page is hosted as static files, so there are no recordings. */
  | { readonly type: "static" }
  | { readonly type: "cancelled" }
  | { readonly type: "opened"; readonly branch: Branch; readonly live: boolean; readonly complete: boolean }
  | { readonly type: "moment"; readonly moment: StepDetails }
  | { readonly type: "found"; readonly number: number | null; readonly problem: string | null }
  | { readonly type: "failed"; readonly message: string };

/** An unsolicited notification from the worker. */
export type WorkerEvent =
  | { readonly type: "progress"; readonly done: number; readonly total: number }
  | { readonly type: "grown"; readonly branch: Branch }
  | { readonly type: "waiting"; readonly message: string }
  | { readonly type: "failed"; readonly message: string };

/** A request with an ID that its response echoes. */
export interface RequestEnvelope {
  readonly id: number;
  readonly request: Request;
}

/** A response or a notification. */
export type FromWorker =
  | { readonly id: number; readonly answer: WorkerResponse }
  | { readonly id: null; readonly news: WorkerEvent };
