// The fence of a job: an integer that grows with every leader, so that an external resource can reject an outdated run.
// The Raft term alone would start again in a recreated cluster. So the fence counts from a base, which is the time N of
// the cluster's first job, in Unix milliseconds.
//
// The base is committed once. `runOnLeader` logs the command `fence base N`, and a store with a job logs N as the token
// of an empty commit by writer 0.
//
// The fence is 2N plus the term, or N plus the term in cluster version 4. After a restore or a recovery, the term is
// itself a date, and the fence is the term plus the greater of N and the term.
//
// From cluster version 11 on, the node has a fence of its own, and a job gets the higher one. The jobs of 0.17.0 take the
// node's fence for the term, so their clusters skip version 10, in which it is not.
import * as E from "fp-ts/lib/Either.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { type Clock, wait } from "../../base/clock/clock.ts";
import { datedFence } from "../../runtime/node/state/fences.ts";
import type { RaftNode } from "../../runtime/node/contract/raft_node.ts";
import type { Codec, StateMachine } from "../../machine/state_machine.ts";

/** Where a cluster keeps the base of its fences. */
export interface FenceBase {
  /** The base in Unix milliseconds, or 0 until one is committed. */
  get(): number;
  /** Makes one attempt to commit `base`. It has no effect if another base came first. */
  propose(base: number, signal: AbortSignal): Promise<unknown>;
}

const RETRY_DELAY_MS = 20;

/** The fence for `term`, in which `node` leads. The result is meaningless once `leading` has aborted. */
export async function fenceFor(
  term: number,
  base: FenceBase,
  node: Pick<RaftNode<never, unknown, never, unknown>, "now">,
  clock: Clock,
  leading: AbortSignal,
): Promise<number> {
  while (base.get() === 0 && !leading.aborted) {
    await base.propose(Math.max(1, Math.ceil(node.now())), leading);
    if (base.get() === 0) await wait(RETRY_DELAY_MS, clock, leading);
  }
  return datedFence(base.get(), term);
}

const FOREIGN_DATA = "runOnLeader found another application's data. Give it its own dataDir and ports.";

/** The longest encoding of a base has fewer bytes. */
const MAX_BASE_BYTES = 64;

/** Fails on anything else, because ignoring foreign data would destroy it at the next compaction. */
const BASE_CODEC: Codec<number> = {
  encode: (base) => new TextEncoder().encode(`fence base ${base}`),
  decode(bytes) {
    const match = bytes.length > MAX_BASE_BYTES ? null : /^fence base (\d+)$/.exec(new TextDecoder().decode(bytes));
    return match === null ? E.left(FOREIGN_DATA) : E.right(Number(match[1]));
  },
};

/** The state machine of `runOnLeader`: it keeps the first base that is proposed. Commands need cluster version 4. */
export class FenceMachine implements StateMachine<number, null, never, void> {
  readonly codec: StateMachine<number, null>["codec"] = {
    command: BASE_CODEC,
    reply: { encode: () => NO_BYTES, decode: () => E.right(null) },
  };
  base = 0;

  apply({ commands }: { readonly commands: readonly number[] }): readonly null[] {
    if (this.base === 0) this.base = commands[0] ?? 0;
    return commands.map(() => null);
  }

  query(): void {}

  async *snapshot(): AsyncIterable<Bytes> {
    if (this.base > 0) yield BASE_CODEC.encode(this.base);
  }

  async restore(chunks: AsyncIterable<Bytes>): Promise<void> {
    this.base = 0;
    for await (const chunk of chunks) {
      const base = chunk.length === 0 ? E.right(this.base) : BASE_CODEC.decode(chunk);
      if (E.isLeft(base)) throw new Error(base.left);
      this.base = base.right;
    }
  }
}

/** Whether a snapshot that begins with `opening` was written by a `FenceMachine`. */
export function isFenceSnapshot(opening: string): boolean {
  return /^(fence base |$)/.test(opening);
}
