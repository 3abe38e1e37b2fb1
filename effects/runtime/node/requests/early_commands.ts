// Holds commands back until the node knows how to encode them.
//
// A new node does not know its cluster's version. A member of 0.15.0 would stop at a command with a `Map`, whereas a newer
// cluster must keep that `Map`. Plain JSON is the same in both, so it waits here only to stay behind an earlier command.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { adapterHooksOf } from "../../../machine/adapter_hooks.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { copyData } from "../../../machine/values/copy.ts";
import type { ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { Requests } from "./requests.ts";
import type { WriteQueue } from "./write_queue.ts";

interface EarlyParts<Command, Reply> extends NodeContext {
  readonly machine: Pick<StateMachine<Command, Reply>, "codec">;
  readonly cluster: Pick<ClusterGuard, "mayPropose">;
  readonly queue: Pick<WriteQueue<Command, Reply>, "addCommand">;
  readonly requests: Requests;
}

interface EarlyCommand<Command, Reply> {
  readonly command: Command;
  readonly options: RequestOptions;
  readonly deadline: number;
  readonly resolve: (result: Either<ProposeError, Reply> | Promise<Either<ProposeError, Reply>>) => void;
}

export class EarlyCommands<Command, Reply> {
  readonly #parts: EarlyParts<Command, Reply>;
  #held: EarlyCommand<Command, Reply>[] = [];

  constructor(parts: EarlyParts<Command, Reply>) {
    this.#parts = parts;
    parts.signal.addEventListener("abort", () => this.review(), { once: true });
  }

  /** Queues a command, now or once the version is known. */
  propose(command: Command, options: RequestOptions): Promise<Either<ProposeError, Reply>> {
    const { clock, queue, requests, settings: { maxWaiting } } = this.#parts;
    if (!this.#mustWait(command)) return queue.addCommand(command, options, requests.reply);
    if (this.#held.length >= maxWaiting) {
      return Promise.resolve(
        E.left(requests.rejected("Overloaded", `The pending writes are at maxWaiting (${maxWaiting}).`)),
      );
    }
    const deadline = deadlineOf(clock, options, requests.timeoutMs);
    return new Promise((resolve) => this.#held.push({ command: copyData(command), options, deadline, resolve }));
  }

  /** Call at each tick, and when the cluster's version may have changed. */
  review(): void {
    if (this.#held.length === 0) return;
    const { clock, cluster, queue, requests, signal } = this.#parts;
    for (const held of this.#held.splice(0)) {
      const { command, deadline, options, resolve } = held;
      const timeoutMs = deadline - clock.now();
      if (signal.aborted || options.signal?.aborted) resolve(E.left(requests.rejected("Aborted")));
      else if (timeoutMs <= 0) resolve(E.left(requests.rejected("NoLeader")));
      else if (cluster.mayPropose) resolve(queue.addCommand(command, { ...options, timeoutMs }, requests.reply));
      else this.#held.push(held);
    }
  }

  #mustWait(command: Command): boolean {
    const { cluster, machine, signal } = this.#parts;
    if (this.#held.length > 0) return true;
    return !cluster.mayPropose && !signal.aborted && (adapterHooksOf(machine)?.dependsOnFormat(command) ?? false);
  }
}
