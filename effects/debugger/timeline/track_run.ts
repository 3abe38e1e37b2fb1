// What a track (`track.ts`) knows about one run of its node. A run lasts from a start of the node's process to its end. A gap
// in the recording divides a run into parts. A track position counts the steps of all runs, from 0.
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Payloads } from "../../wire/payload.ts";
import type { Place } from "../../recording/mod.ts";
import type { RunEnd } from "./timeline.ts";

/** A run of the node, or a part of one. */
export interface TrackRun {
  /** The run's number in the recording. */
  readonly run: number;
  /** The number of earlier steps in the run. */
  readonly before: number;
  /** Whether files of the recording are missing just before it. */
  readonly followsMissing?: boolean;
  /** Whether the node ran again after it had closed this run, which is its last one with recorded steps. */
  isOutlived?: boolean;
  /** The initial state. */
  readonly state: Node;
  /** The effects returned at startup. */
  readonly outbox: Outbox;
  /** The start time in Unix milliseconds, if recorded. */
  began: number | null;
  /** The cluster's name, if the recorder was given one. */
  readonly clusterName?: string | undefined;
  /** The cluster ids in the configuration changes that the run applied. */
  readonly clusterIds: string[];
  /** The track position of the step in which the node was elected with an empty log. */
  founding?: number | undefined;
  /** Whether each step has its own timestamp (format 1.2 and later). */
  readonly isExact?: boolean;
  /** Whether the run's host may have omitted empty appends (`superseded.ts`). */
  readonly mayOmitAppends?: boolean;
  readonly payloads: Payloads;
  /** The file position at which the run starts. */
  readonly place: Place;
  /** The track position of the first step. */
  readonly first: number;
  /** The track position after the last step. */
  afterLast: number;
  /** How far the wall clock was ahead of the cluster median at startup; null if not recorded. */
  aheadMs?: number | null;
  end: RunEnd;
  /** The error that stopped the node, if any. */
  why?: string | undefined;
  /** The number of unrecorded steps that follow. */
  leftOut: number;
}
