// The fuzzer's stand-in for each node's state machine. It records what the node applies, and creates and checks snapshot data.
import { pushTo } from "../../base/collections/push_to.ts";
import type { Transcript } from "./transcript.ts";
import { jsonOf } from "./values.ts";

/** Equal commands make equal states, so a snapshot needs only its index. The 6.5840 adapter parses this form. */
function stateAt(index: number): string {
  return `state${index}`;
}

export class StateMachines {
  /** Commands are numbered from 1. This has the highest number that each node has applied since its start. */
  readonly applied: Map<number, number> = new Map();
  compactions = 0;
  /** The number of snapshots that nodes have taken over from a peer. */
  installs = 0;
  /** Called with the first node that applies an index. */
  onCommit: (node: number) => void = () => {};
  /** `uncompacted` is the number of entries from the node's latest snapshot up to `index`. */
  onApply: (node: number, index: number, uncompacted: number) => void = () => {};
  onInstall: (node: number) => void = () => {};
  readonly #snapshotIndexes = new Map<number, number>();
  readonly #appliedIndexes = new Map<number, number[]>();
  #highestApplied = -1;

  constructor(readonly transcript: Transcript, readonly hasSnapshots: boolean) {
    if (hasSnapshots) transcript.addFact("reportsSnapshots");
  }

  get hasAppliedCommand(): boolean {
    return [...this.applied.values()].some((number) => number > 0);
  }

  /** The index of the node's latest snapshot, and the highest one that its state has reached. */
  indexesOf(node: number): { readonly snapshot: number; readonly applied: number } {
    const snapshot = this.#snapshotIndexes.get(node) ?? 0;
    return { snapshot, applied: Math.max(snapshot, this.#appliedIndexes.get(node)?.at(-1) ?? 0) };
  }

  /** The indexes after its snapshot that the node has applied since its start. */
  uncompactedIndexes(node: number): readonly number[] {
    const { snapshot } = this.indexesOf(node);
    return (this.#appliedIndexes.get(node) ?? []).filter((index) => index > snapshot);
  }

  /** Only the snapshot survives a crash. */
  reset(node: number): void {
    this.applied.delete(node);
    this.#appliedIndexes.delete(node);
  }

  apply(node: number, index: number, command: unknown): void {
    if (this.hasSnapshots && typeof command === "object" && command !== null && "snapshot" in command) {
      return this.#restore(node, index, command.snapshot);
    }
    const text = jsonOf(command);
    this.transcript.lines.push(`raftfold: applied ${node} ${index} ${text}`);
    this.transcript.addNodeEvent("apply", node, index);
    const number = Number(/cmd(\d+)/.exec(text)?.[1] ?? 0);
    this.applied.set(node, Math.max(number, this.applied.get(node) ?? 0));
    pushTo(this.#appliedIndexes, node, index);
    this.onApply(node, index, index - (this.#snapshotIndexes.get(node) ?? 0));
    if (index <= this.#highestApplied) return;
    this.#highestApplied = index;
    this.onCommit(node);
  }

  /** Returns the data of a new snapshot, or null if the node already has one that is as recent. */
  takeSnapshot(node: number, index: number): string | null {
    if (!this.#raiseSnapshotIndex(node, index)) return null;
    this.compactions++;
    this.transcript.addFact("compaction", node, index);
    return stateAt(index);
  }

  #restore(node: number, index: number, data: unknown): void {
    this.transcript.addFact(jsonOf(data) === jsonOf(stateAt(index)) ? "restore" : "wrongRestore", node, index);
    if (!this.#raiseSnapshotIndex(node, index)) return;
    this.installs++;
    this.onInstall(node);
  }

  #raiseSnapshotIndex(node: number, index: number): boolean {
    const isNewer = index > (this.#snapshotIndexes.get(node) ?? 0);
    if (isNewer) this.#snapshotIndexes.set(node, index);
    return isNewer;
  }
}
