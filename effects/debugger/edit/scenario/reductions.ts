// The edits that `shrink_scenario.ts` tries on a scenario's actions. Each is only a guess at what a failure does not need,
// and the search checks it by playing the result. `proof` holds the ids of the actions that show the failure.
import * as O from "fp-ts/lib/Option.js";
import { isConfChange } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { RunEvent } from "../run_events.ts";
import type { PlayedAction } from "./play_scenario.ts";
import type { Action } from "./scenario.ts";
import { isCampaign } from "./action_groups.ts";

/** The numbers of commands to keep before each notable action. */
export const KEPT_COMMANDS = [0, 1, 2, 4, 16];

/**
 * Yields guesses with few commands. Each keeps only the latest commands before an anchor. The anchors are at first the
 * actions of the proof, and then also restarts, snapshots and campaigns.
 */
export function* withFewCommands(actions: readonly Action[], proof: ReadonlySet<number>): Generator<readonly Action[]> {
  const isProof = ({ id }: Action): boolean => proof.has(id);
  const isNotable = (action: Action): boolean =>
    isProof(action) || action.type === "state" || action.type === "snapshot" || isCampaign(action);
  let previousLength: number | null = null;
  for (const isAnchor of [isProof, isNotable]) {
    for (const count of KEPT_COMMANDS) {
      const kept = keepCommandsBefore(actions, isAnchor, count, isProof);
      if (kept.length !== previousLength) yield kept;
      previousLength = kept.length;
    }
  }
}

/** Drops all commands, except for the last `count` before each anchor, and those that are required. */
function keepCommandsBefore(
  actions: readonly Action[],
  isAnchor: (action: Action) => boolean,
  count: number,
  isRequired: (action: Action) => boolean,
): readonly Action[] {
  const kept: Action[] = [];
  let allowance = 0;
  for (const action of actions.toReversed()) {
    if (isAnchor(action)) allowance = count;
    if (isCommand(action) && !isRequired(action)) {
      if (allowance === 0) continue;
      allowance--;
    }
    kept.push(action);
  }
  return kept.reverse();
}

/** The actions on which `proof` depends: the senders of its messages, and the earlier changes of its nodes. */
export function causesOf(played: readonly PlayedAction[], proof: ReadonlySet<number>): readonly Action[] {
  const needed = new Set(proof);
  const nodes = new Set<number>();
  const kept: Action[] = [];
  for (const { action, events, sender } of played.toReversed()) {
    const changesInvolvedNode = nodes.has(action.node) && events.some(isChange);
    if (!needed.has(action.id) && !changesInvolvedNode) continue;
    kept.push(action);
    nodes.add(action.node);
    if (sender !== null) needed.add(sender);
  }
  return kept.reverse();
}

/** Whether it is a read, or a proposal that does not change the membership. */
function isCommand(action: Action): boolean {
  if (action.type !== "input") return false;
  const { message } = action;
  return message.type === "Propose"
    ? !message.entries.some(isConfChange)
    : message.type.includes("Read") && "ticket" in message;
}

export function withOneEntry(action: Action): Action {
  if (action.type !== "input" || action.message.type !== "Propose" || !isCommand(action)) return action;
  const { entries } = action.message;
  return entries.length > 1 ? { ...action, message: { ...action.message, entries: entries.slice(0, 1) } } : action;
}

export function withFullCompaction(action: Action): Action {
  if (action.type !== "compact" || !action.isAllowed) return action;
  const isFull = action.index.from === "snapshot" && action.index.offset === 0;
  return isFull ? action : { ...action, index: { from: "snapshot", offset: 0 } };
}

/** Whether an event changes more of its node than timers and signs of life. */
function isChange(event: RunEvent): boolean {
  if (event.type !== "step") return event.type === "restart" || event.type === "jump";
  const { after, before } = event;
  const fields = ["role", "term", "log", "commit", "stable", "applied", "configuration", "snapshot"] as const;
  if (fields.some((name) => before[name] !== after[name])) return true;
  return O.isSome(before.vote) !== O.isSome(after.vote) || progressOf(before) !== progressOf(after);
}

/** A comparable summary of a leader's replication progress, or of the number of votes that a candidate has received. */
function progressOf(node: Node): string {
  if (node.role !== "leader") return String(node.own?.length);
  return node.own.progress.map((peer) => [peer.state, peer.match, peer.next, "paused" in peer && peer.paused]).join();
}
