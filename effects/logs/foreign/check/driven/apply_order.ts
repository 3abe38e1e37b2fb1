// State Machine Safety (§5.4.3) within one node: between two crashes, it applies each command once and in order.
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

interface Machine {
  /** The index that it has reached since its start, or -1. */
  index: number;
  /** The index that it may have reached silently, through a snapshot or by keeping its state in a crash. */
  mayHold: number;
  /** The highest index of the snapshots that have reached the node, or -1. */
  offered: number;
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
        this.#offer(machine, Infinity);
        return null;
      case "crash":
        if (!this.#reportsSnapshots) machine.mayHold = Math.max(machine.mayHold, machine.index);
        machine.index = -1;
        machine.latest = { kind, line, note: `node ${node} crashes` };
        return null;
      case "compaction":
        machine.latest = { kind, line, note: `node ${node} compacts its log` };
        return null;
      case "wrongRestore":
        return broken(line, { kind: "wrong-restore", node, index }, []);
      case "restore": {
        const { index: before, latest } = machine;
        machine.index = index;
        machine.latest = {
          kind: latest.kind === "crash" ? "restart" : kind,
          line,
          note: `node ${node} restores a snapshot`,
        };
        const facts = { kind: "restore-goes-back", node, index, reached: before, after: latest.kind } as const;
        return index < before ? broken(line, facts, [latest]) : null;
      }
      default:
        return null;
    }
  }

  takeEvent(event: LogEvent): FoundViolation | null {
    const { happened, line } = event;
    const message = peerMessageOf(event);
    if (message?.type === "InstallSnapshot") {
      this.#adapterOffset ??= adapterOffsetOf(this.events, this.indexOffset);
      this.#offer(this.#machineOf(message.to), message.snapshot.index + this.#adapterOffset);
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

  #checkRepeat(node: NodeId, index: number, line: number): FoundViolation | null {
    const { index: before, latest, offered } = this.#machineOf(node);
    // An adapter that cannot report a snapshot may report the commands in it, or resume after it.
    this.hasExcusedRepeat ||= !this.#reportsSnapshots && offered === Infinity;
    if (!this.#reportsSnapshots && offered >= 0) return null;
    const facts = { kind: "applied-again", node, index, reached: before, after: latest.kind } as const;
    return broken(line, facts, [latest]);
  }

  #checkGap(node: NodeId, index: number, line: number): FoundViolation | null {
    const { index: before, latest, mayHold } = this.#machineOf(node);
    const held = Math.max(before, mayHold);
    for (const [skipped, proof] of index > held + 1 ? this.#commands : []) {
      if (skipped <= held || skipped >= index) continue;
      const facts = { kind: "apply-skipped", node, index, skipped, after: latest.kind } as const;
      return broken(line, facts, proof.line < line ? [latest, proof] : [latest]);
    }
    return null;
  }

  #offer(machine: Machine, index: number): void {
    machine.offered = Math.max(machine.offered, index);
    if (!this.#reportsSnapshots) machine.mayHold = Math.max(machine.mayHold, index);
  }

  #machineOf(node: NodeId): Machine {
    const latest = { kind: "apply", line: 0, note: "" } as const;
    return entryOf(this.#machines, node, (): Machine => ({ index: -1, mayHold: -1, offered: -1, latest }));
  }
}

/** 1 if the adapter reports each command one index above its entry, as a count of applied entries may. Otherwise 0. */
function adapterOffsetOf(events: Events, indexOffset: number): number {
  const texts = new CommandTexts(events, String);
  for (const { happened } of events) {
    if (happened.kind !== "applied" || !COMMAND.test(happened.applied.text)) continue;
    const { index, text } = happened.applied;
    return Number(texts.isEntry(index + indexOffset - 1, text) && !texts.isEntry(index + indexOffset, text));
  }
  return 0;
}

function broken(line: number, facts: ViolationFacts, proof: readonly ProofLine[]): FoundViolation {
  const lines = proof.map(({ line, note }) => ({ line, note }));
  return violation(line, facts, lines);
}
