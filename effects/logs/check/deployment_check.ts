// Watches a recorded log for faults in what surrounds a correct host: its network, storage, state machine and ids.
//
// If the log comes from one of raftfold's own hosts (a "shell": `startHost` or `startNode`), the user wrote only those
// parts, so they are the likely cause of a stall. This class follows each node's processes through the log, and passes
// them to the detectors in `checks/deployment/`. Unknown times are NaN, so that no comparison with them holds.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { type Shell, shellOf } from "../../json/shell_tags.ts";
import {
  blockingApply,
  type DatedProcess,
  describeDuplicateId,
  describeUndelivered,
  describeWork,
  diagnoseUndelivered,
  diagnoseWork,
  DUPLICATE_ID_DIAGNOSIS,
  type DuplicateId,
  findDuplicateId,
  MIN_BLOCKING_MS,
  type ProcessEnd,
  type Undelivered,
  UndeliveredData,
  unfinishedWork,
  type Work,
} from "../../checks/mod.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { type Hint, MIN_UNIX_MS } from "../events/log_event.ts";
import type { HostStep } from "../fold/host_contract/watcher.ts";
import { hintWith } from "./hints/kinds.ts";

interface Process extends DatedProcess {
  /** The ticks of all nodes up to its last step. */
  ticks: number;
}

const WORK_HINTS: Readonly<Record<Work["type"], string>> = {
  UnfinishedApply: "not-applied",
  UnfinishedWrite: "not-written",
  BlockingApply: "apply-blocks",
};

export class DeploymentCheck {
  /** The shell that the log names as its host. */
  shell: Shell | undefined;
  readonly #processes: Process[] = [];
  readonly #running = new Map<NodeId, Process>();
  #undelivered: UndeliveredData | undefined;
  /** The longest `apply` that has blocked the event loop. */
  #blocking: Work | null = null;
  /** The ticks of all nodes together. */
  #ticks = 0;

  started(node: Node, isRepeated: boolean = false): void {
    this.shell ??= shellOf(node);
    if (this.shell !== undefined) this.#undelivered ??= new UndeliveredData(this.shell);
    if (!isRepeated) this.#running.delete(node.id);
  }

  stepped(step: HostStep): void {
    const { after, before, line, message, outbox } = step;
    const at = step.at ?? NaN;
    const process = this.#running.get(after.id) ?? this.#begin(step);
    if (message.type === "Tick") this.#ticks++;
    const sinceLastStepMs = at - process.to;
    if (message.type === "Applied" && sinceLastStepMs >= (this.#blocking?.ms ?? MIN_BLOCKING_MS)) {
      this.#blocking = blockingApply(before, after, line, sinceLastStepMs);
    }

    process.to = at;
    process.end = after;
    process.endLine = line;
    process.ticks = this.#ticks;
    process.hasHeardPeer ||= isFromPeer(message);
    this.#undelivered?.stepped(message, after, outbox, line);
  }

  duplicateId(): DuplicateId | null {
    return findDuplicateId(this.#processes.filter(({ from }) => from >= MIN_UNIX_MS));
  }

  /** The hints for the user of a shell. They argue from missing steps, so the log must be whole. */
  shellHints(): readonly Hint[] {
    const undelivered = this.#undelivered?.finish() ?? null;
    const work = this.shell === "startHost" ? [unfinishedWork(this.#ends()), this.#blocking] : [];
    const hints = work.filter((one) => one !== null).map(hintOfWork);
    return undelivered === null ? hints : [...hints, hintOfUndelivered(undelivered)];
  }

  #begin({ after, at, before, line }: HostStep): Process {
    const from = at ?? NaN;
    const ending = { to: from, end: after, endLine: line, ticks: this.#ticks };
    const process = { node: after.id, start: before, line, from, hasHeardPeer: false, ...ending };
    this.#processes.push(process);
    this.#running.set(after.id, process);
    return process;
  }

  #ends(): readonly ProcessEnd[] {
    const latest = new Map(this.#processes.map((process) => [process.node, process]));
    return this.#processes.map((process) => {
      const { end: state, endLine: at, node, ticks } = process;
      if (latest.get(node) !== process) return { state, at, sequel: "restart" };
      // Each of the other nodes has had about an election timeout of ticks since.
      const isOutlived = this.#ticks - ticks >= state.options.electionTick * Math.max(1, latest.size - 1);
      return { state, at, sequel: isOutlived ? "othersContinue" : "none" };
    });
  }
}

export function hintOfDuplicateId(found: DuplicateId): Hint {
  return hintWith("duplicate-id", describeDuplicateId(found), DUPLICATE_ID_DIAGNOSIS, [
    [found.lines[0], "one process begins"],
    [found.lines[1], "the other is still running"],
  ]);
}

function hintOfWork(work: Work): Hint {
  const note = work.type === "BlockingApply" ? "the report that follows apply" : "the last step of a process";
  return hintWith(
    WORK_HINTS[work.type],
    describeWork(work),
    diagnoseWork(work),
    work.steps.map((line) => [line, note]),
  );
}

function hintOfUndelivered(undelivered: Undelivered): Hint {
  const message = describeUndelivered(undelivered, `leader ${undelivered.leader}'s`);
  return hintWith("not-delivered", message, diagnoseUndelivered(undelivered), [
    [undelivered.sentAt, "the outbox of this line has the first of them"],
    [undelivered.answeredAt, "a heartbeat is still answered"],
  ]);
}
