// Watches that a host keeps each node's configuration (its voters and learners) right: rules 4, 7 and 10 of the
// contract.
//
// The host must pass each committed change back to the node with `ApplyConfChange`, and must supply the configuration
// in snapshots and at restarts. So this watcher keeps each node's history of configurations, and compares it with those
// inputs, and with the results of the same change on other nodes.
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import { type Entry, isConfChange, type NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Finding, Findings, type HostStep, type Watcher } from "./watcher.ts";

/** A configuration, and the line that shows it. */
interface Sighting {
  readonly members: ConfigurationIds;
  readonly line: number;
}

interface SnapshotEnd {
  readonly index: number;
  readonly configuration: ConfigurationIds;
}

/** One node between two starts. */
interface Life {
  /** Whether it is known which changes the node has applied. False after a gap in the log, or after a mistake. */
  isKnown: boolean;
  readonly isRestart: boolean;
  /**
   * False while it is empty and has taken no step. A header implies such a state for each voter, even if it starts in
   * another.
   */
  hasRun: boolean;
  /** The configuration from each index on, oldest first. */
  history: (Sighting & { readonly index: number })[];
  /** The changes that the host must apply, oldest first. */
  pending: { readonly index: number; readonly line: number }[];
  /** The highest index that the state machine was given. */
  offered: number;
  /** The line of the snapshot that has replaced pending changes, or 0. */
  discardLine: number;
}

export class Membership implements Watcher {
  readonly #findings = new Findings();
  readonly #lives = new Map<NodeId, Life>();
  /** By index, how the first node applied each change. */
  readonly #changes = new Map<
    number,
    { readonly id: NodeId; readonly before: ConfigurationIds; readonly after: Sighting }
  >();
  /** The first voters with which each node has started. */
  readonly #founders = new Map<NodeId, Sighting & { readonly id: NodeId }>();

  started(node: Node, line: number, isResumed: boolean): void {
    const { applied, commit, configuration: members, id, log } = node;
    const previous = this.#lives.get(id)?.hasRun ? this.#lives.get(id) : undefined;
    if (previous === undefined) this.#founders.delete(id);
    if (!isResumed) this.#checkStart(node, line, previous);

    const life: Life = {
      isKnown: !isResumed,
      isRestart: previous !== undefined,
      hasRun: previous !== undefined || node.term > 0 || log.lastIndex > 0,
      history: [{ index: applied, members, line }],
      pending: [],
      offered: applied,
      discardLine: 0,
    };
    this.#lives.set(id, life);
    if (!isResumed && applied >= log.snapshot.index) offer(life, log.slice(applied + 1, commit), line);
  }

  stepped(step: HostStep): void {
    const { after: { id }, line, message, outbox } = step;
    const life = this.#lives.get(id);
    if (life === undefined) return;
    life.hasRun = true;
    if (!life.isKnown) return;

    if (message.type === "ApplyConfChange") this.#takeChange(life, step);
    if (message.type === "Applied") this.#checkApplied(life, id, message.index, line);
    if (message.type === "SnapshotAvailable") this.#checkSnapshot(life, id, message, line);
    for (const effect of outbox) {
      if (effect.type === "Apply") offer(life, effect.entries, line);
      if (effect.type === "Persist" && O.isSome(effect.snapshot)) install(life, effect.snapshot.value, line);
    }
  }

  finish(): readonly Finding[] {
    return this.#findings.all;
  }

