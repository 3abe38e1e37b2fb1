// The explanations that the playground shows beside a run, and helpers for writing them.
import type { ClusterEvent } from "../../../checks/cluster/mod.ts";

/** One explanation. Routine notes, such as heartbeats, are hidden by default. */
export interface Note {
  readonly kind: "election" | "log" | "commit" | "fault" | "routine";
  readonly text: string;
}

export type Stepped = Extract<ClusterEvent, { readonly type: "stepped" }>;

export function note(kind: Note["kind"], text: string): Note[] {
  return [{ kind, text }];
}

export function range(first: number, last: number): string {
  return first === last ? `entry ${first}` : `entries ${first}–${last}`;
}
