// Finds the rotations in which a log of `recordLog` has lost lines, as it does if a line is written while
// `copytruncate` runs.
//
// Nothing marks such a hole, and the replayed state is wrong from there on, which would blame a correct host. So the
// first step after a seam that the earlier ones cannot explain counts as evidence of a hole, and not of a mistake. A
// mistake that shows before the process's first seam, or in another process, is still reported.
import type { NodeId } from "../../../../core/entry.ts";
import { isSelfAddressed } from "../../common/message_origin.ts";
import type { Breach } from "../hints/host_contract/rules.ts";
import type { Hint } from "../log_event.ts";
import type { LogStep } from "../log_fold.ts";
import type { ProcessLog, Seam } from "./process_log.ts";

/** For each log, the seam at which it must end. */
export type Holes = ReadonlyMap<ProcessLog, Seam>;

/** A report about a lost step, such as `Applied`, comes within this many events. A later objection is the host's fault. */
const REPORT_EVENTS = 20;

/** A host gives a report within this many lines after the effect that asks for it. */
const REPORT_LINES = 10;

/** The evidence may come after another seam, if that is within this many events. */
const SUSPECTED_EVENTS = 1_000;

/** One node in one process. */
interface Life {
  readonly log: ProcessLog;
  /** The highest index that its log has had. */
  maxIndex: number;
  /** The log of the node's previous process. */
  readonly earlier: ProcessLog | undefined;
}

export function hasObjection({ outbox }: LogStep): boolean {
  return outbox.some(({ type }) => type === "Refused" || type === "Fault");
}

/** The breaches that consist in a report that a host never gives. */
const OMISSIONS: readonly string[] = [
  "persisted",
  "ownMessages",
  "apply",
  "confChange",
  "restore",
  "snapshotWanted",
  "snapshotStatus",
] satisfies readonly Breach[];

/** Whether a hint about a host misses a report that was due at a seam. `linesToSeam` counts from a line to the next. */
export function missesLostReport({ diagnosis, evidence }: Hint, linesToSeam: (line: number) => number): boolean {
  const isOmission = diagnosis?.causes.some(({ id }) => OMISSIONS.includes(id)) === true;
  return isOmission && evidence.length > 1 && linesToSeam(evidence[0].line) <= REPORT_LINES;
}

export class HoleFinder {
  readonly found = new Map<ProcessLog, Seam>();
  readonly #lives = new Map<NodeId, Life>();
  /** The position of each log's latest step. */
  readonly #positions = new Map<ProcessLog, number>();
  /** The logs with a mistake that no hole explains. */
  readonly #faulty = new Set<ProcessLog>();

  /** `isSenderKnown` means that the step's input is compared with the log of the peer that sent it. */
  stepped(log: ProcessLog, position: number, step: LogStep, isSenderKnown: boolean): void {
    const known = this.#lives.get(step.after.id);
    const life = known?.log === log ? known : { log, maxIndex: 0, earlier: known?.log };
    life.maxIndex = Math.max(life.maxIndex, step.before.log.lastIndex);
    this.#lives.set(step.after.id, life);
    this.#positions.set(log, position);
    if (reportsUnknownWrite(step, life.maxIndex)) this.#suspect(log, Infinity);
    else if (hasObjection(step) && !isSenderKnown) this.#suspect(log, REPORT_EVENTS);
  }

  /** A message arrives that `node` has not sent. With `mayBeLost`, it may come from the node's previous process. */
  neverSent(node: NodeId, mayBeLost: boolean): void {
    const { earlier, log } = this.#lives.get(node) ?? {};
    const suspect = mayBeLost ? [log, earlier].find((one) => one && this.#seamsPassed(one).length > 0) : log;
    if (suspect !== undefined) this.#suspect(suspect, Infinity);
  }

  #suspect(log: ProcessLog, maxDistance: number): void {
    if (this.found.has(log) || this.#faulty.has(log)) return;
    const seams = this.#seamsPassed(log);
    const isWithin = (distance: number) => ({ position }: Seam): boolean =>
      Number(this.#positions.get(log)) - position <= distance;
    if (!seams.some(isWithin(maxDistance))) this.#faulty.add(log);
    else this.found.set(log, seams.find(isWithin(SUSPECTED_EVENTS)) ?? seams[seams.length - 1]);
  }

  /** They include one before the next step, which may be waiting for a message that the lost steps have caused. */
  #seamsPassed(log: ProcessLog): readonly Seam[] {
    return log.seams.filter(({ position }) => position <= Number(this.#positions.get(log)) + 1);
  }
}

/** Whether a node gets a message that only a write can release, and its replayed state has never asked for that write. */
function reportsUnknownWrite({ before: { term }, message }: LogStep, maxIndex: number): boolean {
  if (!isSelfAddressed(message) || message.type === "RequestPreVoteResponse") return false;
  const index = message.type === "Persisted" ? message.last.index : "index" in message ? message.index : 0;
  return message.term > term || index > maxIndex;
}
