/**
 * Describes fault events in English.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { PlannedEvent, Target } from "./events.ts";

/** Describes an event as a clause, without its time. */
export function describeEvent(event: PlannedEvent, nodes: number): string {
  switch (event.type) {
    case "slowLinks":
      return `messages from and to ${name(event.node)} take up to ${event.delayMs} ms longer for ${
        inSeconds(event.forMs)
      }`;
    case "partitions":
      return `${sides(event.mask, nodes)} do not reach each other for ${inSeconds(event.forMs)}`;
    case "oneWayCuts":
      return `messages from ${name(event.from)} to ${name(event.to)} are lost for ${inSeconds(event.forMs)}`;
    case "partialCuts":
      return `the pairs ${event.pairs.map((pair) => pair.join("-")).join(", ")} do not reach each other for ${
        inSeconds(event.forMs)
      }`;
    case "bridges":
      return `only ${name(event.bridge)} reaches all others: ${sides(event.mask, nodes)} do not reach each other for ${
        inSeconds(event.forMs)
      }`;
    case "freezes":
      return `${name(event.node)} is paused for ${inSeconds(event.forMs)}`;
    case "slowNodes":
      return `${name(event.node)} handles every event up to ${event.delayMs} ms late for ${inSeconds(event.forMs)}`;
    case "crashes":
      return `${name(event.node)} loses power for ${inSeconds(event.forMs)}`;
    case "blackouts":
      return `all nodes lose power for ${inSeconds(event.forMs)}`;
    case "failedSyncs":
      return `the next fsync of ${name(event.node)} fails, and it restarts after ${inSeconds(event.forMs)}`;
    case "fullDisks":
      return `the disk of ${name(event.node)} is full for ${inSeconds(event.forMs)}`;
    case "flippedBits":
      return `a bit flips on the disk of ${name(event.node)}`;
    case "wipedDisks":
      return `${name(event.node)} loses its disk and is replaced after ${inSeconds(event.forMs)}`;
    case "memberChanges":
      return event.change === "add" ? "another node joins the cluster" : `${name(event.node)} ${CHANGES[event.change]}`;
    case "transfers":
      return `leadership is transferred to ${name(event.to)}`;
    case "snapshots":
      return `${name(event.node)} takes a snapshot and compacts its log`;
    case "failedTransfers":
      return `leadership is transferred to ${name(event.node)}, which is unreachable for ${inSeconds(event.forMs)}`;
    case "hungDisks":
      return `the disk of ${name(event.node)} hangs for ${inSeconds(event.forMs)}`;
    case "hungMachines":
      return `the state machine of ${name(event.node)} hangs for ${inSeconds(event.forMs)}`;
    case "corruptStates":
      return `the state of ${name(event.node)} becomes corrupt`;
    case "wrongClocks":
      return `the clock of ${name(event.node)} is off by ${inSeconds(event.offsetMs)} for ${inSeconds(event.forMs)}`;
    case "settingChanges":
      return `${
        name(event.node)
      } restarts with ${event.timeScale} times the planned timeouts and priority ${event.priority}`;
    case "unsafeRemovals":
      return `the operator tries to remove live voters while ${name(event.node)} is down`;
    case "staleDisks":
      return `${name(event.node)} is started from an old copy of its data directory`;
    case "recoveries":
      return `one node is recovered as a new cluster, and the others keep running for ${inSeconds(event.forMs)}`;
    case "scaleIns":
      return `all members but ${name(event.node)} are removed, and run with empty disks for ${inSeconds(event.forMs)}`;
  }
}

const CHANGES = {
  remove: "is removed from the cluster",
  demote: "becomes a learner",
  swap: "is replaced by another node",
};

function name(target: Target): string {
  return target === "leader" ? "the leader" : `node ${target}`;
}

function sides(mask: number, nodes: number): string {
  const all = Array.from({ length: nodes }, (_, i) => i + 1);
  const [ones, others] = [1, 0].map((group) => all.filter((node) => groupOf(mask, node) === group).join(", "));
  return `{${ones}} and {${others}}`;
}

/** Describes an event as a full sentence. */
export function sentenceOf(event: PlannedEvent, nodes: number): string {
  const text = describeEvent(event, nodes);
  return `${text[0].toUpperCase()}${text.slice(1)}.`;
}

/** The group that `mask` puts a node into. */
export function groupOf(mask: number, id: NodeId): number {
  return mask >>> ((id - 1) & 31) & 1;
}

/** Milliseconds as seconds: "3.2 s". */
export function inSeconds(ms: number): string {
  return `${Number((ms / 1000).toFixed(3))} s`;
}
