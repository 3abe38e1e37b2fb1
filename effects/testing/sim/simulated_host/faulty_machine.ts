// Wraps an application's state machine so that it suffers its host's faults (`component_faults.ts`). A divergence is simulated
// without changing any state: it is a label that changes the digest, and that travels along in snapshots.
import type { Bytes } from "../../../../core/entry.ts";
import { type Codec, StateCorruption, type StateMachine } from "../../../machine/state_machine.ts";
import { overriding } from "../overriding.ts";
import type { ComponentFaults, Hang } from "./component_faults.ts";

interface MachineHost {
  /** Whether commands carry padding, which makes any application's commands large. */
  readonly isPadded: boolean;
  readonly fail: (check: string, what: string) => void;
  /** Resolves when the process next gets to run. */
  readonly resumed: () => Promise<void>;
}

/** Injects `faults` into `machine`, and checks that the node does not query it while it is hung or known to be corrupt. */
export function faultyMachine<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  faults: ComponentFaults,
  host: MachineHost,
): StateMachine<C, R, Q, A> {
  const { codec } = machine;
  const faulty = new FaultyMachine(machine, faults, host);
  const overrides: Pick<StateMachine<C, R, Q, A>, "codec" | "apply" | "query" | "snapshot" | "restore" | "digest"> = {
    codec: host.isPadded ? { command: paddingCodec(codec.command, faults), reply: codec.reply } : codec,
    apply: (batch) => faulty.apply(batch),
    query: (query, at) => faulty.query(query, at),
    snapshot: () => faulty.snapshot(),
    restore: (chunks, at) => faulty.restore(chunks, at),
    digest: machine.digest && (() => faulty.digest()),
  };
  return overriding(machine, overrides);
}

type Args<C, R, Q, A, Method extends "apply" | "query" | "restore"> = Parameters<StateMachine<C, R, Q, A>[Method]>;

class FaultyMachine<C, R, Q, A> {
  readonly #machine: StateMachine<C, R, Q, A>;
  readonly #faults: ComponentFaults;
  readonly #host: MachineHost;

  constructor(machine: StateMachine<C, R, Q, A>, faults: ComponentFaults, host: MachineHost) {
    this.#machine = machine;
    this.#faults = faults;
    this.#host = host;
  }

  apply(batch: Args<C, R, Q, A, "apply">[0]): ReturnType<StateMachine<C, R, Q, A>["apply"]> {
    const faults = this.#faults;
    if (faults.corruption !== "none") {
      faults.corruption = "reported";
      throw new StateCorruption("A simulated checksum error.");
    }
    const replies = this.#machine.apply(batch);
    if (!faults.hungMachines.active) return replies;
    return Promise.all([replies, this.#waitFor(faults.hungMachines, batch.commands.length)]).then(([applied]) =>
      applied
    );
  }

  query(...args: Args<C, R, Q, A, "query">): ReturnType<StateMachine<C, R, Q, A>["query"]> {
    const { corruption, hungMachines } = this.#faults;
    if (hungMachines.isBlocking) this.#host.fail("Queries do not overlap apply", "runs both at once");
    if (corruption === "reported") {
      this.#host.fail("Corrupt state is repaired", "queries state that it knows to be corrupt");
    }
    return this.#machine.query(...args);
  }

  snapshot(): AsyncIterable<Bytes> {
    const { divergence, making } = this.#faults;
    const chunks = divergence === null ? this.#machine.snapshot() : withLabel(this.#machine.snapshot(), divergence);
    return making.active ? endingAfter(chunks, () => this.#waitFor(making)) : chunks;
  }

  async restore(...[chunks, at]: Args<C, R, Q, A, "restore">): Promise<void> {
    const faults = this.#faults;
    const isCorrect = faults.corruption === "none" && !faults.hasDiverged;
    if (at.isRepair && isCorrect) {
      this.#host.fail(
        "A correct replica is never overwritten",
        `replaces its state with a snapshot at index ${at.index}`,
      );
    }
    const found: { label: number | null } = { label: null };
    await this.#machine.restore(withoutLabel(chunks, found), at);
    if (faults.loading.active) await this.#waitFor(faults.loading);
    faults.corruption = "none";
    faults.diverge(found.label);
  }

  digest(): string | Promise<string> {
    const { activeDivergence, divergence } = this.#faults;
    const hasDiverged = divergence !== null && divergence === activeDivergence;
    const digest = this.#machine.digest?.() ?? "";
    return hasDiverged ? Promise.resolve(digest).then((digest) => `${digest} diverged`) : digest;
  }

  #waitFor(component: Hang, count?: number): Promise<void> {
    return new Promise<void>((resolve) => component.pass(resolve, count)).then(this.#host.resumed);
  }
}

/** Puts `paddingBytes` zeros and a 1 in front of each command. */
function paddingCodec<C>(codec: Codec<C>, faults: ComponentFaults): Codec<C> {
  return {
    encode(command) {
      const bytes = codec.encode(command);
      const padded = new Uint8Array(faults.paddingBytes + 1 + bytes.length);
      padded[faults.paddingBytes] = 1;
      padded.set(bytes, faults.paddingBytes + 1);
      return padded;
    },
    decode: (bytes) => codec.decode(bytes.subarray(bytes.indexOf(1) + 1)),
    readsWhatItWrites: codec.readsWhatItWrites,
  };
}

async function* endingAfter(chunks: AsyncIterable<Bytes>, delay: () => Promise<void>): AsyncGenerator<Bytes, void> {
  yield* chunks;
  await delay();
}

/** Starts the last chunk of a diverged snapshot. */
const LABEL_PREFIX = "simulated divergence ";

async function* withLabel(chunks: AsyncIterable<Bytes>, label: number): AsyncGenerator<Bytes, void> {
  yield* chunks;
  yield new TextEncoder().encode(LABEL_PREFIX + label);
}

/** Removes the label from a snapshot, and stores it in `found`. */
async function* withoutLabel(
  chunks: AsyncIterable<Bytes>,
  found: { label: number | null },
): AsyncGenerator<Bytes, void> {
  for await (const chunk of chunks) {
    const text = chunk.length < 2 * LABEL_PREFIX.length ? new TextDecoder().decode(chunk) : "";
    if (text.startsWith(LABEL_PREFIX)) found.label = Number(text.slice(LABEL_PREFIX.length));
    else yield chunk;
  }
}
