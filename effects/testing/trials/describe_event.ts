// Describes fault events in English.
import type { NodeId } from "../../../core/entry.ts";
import type { PlannedEvent, Target } from "./events.ts";

/** Describes an event as a clause, without its time. */
export function describeEvent(event: PlannedEvent, nodes: number): string {
  switch (event.type) {
    case "slowLinks":
      return `messages from and to ${describeTarget(event.node)} take up to ${event.delayMs} ms longer for ${
        formatSeconds(event.forMs)
      }`;
    case "partitions":
      return `${describePartition(event.mask, nodes)} do not reach each other for ${formatSeconds(event.forMs)}`;
    case "oneWayCuts":
      return `messages from ${describeTarget(event.from)} to ${describeTarget(event.to)} are lost for ${
        formatSeconds(event.forMs)
      }`;
    case "partialCuts":
      return `the pairs ${event.pairs.map((pair) => pair.join("-")).join(", ")} do not reach each other for ${
        formatSeconds(event.forMs)
      }`;
    case "bridges":
      return `only ${describeTarget(event.bridge)} reaches all others: ${
        describePartition(event.mask, nodes)
      } do not reach each other for ${formatSeconds(event.forMs)}`;
    case "freezes":
      return `${describeTarget(event.node)} is paused for ${formatSeconds(event.forMs)}`;
    case "slowNodes":
      return `${describeTarget(event.node)} handles every event up to ${event.delayMs} ms late for ${
        formatSeconds(event.forMs)
      }`;
    case "crashes":
      return `${describeTarget(event.node)} loses power for ${formatSeconds(event.forMs)}`;
    case "blackouts":
      return `all nodes lose power for ${formatSeconds(event.forMs)}`;
    case "failedSyncs":
      return `the next fsync of ${describeTarget(event.node)} fails, and it restarts after ${
        formatSeconds(event.forMs)
      }`;
    case "fullDisks":
      return `the disk of ${describeTarget(event.node)} is full for ${formatSeconds(event.forMs)}`;
    case "flippedBits":
      return `a bit flips on the disk of ${describeTarget(event.node)}`;
    case "wipedDisks":
      return `${describeTarget(event.node)} loses its disk and is replaced after ${formatSeconds(event.forMs)}`;
    case "memberChanges":
      return event.change === "add"
        ? "another node joins the cluster"
        : `${describeTarget(event.node)} ${CHANGE_PHRASES[event.change]}`;
    case "transfers":
      return `leadership is transferred to ${describeTarget(event.to)}`;
    case "snapshots":
      return `${describeTarget(event.node)} takes a snapshot and compacts its log`;
    case "failedTransfers":
      return `leadership is transferred to ${describeTarget(event.node)}, which is unreachable for ${
        formatSeconds(event.forMs)
      }`;
    case "hungDisks":
      return `the disk of ${describeTarget(event.node)} hangs for ${formatSeconds(event.forMs)}`;
    case "hungMachines":
      return `the state machine of ${describeTarget(event.node)} hangs for ${formatSeconds(event.forMs)}`;
    case "corruptStates":
      return `the state of ${describeTarget(event.node)} becomes corrupt`;
    case "lowDisks":
      return `the disk of ${describeTarget(event.node)} is nearly full for ${formatSeconds(event.forMs)}`;
    case "corruptLogs":
      return "all nodes lose power, and each log has a corrupt record";
    case "divergedStates":
      return `the state of ${describeTarget(event.node)} diverges silently`;
    case "wrongClocks":
      return `the clock of ${describeTarget(event.node)} is off by ${formatSeconds(event.offsetMs)} for ${
        formatSeconds(event.forMs)
      }`;
    case "settingChanges":
      return `${
        describeTarget(event.node)
      } restarts with ${event.timeScale} times the planned timeouts and priority ${event.priority}`;
    case "unsafeRemovals":
      return `the operator tries to remove live voters while ${describeTarget(event.node)} is down`;
    case "staleDisks":
      return `${describeTarget(event.node)} is started from an old copy of its data directory`;
    case "recoveries":
      return `one node is recovered as a new cluster, and the others keep running for ${formatSeconds(event.forMs)}`;
    case "scaleIns":
      return `all members but ${describeTarget(event.node)} are removed, and run with empty disks for ${
        formatSeconds(event.forMs)
      }`;
  }
}

const CHANGE_PHRASES = {
  remove: "is removed from the cluster",
  demote: "becomes a learner",
  swap: "is replaced by another node",
};

function describeTarget(target: Target): string {
  return target === "leader" ? "the leader" : `node ${target}`;
}

function describePartition(mask: number, nodes: number): string {
  const all = Array.from({ length: nodes }, (_, i) => i + 1);
  const [ones, others] = [1, 0].map((group) => all.filter((node) => groupOf(mask, node) === group).join(", "));
  return `{${ones}} and {${others}}`;
}

export function describeEventAsSentence(event: PlannedEvent, nodes: number): string {
  const text = describeEvent(event, nodes);
  return `${text[0].toUpperCase()}${text.slice(1)}.`;
}

/** The side of the partition that `mask` assigns to a node. */
export function groupOf(mask: number, id: NodeId): number {
  return mask >>> ((id - 1) & 31) & 1;
}

/** Formats milliseconds as seconds: "3.2 s". */
export function formatSeconds(ms: number): string {
  return `${Number((ms / 1000).toFixed(3))} s`;
}
