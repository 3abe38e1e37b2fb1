// Holds back a command that only the machine's newest version knows, while a switch is due or this node has yet to apply one.
// Later commands wait too, so that they stay behind it.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { ManagedMachine } from "../../../machine/managed.ts";
import type { ProposeError, RequestOptions } from "../contract/raft_node.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { Reads } from "./reads.ts";
import type { Requests } from "./requests.ts";
import type { WriteQueue } from "./write_queue.ts";

interface EarlyParts<Command, Reply> extends NodeContext {
  readonly managed: ManagedMachine | null;
  readonly queue: Pick<WriteQueue<Command, Reply>, "addCommand">;
  readonly reads: () => Pick<Reads, "ready">;
  readonly releases: { readonly isSwitchDue: boolean } | undefined;
  readonly requests: Requests;
}

interface EarlyCommand<Command, Reply> {
  readonly command: Command;
  readonly options: RequestOptions;
  readonly deadline: number;
  /** Whether the node has applied what was committed when the command arrived. */
  isCurrent: boolean;
  readonly resolve: (result: Either<ProposeError, Reply> | Promise<Either<ProposeError, Reply>>) => void;
}

export class EarlyCommands<Command, Reply> {
  readonly #parts: EarlyParts<Command, Reply>;
  #held: EarlyCommand<Command, Reply>[] = [];

  constructor(parts: EarlyParts<Command, Reply>) {
    this.#parts = parts;
    parts.signal.addEventListener("abort", () => this.review(), { once: true });
  }

  /** Queues a command, now or after the switch. */
  propose(command: Command, options: RequestOptions): Promise<Either<ProposeError, Reply>> {
    const { clock, managed, queue, requests, settings: { maxWaiting } } = this.#parts;
    if (!this.#mustWait(command)) return queue.addCommand(command, options, requests.reply);
    if (this.#held.length >= maxWaiting) {
      return Promise.resolve(
        E.left(requests.rejected("Overloaded", `The pending writes are at maxWaiting (${maxWaiting}).`)),
      );
    }
    const deadline = deadlineOf(clock, options, requests.timeoutMs);
    return new Promise((resolve) => {
      const held = { command: managed?.copy(command) ?? command, options, deadline, isCurrent: false, resolve };
      this.#held.push(held);
      if (this.#isTooNew(command)) void this.#catchUp(held);
    });
  }

  /** Call at each tick, and when the version of the machine may have changed. */
  review(): void {
    if (this.#held.length === 0) return;
    const { clock, queue, releases, requests, signal } = this.#parts;
    for (const held of this.#held.splice(0)) {
      const { command, deadline, isCurrent, options, resolve } = held;
      const timeoutMs = deadline - clock.now();
      // The queue rejects a command that is still too new.
      const submit = (): void => resolve(queue.addCommand(command, { ...options, timeoutMs }, requests.reply));
      if (signal.aborted || options.signal?.aborted) resolve(E.left(requests.rejected("Aborted")));
      else if (timeoutMs <= 0 && isCurrent && this.#isTooNew(command)) submit();
      else if (timeoutMs <= 0) resolve(E.left(requests.rejected("NoLeader")));
      else if (this.#held.length > 0) this.#held.push(held);
      else if (this.#isTooNew(command) && (!isCurrent || releases?.isSwitchDue)) this.#held.push(held);
      else submit();
    }
  }

  async #catchUp(held: EarlyCommand<Command, Reply>): Promise<void> {
    const { clock, reads } = this.#parts;
    held.isCurrent = E.isRight(await reads().ready({ timeoutMs: held.deadline - clock.now() }));
    this.review();
  }

  #mustWait(command: Command): boolean {
    return this.#held.length > 0 || (!this.#parts.signal.aborted && this.#isTooNew(command));
  }

  #isTooNew(command: Command): boolean {
    return this.#parts.managed?.versions?.isTooNew(command) ?? false;
  }
}
