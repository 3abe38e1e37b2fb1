// Checks State Machine Safety (§5.4.3) within one node: between two crashes, it applies each command once and in order.
//
// This needs a log that `fuzz` has written while driving another Raft through an adapter, because only such a log
// states every crash. It consists of events (messages and applied commands) and facts (crashes, compactions and
// restores).
//
// A snapshot lets a node jump to another index. Some adapters report each restore. For the others, any snapshot that
// has reached a node excuses a repeated command, and a gap up to the snapshot's index.
import type { NodeId } from "../../../../../core/entry.ts";
import {
  type FoundViolation,
  type MachineEvent,
  type ProofLine,
  violation,
  type ViolationFacts,
} from "../../../../checks/mod.ts";
import { entryOf } from "../../../../base/collections/entry_of.ts";
import { type Events, type LogEvent, peerMessageOf } from "../../../events/log_event.ts";
import { COMMAND, type Fact } from "../../test_output/driven_run.ts";
import { CommandTexts } from "../../../events/command_text.ts";

/** Lower than every index, because some logs count their entries from 0. */
const NONE = -1;

/** The progress of one node's state machine. */
interface Machine {
  /** The last index that it has applied or restored since its start. */
  index: number;
  /** The index that it may have reached without saying so, through a snapshot or by keeping its state in a crash. */
  mayHold: number;
  /** The highest index of the snapshots that have reached the node. Infinite after one whose index is unknown. */
  offered: number;
  /** What last happened to it, to quote in a violation. */
  latest: ProofLine & { readonly kind: MachineEvent };
}

export class ApplyOrder {
  /** Whether a node has applied a command again after a message that may have held a snapshot. */
  hasExcusedRepeat = false;
  readonly #machines = new Map<NodeId, Machine>();
  /** By index, the first application of each command anywhere in the log. */
  readonly #commands = new Map<number, ProofLine>();
  #reportsSnapshots = false;
  #adapterOffset: number | undefined;

  /** `indexOffset` is added to the log's indexes, so that they count from 1. */
  constructor(readonly events: Events, readonly indexOffset: number) {
    for (const { happened, line } of events) {
      if (happened.kind !== "applied" || !COMMAND.test(happened.applied.text)) continue;
      const { index, node } = happened.applied;
      entryOf(this.#commands, index + indexOffset, () => ({ line, note: `node ${node} applies that command` }));
    }
  }

  takeFact({ index: written, kind, line, node }: Fact): FoundViolation | null {
    const machine = this.#machineOf(node);
    const index = written + this.indexOffset;
    switch (kind) {
      case "reportsSnapshots":
        this.#reportsSnapshots = true;
        return null;
      case "possibleSnapshot":
        this.#noteSnapshot(machine, Infinity);
        return null;
      case "crash":
        if (!this.#reportsSnapshots) machine.mayHold = Math.max(machine.mayHold, machine.index);
        machine.index = NONE;
        machine.latest = { kind, line, note: `node ${node} crashes` };
        return null;
      case "compaction":
        machine.latest = { kind, line, note: `node ${node} compacts its log` };
        return null;
      case "wrongRestore":
        return violationAt(line, { kind: "wrong-restore", node, index }, []);
      case "restore":
        return this.#restore(node, index, line);
      default:
        return null;
    }
  }

  takeEvent(event: LogEvent): FoundViolation | null {
    const { happened, line } = event;
    const message = peerMessageOf(event);
    if (message?.type === "InstallSnapshot") {
      this.#adapterOffset ??= adapterOffsetOf(this.events, this.indexOffset);
      this.#noteSnapshot(this.#machineOf(message.to), message.snapshot.index + this.#adapterOffset);
    }
    if (happened.kind !== "applied") return null;
    const { node, text } = happened.applied;
    const index = happened.applied.index + this.indexOffset;
    const machine = this.#machineOf(node);
    // Repeating an empty entry changes no state.
    if (index <= machine.index && !COMMAND.test(text) && machine.latest.kind !== "restore") return null;
    const found = index > machine.index ? this.#checkGap(node, index, line) : this.#checkRepeat(node, index, line);
    machine.index = index;
    machine.latest = { kind: "apply", line, note: `node ${node} applies index ${index}` };
    return found;
  }

  #restore(node: NodeId, index: number, line: number): FoundViolation | null {
    const machine = this.#machineOf(node);
    const { index: before, latest } = machine;
    const kind = latest.kind === "crash" ? "restart" : "restore";
    machine.index = index;
    machine.latest = { kind, line, note: `node ${node} restores a snapshot` };
    if (index >= before) return null;
    return violationAt(line, { kind: "restore-goes-back", node, index, reached: before, after: latest.kind }, [latest]);
  }

  #checkRepeat(node: NodeId, index: number, line: number): FoundViolation | null {
    const { index: before, latest, offered } = this.#machineOf(node);
    // An adapter that cannot report a snapshot may report the commands in it, or resume after it.
    this.hasExcusedRepeat ||= !this.#reportsSnapshots && offered === Infinity;
    if (!this.#reportsSnapshots && offered >= 0) return null;
    const facts = { kind: "applied-again", node, index, reached: before, after: latest.kind } as const;
    return violationAt(line, facts, [latest]);
  }

  #checkGap(node: NodeId, index: number, line: number): FoundViolation | null {
    const { index: before, latest, mayHold } = this.#machineOf(node);
    const held = Math.max(before, mayHold);
    if (index <= held + 1) return null;
    // A node need not report an empty entry, so only a skipped command is a violation.
    for (const [skipped, proof] of this.#commands) {
      if (skipped <= held || skipped >= index) continue;
      const facts = { kind: "apply-skipped", node, index, skipped, after: latest.kind } as const;
      return violationAt(line, facts, proof.line < line ? [latest, proof] : [latest]);
    }
    return null;
  }

  #noteSnapshot(machine: Machine, index: number): void {
    machine.offered = Math.max(machine.offered, index);
    if (!this.#reportsSnapshots) machine.mayHold = Math.max(machine.mayHold, index);
  }

  #machineOf(node: NodeId): Machine {
    const latest = { kind: "apply", line: 0, note: "" } as const;
    return entryOf(this.#machines, node, (): Machine => ({ index: NONE, mayHold: NONE, offered: NONE, latest }));
  }
}

/** 1 if the adapter reports each command one index above its entry, as a count of applied entries may. Otherwise 0. */
function adapterOffsetOf(events: Events, indexOffset: number): number {
  const texts = new CommandTexts(events, String);
  for (const { happened } of events) {
    if (happened.kind !== "applied" || !COMMAND.test(happened.applied.text)) continue;
    const { index, text } = happened.applied;
    const isOneAbove = texts.isEntry(index + indexOffset - 1, text) && !texts.isEntry(index + indexOffset, text);
    return isOneAbove ? 1 : 0;
  }
  return 0;
}

function violationAt(line: number, facts: ViolationFacts, proof: readonly ProofLine[]): FoundViolation {
  const lines = proof.map(({ line, note }) => ({ line, note }));
  return violation(line, facts, lines);
}
