// What a Redis server has learned about the state machine behind it: whether its store keeps collections, and how many
// words the cluster allows in a request. Both are cached here, because every request needs them synchronously.
//
// Only a store that keeps collections (lists, hashes, sets and so on) can execute `Run` commands.
import * as E from "fp-ts/lib/Either.js";
import type { Clock } from "../../base/clock/clock.ts";
import type { ErrorReply } from "../engine/reply.ts";
import { requestMemoryOf, WORD_BYTES } from "../machine/cluster_limits.ts";
import { shareBudget } from "../share_budget.ts";
import { errorOf, type NodeAccess } from "./node_access.ts";

/** How often a server that receives writes refreshes the cluster's limits. */
const LIMITS_REFRESH_MS = 1_000;

export class MachineInfo {
  readonly #access: NodeAccess;
  readonly #time: Pick<Clock, "now">;
  /** This node's memory budget in bytes, or `Infinity`. */
  readonly #memoryBytes: number;
  /** Changes once, when `probeStore` gets an answer. */
  #collections: "unknown" | "kept" | "unsupported" = "unknown";
  #maxWords: number;
  #limitsRefreshedAt = -Infinity;

  constructor(access: NodeAccess, time: Pick<Clock, "now">, memoryBytes: number) {
    this.#access = access;
    this.#time = time;
    this.#memoryBytes = memoryBytes;
    // This node's own budget stands in for the cluster's limits until the first refresh.
    this.#maxWords = memoryBytes === Infinity ? Infinity : Math.floor(requestMemoryOf(memoryBytes) / WORD_BYTES);
  }

  /** Whether the store is known to keep collections. False until `probeStore` has succeeded. */
  get keepsCollections(): boolean {
    return this.#collections === "kept";
  }

  /** Whether the store is known not to keep collections. False until `probeStore` has succeeded. */
  get lacksCollections(): boolean {
    return this.#collections === "unsupported";
  }

  /** The most words that a request may have. Every replica has to decode them, so the smallest budget decides. */
  get maxWords(): number {
    return this.#maxWords;
  }

  /** Asks the store whether it keeps collections, unless that is known. Returns an error if the node cannot answer. */
  async probeStore(): Promise<ErrorReply | undefined> {
    if (this.#collections !== "unknown") return undefined;
    const answer = await this.#access.node.read({ type: "Read", cf: "default", calls: [] }, { consistency: "stale" });
    if (E.isLeft(answer)) return errorOf(answer.left, this.#access, "read");
    if (this.#collections !== "unknown") return undefined; // a concurrent probe has finished first

    if (answer.right.type === "Replies" && answer.right.keepsCollections) {
      // The cluster's limits must be in the log before this server proposes its first `Run` command.
      await this.#refreshLimits({ mustBeStored: true });
      this.#collections = "kept";
    } else {
      this.#collections = "unsupported";
    }
    return undefined;
  }

  /** Replicates this node's memory budget if the stored one is outdated, and reads the cluster's limits again. */
  refreshLimits(): Promise<void> {
    return this.#refreshLimits({ mustBeStored: this.keepsCollections });
  }

  /** Starts `refreshLimits` in the background if the last refresh is too old. After a failure, the next one retries. */
  refreshLimitsIfDue(): void {
    if (Math.abs(this.#time.now() - this.#limitsRefreshedAt) > LIMITS_REFRESH_MS) this.refreshLimits().catch(() => {});
  }

  /** With `mustBeStored`, limits are written to the log even if no member has a budget. */
  async #refreshLimits({ mustBeStored }: { readonly mustBeStored: boolean }): Promise<void> {
    this.#limitsRefreshedAt = this.#time.now();
    const limits = await shareBudget(this.#access.node, this.#memoryBytes, mustBeStored);
    if (limits !== undefined) this.#maxWords = limits.isStrict ? Math.floor(limits.memoryBytes / WORD_BYTES) : Infinity;
  }
}
