/** The state machine used by the runtime's tests. */
import * as t from "io-ts";
import { jsonCodec } from "../../../effects/machine/json_codec.ts";
import type { StateMachine } from "../../../effects/machine/state_machine.ts";

/** A counter that remembers what was added to it, in order. */
export class Counter implements StateMachine<number, number, null, number> {
  value = 0;
  added: number[] = [];
  readonly codec = { command: jsonCodec(t.number), reply: jsonCodec(t.number) };

  apply({ commands }: { readonly commands: readonly number[] }): readonly number[] | Promise<readonly number[]> {
    return commands.map((by) => {
      this.added.push(by);
      return this.value += by;
    });
  }

  query(): number {
    return this.value;
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const copy = JSON.stringify(this.added);
    yield new TextEncoder().encode(copy);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = "";
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
    this.added = JSON.parse(text);
    this.value = this.added.reduce((sum, by) => sum + by, 0);
  }
}

/** A counter that falls back to 0 a short time after its last command. */
export class ExpiringCounter extends Counter {
  static readonly TTL_MS = 30;
  #until: number | null = null;

  override apply(
    batch: { readonly commands: readonly number[]; readonly time?: number },
  ): ReturnType<Counter["apply"]> {
    const { commands, time = 0 } = batch;
    if (this.#until !== null && this.#until <= time) [this.value, this.#until] = [0, null];
    if (commands.length > 0) this.#until = time + ExpiringCounter.TTL_MS;
    return super.apply(batch);
  }

  due(): number | null {
    return this.#until;
  }
}