  /** A restart must have the configuration at its applied index, and a first start that of the other nodes. */
  #checkStart({ applied, configuration: members, id }: Node, line: number, previous: Life | undefined): void {
    const expected = previous && configurationAt(previous, applied);
    if (expected !== undefined && !hasSameMembers(expected.members, members)) {
      return this.#findings.add(
        { kind: "restart-with-other-members", node: id, index: applied, members, expected: expected.members },
        [expected.line, "the configuration"],
        [line, "the restart"],
      );
    }
    if (applied > 0 || members.voters.length === 0) return;

    entryOf(this.#founders, id, () => ({ id, members, line }));
    const founders = [...this.#founders.values()];
    const founder = founders.find((one) => this.#lives.get(one.id)?.hasRun) ?? founders[0];
    if (hasSameMembers(founder.members, members)) return;
    this.#findings.add(
      { kind: "start-with-other-members", node: id, members, other: founder.id, expected: founder.members },
      [founder.line, "the first start"],
      [line, "the other start"],
    );
  }

  /** The host must apply a change before it reports that change's index as applied. */
  #checkApplied(life: Life, id: NodeId, applied: number, line: number): void {
    const skipped = life.pending.at(0);
    if (skipped === undefined || skipped.index > applied) return;
    life.isKnown = false;
    this.#findings.add(
      { kind: "change-skipped", node: id, applied, index: skipped.index },
      [skipped.line, "the outbox of this line applies the change"],
      [line, "the report"],
    );
  }

  #checkSnapshot(life: Life, id: NodeId, { configuration: members, index }: SnapshotEnd, line: number): void {
    const expected = configurationAt(life, index);
    if (expected === undefined || hasSameMembers(expected.members, members)) return;
    this.#findings.add(
      { kind: "snapshot-with-other-members", node: id, index, members, expected: expected.members },
      [expected.line, "the configuration"],
      [line, "the snapshot"],
    );
  }

  #takeChange(life: Life, step: HostStep): void {
    const { after, before, line } = step;
    const change = life.pending.shift();
    if (change !== undefined) {
      life.history.push({ index: change.index, members: after.configuration, line });
      return this.#compareWithFirstNode(life, change.index, step);
    }
    life.isKnown = false;
    // As in etcd, a host may build its first configuration from changes.
    if (before.log.lastIndex === 0) return;
    this.#findings.add(
      { kind: "change-not-pending", node: after.id, followsSnapshot: life.discardLine > 0 },
      [life.discardLine, "a snapshot replaces the log"],
      [line, "the change"],
    );
  }

  /** The change at `index` must lead from the same configuration to the same result on every node. */
  #compareWithFirstNode(life: Life, index: number, { after, before, line }: HostStep): void {
    const { configuration: members, id } = after;
    const base = before.configuration;
    const first = entryOf(this.#changes, index, () => ({ id, before: base, after: { members, line } }));
    const hasSameBase = hasSameMembers(first.before, base);
    if (hasSameBase && hasSameMembers(first.after.members, members)) return;

    life.isKnown = false;
    const facts = { node: id, index, other: first.id };
    this.#findings.add(
      hasSameBase
        ? { kind: "change-has-other-result", ...facts, members, expected: first.after.members }
        : { kind: "change-has-other-base", ...facts, members: base, expected: first.before, isRestart: life.isRestart },
      [first.after.line, `node ${first.id} applies the change`],
      [line, `node ${id} applies it`],
    );
  }
}

/** Notes the entries that the node asks its host to apply. */
function offer(life: Life, entries: readonly Entry[], line: number): void {
  for (const entry of entries) if (isConfChange(entry)) life.pending.push({ index: entry.index, line });
  life.offered = entries.at(-1)?.index ?? life.offered;
}

/** A leader's snapshot replaces the node's log, and with it the pending changes. */
function install(life: Life, { configuration, index }: SnapshotEnd, line: number): void {
  if (life.pending.length > 0) life.discardLine = line;
  life.history = [{ index, members: configuration, line }];
  life.pending = [];
  life.offered = index;
}

/** The configuration in force at `index`, or undefined if the log does not show it. */
function configurationAt({ history, isKnown, offered, pending }: Life, index: number): Sighting | undefined {
  if (!isKnown || index > offered || pending.some((change) => change.index <= index)) return undefined;
  return history.findLast((one) => one.index <= index);
}

export function hasSameMembers(a: ConfigurationIds, b: ConfigurationIds): boolean {
  return (["voters", "votersOutgoing", "learners", "learnersNext"] as const).every((role) =>
    a[role].length === b[role].length && a[role].every((id) => b[role].includes(id))
  );
}
