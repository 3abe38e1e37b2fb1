// The shell of `core/runaways/`: tells the applier what to do with a command in which some member is stuck, and keeps this
// node's declaration to its peers current. docs/maintainers/runaways.md has the terms.
import { sameIds } from "../../../../core/configuration.ts";
import type { Confirmer } from "../../../../core/confirm/confirmer.ts";
import {
  declarationOf,
  doubtfulIndexes,
  type Knowledge,
  peersWith,
  type Verdict,
  verdictOn,
} from "../../../../core/runaways/verdict.ts";
import { nodeList } from "../../../machine/marks/describe_refusal.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import { supports } from "../state/cluster_versions.ts";
import type { NodeContext } from "../state/engine.ts";
import type { AnyApplier, RunawayVerdicts } from "./apply.ts";

interface RunawaysParts extends NodeContext {
  readonly applier: Pick<AnyApplier, "corruption" | "flush" | "index" | "isRestoring">;
  readonly cluster: PeerAdmission;
  readonly confirmer: () => Confirmer;
  /** The command in which this node's earlier processes were stuck, or 0. */
  readonly stuckAt: number;
}

/** After this many election timeouts, every running peer has connected, and has said whether it has finished a command. */
const ANSWER_TIMEOUTS = 2;

const RUNBOOK = "See docs/guides/troubleshooting.md#a-command-never-ends";

export class Runaways implements RunawayVerdicts {
  readonly #parts: RunawaysParts;
  /** The command that the applier has reached last among those that need a verdict. */
  #reached = { index: 0, at: 0, logged: "" };
  /** The command whose abandonment is not durable yet, or 0. */
  #storing = 0;

  constructor(parts: RunawaysParts) {
    this.#parts = parts;
    this.#declare();
  }

  nextAfter(index: number): number {
    const { cluster, stuckAt } = this.#parts;
    if (stuckAt <= index && this.#stored.length === 0 && cluster.peerRunaways.size === 0) return Infinity;
    return Math.min(...doubtfulIndexes(this.#knowledge).filter((doubtful) => doubtful > index));
  }

  verdictAt(index: number): Verdict {
    const { clock, engine: { node: { configuration } }, settings, stuckAt, system } = this.#parts;
    if (settings.skipEntries?.includes(index)) return "Run";
    if (this.#storing === index) return "Wait";
    if (this.#reached.index !== index) this.#reached = { index, at: clock.now(), logged: "" };
    if (!supports(system.cluster.version, "confirmedResults")) {
      if (stuckAt === index) this.#log("error", describeBeforeUpgrade(index));
      return "Run";
    }
    const knowledge = this.#knowledge;
    const hasWaited = clock.now() - this.#reached.at >= ANSWER_TIMEOUTS * settings.electionMs;
    const { voters, votersOutgoing: outgoing } = configuration;
    const verdict = verdictOn(knowledge, index, { hasWaited, outgoing, voters });
    if (verdict === "Abandon" && !this.#stored.includes(index)) {
      this.#abandon(index);
      return "Wait";
    }
    if (verdict === "Wait" && hasWaited) this.#log("error", describeWait(index));
    if (verdict === "Run" && stuckAt === index) this.#log("warn", describeRetry(knowledge, index));
    return verdict;
  }

  tick(): void {
    const { applier, cluster: { local } } = this.#parts;
    // While a snapshot is being loaded, the record and the applied index may belong to different states.
    if (applier.isRestoring || applier.corruption !== null) return;
    const abandoned = this.#abandoned;
    if (!sameIds(abandoned, this.#stored)) local.save({ ...local.metadata, abandoned });
    this.#declare();
    if (this.#reached.index > applier.index) applier.flush();
  }

  /** The node votes for the failure only once a replay would repeat it. */
  #abandon(index: number): void {
    const { applier, cluster: { local } } = this.#parts;
    this.#storing = index;
    this.#log("error", `The command at entry ${index} has hung or crashed, so it fails with TIMED_OUT. ${RUNBOOK}`);
    local.save({ ...local.metadata, abandoned: [...this.#stored, index] }, () => {
      this.#storing = 0;
      applier.flush();
    });
  }

  #declare(): void {
    const { cluster } = this.#parts;
    const declaration = declarationOf(this.#knowledge);
    cluster.declareRunaways(Object.values(declaration).some(({ length }) => length > 0) ? declaration : undefined);
  }

  #log(level: "error" | "warn", message: string): void {
    if (message !== this.#reached.logged) this.#parts.logger.log(level, message);
    this.#reached.logged = message;
  }

  get #stored(): readonly number[] {
    return this.#parts.cluster.local.metadata.abandoned ?? [];
  }

  /** The record decides for the applied entries, because a repair may have replaced this node's own results. */
  get #abandoned(): readonly number[] {
    const { applier, system: { runaways } } = this.#parts;
    const ahead = this.#stored.filter((index) => index > applier.index && !runaways.has(index));
    return [...runaways.indexes, ...ahead];
  }

  get #knowledge(): Knowledge {
    const { applier, cluster, confirmer, engine: { node }, stuckAt } = this.#parts;
    const { confirmed, vote } = confirmer();
    return {
      id: node.id,
      stuckAt,
      abandoned: this.#abandoned,
      voted: Math.max(vote.index, applier.index),
      confirmed,
      compacted: node.log.snapshot.index,
      peers: cluster.peerRunaways,
    };
  }
}

function describeWait(index: number): string {
  return `The command at entry ${index} has hung or crashed this node, which applies nothing until a peer has finished it, ` +
    `or a majority is stuck in it too. Restart the nodes that hang, and start those that are down. ${RUNBOOK}`;
}

function describeRetry(knowledge: Knowledge, index: number): string {
  const finishers = peersWith(knowledge, "finished", index);
  const who = finishers.length === 0 ? "this node" : nodeList(finishers);
  return `The command at entry ${index} has hung or crashed this node. It runs again, because it has finished on ${who} ` +
    `before. ${RUNBOOK}`;
}

function describeBeforeUpgrade(index: number): string {
  return `The command at entry ${index} has hung or crashed this node. It runs again, because the cluster's upgrade from ` +
    `0.17.0 was not complete there. If it stops every node, start all of them with \`skipEntries: [${index}]\`.`;
}
