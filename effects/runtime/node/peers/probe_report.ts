// A node's report on itself in the answer to a probe, and its encoding. Each release has appended fields, so a reader
// treats every later field as optional, and skips those that it does not know.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { LinkReport } from "../../../../core/leadership/links.ts";
import type { Report, WorkReport } from "../../../../core/leadership/view.ts";
import { readOption, writeOption } from "../../../wire/option.ts";
import type { Reader } from "../../../wire/reader.ts";
import type { Writer } from "../../../wire/writer.ts";
import type { StalledComponent } from "../contract/raft_node.ts";
import { JobReport } from "../contract/job_status.ts";
import type { DiskSpace } from "../../../base/disk/disk.ts";

export interface ProbeReport extends Report {
  /** How long after a heartbeat the node refuses to vote. */
  readonly promiseMs: number;
  /** Whether the node is fit to take over leadership. */
  readonly isEligible: boolean;
  /** Set if the node has no room for the snapshot that it needs. It is then not eligible. */
  readonly waitsForRoom?: true;
  readonly stalled: StalledComponent | null;
  /** Absent if the size of the node's volume is unknown. */
  readonly disk?: DiskSpace;
  /** The node's runs, if it has a job. It is sent only with `links`. */
  readonly job?: JobReport;
  /** The time since the node last blocked, if it has a long timeout. It is sent and skipped like `job`. */
  readonly sinceBlockMs?: number;
  /** Set if the node has committed entries to apply, and no snapshot to load. It is sent and skipped like `job`. */
  readonly isApplying?: true;
  /** How long a successor should still wait for the callbacks of `whileLeader`. It is sent and skipped like `job`. */
  readonly workGraceMs?: number;
}

/** Stands for an absent `sinceBlockMs` if another field follows. To earlier releases, it means that no block was recent. */
const NEVER_BLOCKED = Number.MAX_SAFE_INTEGER;

/** Indexed by wire code. */
const STALLS = [null, "disk", "stateMachine"] as const;

/** Earlier releases read every code but 1 as not eligible, so the last one needs no gate. */
const ELIGIBILITY = { no: 0, yes: 1, waitsForRoom: 2 } as const;

export function writeProbeReport(writer: Writer, report: ProbeReport): void {
  writer.varint(Math.floor(report.promiseMs * 1_000));
  writer.varint(report.priority);
  const whyNot = report.waitsForRoom ? ELIGIBILITY.waitsForRoom : ELIGIBILITY.no;
  writer.u8(report.isEligible ? ELIGIBILITY.yes : whyNot);
  writer.u8(STALLS.indexOf(report.stalled));
  writer.varint(report.applied);
  writer.varint(Math.min(report.disk?.freeBytes ?? 0, Number.MAX_SAFE_INTEGER));
  writer.varint(Math.min(report.disk?.totalBytes ?? 0, Number.MAX_SAFE_INTEGER));
  if (report.links === undefined) return;

  writer.varint(report.links.size);
  for (const [peer, { backlogBytes, medianMs, quickestMs }] of report.links) {
    for (const value of [peer, quickestMs, medianMs, backlogBytes]) writer.varint(Math.round(value));
  }
  writer.u8(Number(report.hasLeaderWork === true));
  writeOption(writer, O.fromNullable(report.work), writeWork);

  // Each of the remaining fields is written if it is set, or if one after it is.
  const { isApplying = false, job, workGraceMs } = report;
  const hasGrace = workGraceMs !== undefined;
  const isPaused = isApplying && report.isPaused === true;
  const { sinceBlockMs = isApplying || hasGrace ? NEVER_BLOCKED : undefined } = report;
  if (job !== undefined || sinceBlockMs !== undefined) writer.string(JSON.stringify(job ?? null));
  if (sinceBlockMs !== undefined) writer.varint(Math.round(sinceBlockMs));
  if (isApplying || hasGrace) writer.u8(Number(isApplying));
  if (isPaused || hasGrace) writer.u8(Number(isPaused));
  if (hasGrace) writer.varint(Math.ceil(workGraceMs));
}

function eligibilityOf(code: number): Pick<ProbeReport, "isEligible" | "waitsForRoom"> {
  return { isEligible: code === ELIGIBILITY.yes, ...code === ELIGIBILITY.waitsForRoom && { waitsForRoom: true } };
}

export function readProbeReport(reader: Reader): ProbeReport {
  const report: ProbeReport = {
    promiseMs: reader.varint() / 1_000,
    priority: reader.varint(),
    ...eligibilityOf(reader.u8()),
    stalled: STALLS[reader.u8()] ?? null,
    applied: reader.varint(),
  };

  // The report of an earlier release ends before any of these fields.
  const disk = reader.rest > 0 ? { freeBytes: reader.varint(), totalBytes: reader.varint() } : null;
  const links = reader.rest > 0 ? new Map(Array.from({ length: reader.count() }, () => readLink(reader))) : null;
  const linked = links !== null && { links, hasLeaderWork: reader.u8() === 1 };
  const work = reader.rest > 0 ? O.toUndefined(readOption(reader, readWork)) : undefined;
  const job = reader.rest > 0 ? readJobReport(reader) : undefined;
  const sinceBlockMs = reader.rest > 0 ? reader.varint() : NEVER_BLOCKED;
  const isApplying = reader.rest > 0 && reader.u8() === 1;
  const isPaused = reader.rest > 0 && reader.u8() === 1;
  const workGraceMs = reader.rest > 0 ? reader.varint() : 0;
  reader.remaining(); // later releases may append fields

  return {
    ...report,
    ...disk !== null && disk.totalBytes > 0 && { disk },
    ...linked,
    ...work && { work },
    ...job && { job },
    ...sinceBlockMs !== NEVER_BLOCKED && { sinceBlockMs },
    ...isApplying && { isApplying },
    ...isPaused && { isPaused },
    ...workGraceMs > 0 && { workGraceMs },
  };
}

/** Leases depend on the rest of the probe's report, so an unreadable job report counts as none. */
function readJobReport(reader: Reader): JobReport | undefined {
  const parsed = O.toUndefined(O.tryCatch((): unknown => JSON.parse(reader.string())));
  return JobReport.is(parsed) ? parsed : undefined;
}

function writeWork(writer: Writer, { interruptedForMs, isFailing }: WorkReport): void {
  writer.u8(Number(isFailing));
  writer.varint(Math.round(interruptedForMs));
}

function readWork(reader: Reader): WorkReport {
  return { isFailing: reader.u8() === 1, interruptedForMs: reader.varint() };
}

function readLink(reader: Reader): readonly [NodeId, LinkReport] {
  return [reader.varint(), { quickestMs: reader.varint(), medianMs: reader.varint(), backlogBytes: reader.varint() }];
}
