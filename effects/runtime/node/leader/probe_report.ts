/**
 * What a node reports about itself in response to a `Probe`, and its encoding.
 *
 * @module
 */
import type { Reader } from "../../wire/reader.ts";
import type { Writer } from "../../wire/writer.ts";
import type { StalledComponent } from "../raft_node.ts";

export interface ProbeReport {
  /** How long after a heartbeat the node refuses to vote. */
  readonly promiseMs: number;
  readonly priority: number;
  /** Whether the node is fit to take over leadership. */
  readonly isEligible: boolean;
  readonly stalled: StalledComponent | null;
  readonly applied: number;
}

/** Indexed by wire code. */
const STALLS = [null, "disk", "stateMachine"] as const;

export function writeProbeReport(writer: Writer, report: ProbeReport): void {
  writer.varint(Math.floor(report.promiseMs * 1_000));
  writer.varint(report.priority);
  writer.u8(Number(report.isEligible));
  writer.u8(STALLS.indexOf(report.stalled));
  writer.varint(report.applied);
}

export function readProbeReport(reader: Reader): ProbeReport {
  const report: ProbeReport = {
    promiseMs: reader.varint() / 1_000,
    priority: reader.varint(),
    isEligible: reader.u8() === 1,
    stalled: STALLS[reader.u8()] ?? null,
    applied: reader.varint(),
  };
  reader.remaining(); // later releases may append fields
  return report;
}
