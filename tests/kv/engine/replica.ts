// One state machine, driven directly with Redis requests.
import type { Call } from "../../../effects/kv/engine/call.ts";
import { forProtocol, type RespReply } from "../../../effects/kv/engine/reply.ts";
import { asLatin1, fromLatin1 } from "../../../effects/kv/engine/words.ts";
import type { KvCommand, KvReply } from "../../../effects/kv/machine/command.ts";
import { kvStateMachine } from "../../../effects/kv/machine/kv_state_machine.ts";
import { memoryStore } from "../../../effects/kv/store/memory_store.ts";
import type { KvStore } from "../../../effects/kv/store/store.ts";

export type Words = readonly (string | number)[];

export class Replica {
  machine: ReturnType<typeof kvStateMachine>;
  time = 1_000_000;
  #stampedAt = 0;
  #index = 0;

  constructor(readonly store: KvStore = memoryStore()) {
    this.machine = kvStateMachine(store);
  }

  /** Drops everything that the state machine keeps in memory. */
  restart(): void {
    this.machine = kvStateMachine(this.store);
  }

  async apply(...commands: readonly KvCommand[]): Promise<readonly KvReply[]> {
    const stamped = this.#stampedAt !== (this.#stampedAt = this.time);
    return await this.machine.apply({ commands, index: ++this.#index, time: this.time, stamped, records: () => [] });
  }

  async call(...calls: readonly Call[]): Promise<readonly RespReply[]> {
    const [reply] = await this.apply({ type: "Run", cf: "default", calls });
    if (reply.type !== "Ran") throw new Error(`unexpected reply ${reply.type}`);
    return reply.replies;
  }

  async ask(...words: Words): Promise<unknown> {
    return plain((await this.call(callOf(words)))[0]);
  }

  /** The stored bytes. */
  async dump(): Promise<string> {
    let text = "";
    for await (const chunk of this.machine.snapshot()) text += asLatin1(chunk);
    return text;
  }
}

/** Several requests form a transaction. */
export function callOf(...requests: readonly Words[]): Call {
  return { requests: requests.map((words) => words.map((word) => fromLatin1(`${word}`))), multi: requests.length > 1 };
}

/** A reply as strings, numbers, arrays and null. */
export function plain(general: RespReply): unknown {
  const reply = forProtocol(general, 2);
  if ("items" in reply) return reply.items.map(plain);
  return "bytes" in reply
    ? asLatin1(reply.bytes)
    : "text" in reply
    ? reply.text
    : "value" in reply
    ? reply.value
    : null;
}
