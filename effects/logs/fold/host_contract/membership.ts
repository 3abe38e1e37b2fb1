// Follows each node's configuration through changes, snapshots and restarts (rules 4, 7 and 10).
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import { type Entry, isConfChange, type NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Finding, Findings, type HostStep, type Watcher } from "./watcher.ts";

interface Sighting {
  readonly members: ConfigurationIds;
  readonly line: number;
}

/** One node between two starts. */
interface Life {
  /** Whether it is known which changes the node has applied. */
  isKnown: boolean;
  readonly isRestart: boolean;
  /** False while it is empty and has taken no step. A header implies such a state for each voter, even if it starts in another. */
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
    const expected = isResumed || previous === undefined ? undefined : configurationAt(previous, applied);
    if (expected !== undefined && !hasSameMembers(expected.members, members)) {
      this.#findings.add(
        { kind: "restart-with-other-members", node: id, index: applied, members, expected: expected.members },
        [expected.line, "the configuration"],
        [line, "the restart"],
      );
    } else if (!isResumed && applied === 0 && members.voters.length > 0) {
      entryOf(this.#founders, id, () => ({ id, members, line }));
      const founders = [...this.#founders.values()];
      const founder = founders.find((one) => this.#lives.get(one.id)?.hasRun) ?? founders[0];
      if (!hasSameMembers(founder.members, members)) {
        this.#findings.add(
          { kind: "start-with-other-members", node: id, members, other: founder.id, expected: founder.members },
          [founder.line, "the first start"],
          [line, "the other start"],
        );
      }
    }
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
    const { after, line, message, outbox } = step;
    const life = this.#lives.get(after.id);
    if (life === undefined) return;
    life.hasRun = true;
    if (!life.isKnown) return;
    if (message.type === "ApplyConfChange") this.#takeChange(life, step);
    const [skipped] = life.pending;
    if (message.type === "Applied" && skipped !== undefined && skipped.index <= message.index) {
      life.isKnown = false;
      this.#findings.add(
        { kind: "change-skipped", node: after.id, applied: message.index, index: skipped.index },
        [skipped.line, "the outbox of this line applies the change"],
        [line, "the report"],
      );
    }
    if (message.type === "SnapshotAvailable") {
      const { configuration: members, index } = message;
      const expected = configurationAt(life, index);
      if (expected !== undefined && !hasSameMembers(expected.members, members)) {
        this.#findings.add(
          { kind: "snapshot-with-other-members", node: after.id, index, members, expected: expected.members },
          [expected.line, "the configuration"],
          [line, "the snapshot"],
        );
      }
    }
    for (const effect of outbox) {
      if (effect.type === "Apply") offer(life, effect.entries, line);
      if (effect.type !== "Persist" || O.isNone(effect.snapshot)) continue;
      const { configuration, index } = effect.snapshot.value;
      if (life.pending.length > 0) life.discardLine = line;
      life.history = [{ index, members: configuration, line }];
      life.pending = [];
      life.offered = index;
    }
  }

  finish(): readonly Finding[] {
    return this.#findings.all;
  }

  #takeChange(life: Life, { after, before, line }: HostStep): void {
    const { id } = after;
    const change = life.pending.shift();
    const from = before.configuration;
    const members = after.configuration;
    if (change === undefined) {
      life.isKnown = false;
      // As in etcd, a host may build its first configuration from changes.
      if (before.log.lastIndex === 0) return;
      const quotes = [[life.discardLine, "a snapshot replaces the log"], [line, "the change"]] as const;
      return this.#findings.add(
        { kind: "change-not-pending", node: id, followsSnapshot: life.discardLine > 0 },
        ...quotes,
      );
    }
    const { index } = change;
    life.history.push({ index, members, line });
    const first = entryOf(this.#changes, index, () => ({ id, before: from, after: { members, line } }));
    if (hasSameMembers(first.before, from) && hasSameMembers(first.after.members, members)) return;
    life.isKnown = false;
    const quotes = [[first.after.line, `node ${first.id} applies the change`], [
      line,
      `node ${id} applies it`,
    ]] as const;
    const facts = { node: id, index, other: first.id };
    this.#findings.add(
      hasSameMembers(first.before, from)
        ? { kind: "change-has-other-result", ...facts, members, expected: first.after.members }
        : { kind: "change-has-other-base", ...facts, members: from, expected: first.before, isRestart: life.isRestart },
      ...quotes,
    );
  }
}

function offer(life: Life, entries: readonly Entry[], line: number): void {
  for (const entry of entries) if (isConfChange(entry)) life.pending.push({ index: entry.index, line });
  life.offered = entries.at(-1)?.index ?? life.offered;
}

/** Undefined if the log does not show it. */
function configurationAt({ history, isKnown, offered, pending }: Life, index: number): Sighting | undefined {
  if (!isKnown || index > offered || pending.some((change) => change.index <= index)) return undefined;
  return history.findLast((one) => one.index <= index);
}

export function hasSameMembers(a: ConfigurationIds, b: ConfigurationIds): boolean {
  return (["voters", "votersOutgoing", "learners", "learnersNext"] as const).every((role) =>
    a[role].length === b[role].length && a[role].every((id) => b[role].includes(id))
  );
}
