// Builds a leader's next batch from its own proposals and those that its followers have forwarded, and appends it. `writes.ts`
// describes the whole path of a write.
import * as E from "fp-ts/lib/Either.js";
import type { Proposal } from "../../../../core/entry.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { DiskWatch } from "../replica/disk_space.ts";
import type { AppendResult, NodeContext } from "../state/engine.ts";
import type { ManagedMachine } from "../../../machine/managed.ts";
import type { Batch } from "./forwarded_proposals.ts";
import { switchesIn } from "../state/switch_entries.ts";
import type { Stamping } from "./stamping.ts";
import type { PendingProposal } from "./write_queue.ts";
import type { CommandCoding } from "../replica/command_coding.ts";

export interface LeaderBatchesParts<Command> extends NodeContext {
  readonly releases: { holdsCommands(): boolean } | undefined;
  readonly coding: CommandCoding<Command>;
  readonly cluster: PeerAdmission;
  readonly disk: Pick<DiskWatch, "directory" | "isDispensable" | "logFits" | "peerHasRoom" | "rationLog">;
  readonly stamping: Stamping;
}

/** What happens to the leader's own proposals. */
interface OwnOutcomes<Reply> {
  /** The reducer has appended or rejected the batch. */
  settle(batch: Batch<Reply>, result: AppendResult): void;
  /** The batch must wait until the log has room. */
  awaitSpace(batch: Batch<Reply>): void;
}

/** One node's share of a leader's batch. */
interface Submission {
  readonly entries: readonly Proposal[];
  readonly term: number;
  readonly report: (result: AppendResult) => void;
}

function entriesOf(submissions: readonly Submission[]): readonly Proposal[] {
  return submissions.length === 1 ? submissions[0].entries : submissions.flatMap(({ entries }) => entries);
}

/**
 * Separates the batches that have accumulated while some waited for disk space. Each stays whole, because a burst that
 * was appended in part would leave no room for the next delete.
 */
function originalBatches<Reply>(proposals: Batch<Reply>): readonly Batch<Reply>[] {
  const batches: PendingProposal<Reply>[][] = [];
  for (const pending of proposals) {
    const last = batches.at(-1);
    if (last !== undefined && last[0].lacksSpaceSince === pending.lacksSpaceSince) last.push(pending);
    else batches.push([pending]);
  }
  return batches;
}

export class LeaderBatches<Command, Reply> {
  readonly #parts: LeaderBatchesParts<Command>;
  readonly #own: OwnOutcomes<Reply>;
  readonly #managed: ManagedMachine | null;
  /** Followers' batches that wait to join the next one. */
  readonly #received: Submission[] = [];
  #isClosed = false;

  constructor(parts: LeaderBatchesParts<Command>, own: OwnOutcomes<Reply>) {
    this.#parts = parts;
    this.#own = own;
    this.#managed = parts.abilities.machine.managed;
  }

  get hasReceived(): boolean {
    return this.#received.length > 0;
  }

  /** Adds entries that a follower forwarded in `term` to this leader's next batch. */
  receive(forwarded: readonly Proposal[], term: number): Promise<AppendResult> {
    if (!this.mayAppendCommands()) return Promise.resolve(E.left("NoLeader"));
    if (this.#isClosed) return Promise.resolve(E.left("SteppedDown"));
    // The sender has its own directory, so it can take over. Its clients only have to wait.
    if (this.#parts.disk.directory.refusesWrites()) return Promise.resolve(E.left("TransferInProgress"));
    this.#parts.engine.wake();
    return new Promise((report) => this.#received.push({ entries: forwarded, term, report }));
  }

  close(): void {
    this.#isClosed = true;
    for (const { report } of this.#received.splice(0)) report(E.left("SteppedDown"));
  }

  /** A new leader appends commands only once it knows the time and has raised the cluster version. */
  mayAppendCommands(): boolean {
    return this.#parts.stamping.knowsTime && this.#parts.cluster.mayPropose;
  }

  /**
   * Whether a leader must hold commands back, because it cannot tell which version would apply them. Even a machine without
   * versions may have inherited a switch from the previous leader.
   */
  awaitsSwitch(): boolean {
    const { engine: { node }, releases } = this.#parts;
    if (this.#managed === null || node.role !== "leader") return false;
    if (releases?.holdsCommands()) return true;
    const { pendingConfIndex } = node.own;
    return pendingConfIndex > node.applied && switchesIn(node.log, node.applied + 1, pendingConfIndex).length > 0;
  }

  /** Appends the received batches together with `own`. A node that no longer leads rejects them. */
  appendWith(own: Batch<Reply>, currentTerm: number): void {
    const submissions = this.#received.splice(0);
    // A delayed batch must not be appended after writes that its client has since sent to another leader.
    for (const { report, term } of submissions) if (term !== currentTerm) report(E.left("SteppedDown"));
    const current = submissions.filter(({ term }) => term === currentTerm).map((one) => this.#readable(one));
    if (current.length === 0 && own.length === 0) return;
    const { disk } = this.#parts;
    const all = own.length === 0 ? current : [...current, this.#submissionOf(own)];
    const entries = entriesOf(all);
    if (disk.directory.refusesBatch(entries)) {
      for (const { report } of current) report(E.left("TransferInProgress"));
      if (own.length > 0) this.#own.settle(own, E.left("DirectoryDeleted"));
    } else if (disk.logFits(entries)) {
      this.#append(all);
    } else if (disk.isDispensable) {
      // A leader that others can replace is about to transfer leadership, so its clients only have to wait.
      for (const { report } of all) report(E.left("TransferInProgress"));
    } else {
      this.#appendWhatFits(current, own);
    }
  }

  /**
   * Divides a batch that is too large for the log. Only this node's own proposals wait here. A follower has one batch
   * in flight, so a batch that waited would hold up later writes that fit.
   */
  #appendWhatFits(received: readonly Submission[], own: Batch<Reply>): void {
    const { disk } = this.#parts;
    const batches = originalBatches(own);
    const submissions = [...received, ...batches.map((batch) => this.#submissionOf(batch))];
    const outcomes = disk.rationLog(submissions.map(({ entries }) => entries));
    const ownOutcomes = outcomes.slice(received.length);
    this.#own.awaitSpace(batches.filter((_, i) => ownOutcomes[i] === "wait").flat());
    for (const [i, { report }] of submissions.entries()) {
      const isRejected = outcomes[i] === "reject" || (outcomes[i] === "wait" && i < received.length);
      if (isRejected) report(E.left("DiskFull"));
    }
    const fitting = submissions.filter((_, i) => outcomes[i] === "append");
    if (fitting.length > 0) this.#append(fitting);
  }

  #append(submissions: readonly Submission[]): void {
    const { engine, stamping } = this.#parts;
    engine.append(stamping.stamp(entriesOf(submissions)), (result) => {
      if (E.isLeft(result)) stamping.rejected();
      let offset = 0;
      for (const { entries, report } of submissions) {
        report(E.isLeft(result) ? result : E.right({ index: result.right.index + offset, term: result.right.term }));
        offset += entries.length;
      }
    });
  }

  #submissionOf(batch: Batch<Reply>): Submission {
    return {
      entries: batch.map(({ proposal }) => proposal),
      term: this.#parts.engine.node.term,
      report: (result) => this.#own.settle(batch, result),
    };
  }

  /** Replaces each forwarded command that the version in force cannot decode, because it would stop every node. */
  #readable({ entries, ...rest }: Submission): Submission {
    return { entries: entries.map(this.#parts.coding.emptyIfUndecodable), ...rest };
  }
}
