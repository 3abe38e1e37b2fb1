// Remembers the runs of the job that ended with their process, and decides whether the job itself is the likely cause.
//
// A dead process reports nothing, so there are two witnesses: its successor, and the process itself after a restart.
// Members pass on what they know, because a witness may be the next to die. A term has one leader, so it identifies a
// lost run. Nothing is written unless a process has died.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { instantOf } from "../../../base/clock/clock.ts";
import { type LostRunsReport, MIN_REPEATS, RECENT_MS, recoveryMsAfter, RETENTION_MS } from "../contract/job_status.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import { TIE_BREAKER_APP_VERSION } from "../state/cluster_versions.ts";
import type { NodeContext } from "../state/engine.ts";

export interface LostRunsParts extends NodeContext {
  readonly cluster: Pick<PeerAdmission, "local" | "versionsOf">;
  readonly probes: Pick<PeerProbes, "aheadOf" | "peers" | "reportOf">;
}

interface LostRun {
  readonly term: number;
  readonly node: NodeId;
  /** The monotonic time at which a witness first noticed the loss. */
  readonly at: number;
}

/** Bounds the size of a report. */
const MAX_RUNS = 32;

/** A deploy and its rollback. Any higher number would further delay the alarm for a job that ends each process in turn. */
const MAX_ROLLING_RESTARTS = 2;

export class LostRuns {
  readonly #parts: LostRunsParts;
  /** Ordered by term. */
  #runs: readonly LostRun[] = [];
  /** Runs of earlier terms raise no alarm, because the job has recovered since, or a process without a run has ended. */
  #sinceTerm = 0;
  /** The stored term at the start, and whether the previous process died as its leader. */
  readonly #start: { readonly term: number; readonly diedAsLeader: boolean };
  #members: readonly NodeId[] = [];
  /** The latest term with a known leader, and when this node learned of it. */
  #led = { term: 0, at: 0 };

  constructor(parts: LostRunsParts) {
    this.#parts = parts;
    const { crashes, starts } = parts.cluster.local.metadata;
    const { id, log, term, vote } = parts.engine.node;
    // A candidate that lost a split vote leaves the same traces. `#refute` corrects that if it meets the winner.
    const hasLed = O.toNullable(vote) === id && log.last.term === term;
    this.#start = { term, diedAsLeader: hasLed && crashes.includes(starts) };
  }

  /** Recalls the runs of this directory's earlier processes. Call once, if this process has a job. */
  recall(): void {
    const { clock, cluster: { local }, identity: { id: node } } = this.#parts;
    const { date, now } = instantOf(clock);
    const { runs = [], sinceTerm = 0 } = local.metadata.lostRuns ?? {};
    const { diedAsLeader, term } = this.#start;
    for (const run of runs) this.#add({ term: run.term, node, at: now - Math.max(0, date - run.date) });
    if (diedAsLeader) this.#add({ term, node, at: now });
    this.#sinceTerm = Math.max(this.#sinceTerm, sinceTerm, diedAsLeader ? 0 : term);
    this.#store();
  }

