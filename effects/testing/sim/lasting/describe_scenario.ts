// Describes the scenario of the lasting phase in words, for the trace and for the report of a failed plan.
import type { LastingFault, LinkChoice, Operation, Scenario } from "./scenario.ts";

/** One line for each part of a scenario. */
export function describeScenario(scenario: Scenario): readonly string[] {
  const { clients, everywhere, faults, hitsLeader, laggingMs, largeBytes, operation } = scenario;
  const lines: string[] = [];
  if (laggingMs > 0) lines.push(`a follower is down for ${laggingMs} ms beforehand`);
  if (everywhere !== undefined) lines.push(`every node ${describeFault(everywhere)}`);
  for (const [i, fault] of faults.entries()) {
    const victim = i === 0 && hitsLeader ? "the leader" : "a follower";
    lines.push(`${victim}, if a majority remains, ${describeFault(fault)}`);
  }
  lines.push(`clients are ${clients}${largeBytes > 0 ? `, and one sends commands of ${largeBytes} bytes` : ""}`);
  if (operation.type !== "none") lines.push(`the operator ${describeOperation(operation)}`);
  return lines;
}

/** Completes a sentence whose subject is a node. */
export function describeFault(fault: LastingFault): string {
  switch (fault.type) {
    case "down":
    case "paused":
      return `is ${fault.type}`;
    case "cut":
      return `loses every message ${describeLinks(fault)}`;
    case "loss":
      return `loses ${(100 * fault.probability).toFixed(1)} % of the messages ${describeLinks(fault)}`;
    case "flapping":
      return `${describeFault(fault.outage)} for ${fault.downMs} ms after every ${fault.upMs} ms`;
    case "fullDisk":
      return `has a full disk, with ${Math.round(100 * fault.reserveShare)} % of its reserve free`;
    case "slowDisk":
      return `takes ${fault.ms} ms for an fsync`;
    case "slowApply":
      return `takes ${fault.ms} ms to apply a command`;
    case "slowSnapshots":
      return `takes ${fault.ms} ms to make or load a snapshot`;
    case "slowProcess":
      return `handles every event up to ${fault.ms} ms late`;
    case "latency":
      return `has ${fault.ms} ms of latency ${describeLinks(fault)}`;
    case "bandwidth":
      return `has a bandwidth of ${Math.round(1_000 * fault.bytesPerMs)} bytes per second ${describeLinks(fault)}`;
  }
}

function describeLinks({ direction, peers }: LinkChoice): string {
  return `${{ in: "from", out: "to", both: "to and from" }[direction]} ${peers ?? "all"} of its peers`;
}

function describeOperation(operation: Operation): string {
  if (operation.type === "join") return `adds a node, and ${operation.stage} its snapshot takes ${operation.ms} ms`;
  return {
    none: "does nothing",
    removeFaulty: "removes the faulty nodes",
    replaceFaulty: "replaces the faulty nodes",
    shrinkToOne: "removes all nodes but one",
  }[operation.type];
}