  tick(now: number): void {
    const { engine: { node } } = this.#parts;
    if (O.isSome(node.lead) && node.term !== this.#led.term) {
      if (node.role === "leader") this.#witness(now);
      this.#led = { term: node.term, at: now };
    }
    this.#adoptReports();

    const before = this.#members;
    const members = node.configuration.members;
    this.#members = members;
    if (this.#runs.length === 0) return;

    this.#refute(now);
    // A member without a lost run has left, so a deploy is replacing processes, and explains the earlier deaths.
    const isReplacing = before.some((id) => !members.includes(id) && !this.#runs.some((run) => run.node === id));
    if (node.role === "leader" && (isReplacing || this.#hasRecovered(now))) this.#sinceTerm = node.term;
    this.#store();
  }

  report(now: number): LostRunsReport | undefined {
    if (this.#runs.length === 0 && this.#sinceTerm === 0) return undefined;
    // Rounding down keeps a run from aging faster as it passes between members.
    const runs = this.#runs.map(({ at, node, term }) => ({ term, node, ageMs: Math.floor(now - at) }));
    return { runs, sinceTerm: this.#sinceTerm };
  }

  get last(): LostRun | undefined {
    return this.#runs.at(-1);
  }

  recent(now: number): readonly LostRun[] {
    return this.#runs.filter(({ at }) => now - at <= RECENT_MS);
  }

  /**
   * Whether restarts by kill fail to explain the deaths. A rolling restart can hit every server while it leads, but it
   * returns to a server only after all the others. Every restart hits a sole server.
   */
  isRepeating(now: number): boolean {
    const nodes = this.recent(now).filter(({ term }) => term >= this.#sinceTerm).map(({ node }) => node);
    if (nodes.length < MIN_REPEATS) return false;
    const { cluster, engine: { node: { configuration: { voters } } } } = this.#parts;
    const servers = voters.filter((id) => cluster.versionsOf(id)?.appVersion !== TIE_BREAKER_APP_VERSION).length;
    if (servers === 1) return false;
    const isOutOfTurn = nodes.some((node, i) => nodes.slice(i + 1, i + servers).includes(node));
    return isOutOfTurn || nodes.length > MAX_ROLLING_RESTARTS * servers;
  }

  #hasRecovered(now: number): boolean {
    if (!this.isRepeating(now)) return false;
    const [previous, last] = this.#runs.slice(-2);
    return now - this.#led.at >= recoveryMsAfter(last.at - previous.at);
  }

  /** Records the predecessor's run as lost, unless leadership was moved on purpose or the predecessor still answers. */
  #witness(now: number): void {
    const { engine: { node }, journal, probes } = this.#parts;
    const election = journal.observations().findLast((observation) => observation.type === "Elected");
    if (election?.term !== node.term || election.before === null) return;
    if (election.handedOver || election.moveReason !== undefined) return;
    if (probes.reportOf(election.before)?.job === undefined) return;
    this.#add({ term: this.#led.term, node: election.before, at: now - Math.max(0, journal.now - election.from) });
  }

  #adoptReports(): void {
    const { identity, probes } = this.#parts;
    for (const [id, { reportedAt }] of probes.peers) {
      const lost = probes.reportOf(id)?.job?.lost;
      if (lost === undefined) continue;
      this.#sinceTerm = Math.max(this.#sinceTerm, lost.sinceTerm);
      for (const { ageMs, node, term } of lost.runs.slice(-MAX_RUNS)) {
        // A process knows best whether it has died, but a peer may know better when.
        if (node === identity.id && !this.#runs.some((run) => run.term === term)) continue;
        this.#add({ term, node, at: reportedAt - ageMs });
      }
    }
  }

  /** Drops expired runs, and those that their own node denies: it was only cut off, and counts the abort itself. */
  #refute(now: number): void {
    const { engine: { node: { lead, term: current } }, probes } = this.#parts;
    const wasFollower = ({ node, term }: LostRun): boolean => term === current && O.isSome(lead) && lead.value !== node;
    if (this.#runs.some(wasFollower)) this.#sinceTerm = Math.max(this.#sinceTerm, current);
    this.#runs = this.#runs.filter((lost) => {
      const { at, node, term } = lost;
      if (now - at > RETENTION_MS || wasFollower(lost)) return false;
      const report = probes.reportOf(node);
      const hasAnswered = report !== undefined && (probes.peers.get(node)?.reportedAt ?? -Infinity) >= at;
      return !hasAnswered || report.job?.lost?.runs.some((run) => run.term === term);
    });
  }

  #add(run: LostRun): void {
    if (this.#runs.some(({ at, term }) => term === run.term && at <= run.at)) return;
    const others = this.#runs.filter(({ term }) => term !== run.term);
    this.#runs = [...others, run].sort((a, b) => a.term - b.term).slice(-MAX_RUNS);
  }

  /** A sole process, or one whose peers die before they have asked it, has only its disk to remember for it. */
  #store(): void {
    const { clock, cluster: { local }, identity } = this.#parts;
    const own = this.#runs.filter(({ node }) => node === identity.id);
    const { runs: stored = [], sinceTerm } = local.metadata.lostRuns ?? {};
    if (own.at(-1)?.term === stored.at(-1)?.term && (own.length === 0 || sinceTerm === this.#sinceTerm)) return;
    const { date, now } = instantOf(clock);
    const runs = own.map(({ at, term }) => ({ term, date: Math.round(date - (now - at)) }));
    local.save({ ...local.metadata, lostRuns: { runs, sinceTerm: this.#sinceTerm } });
  }
}
