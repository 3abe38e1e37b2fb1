// Faults in which a disk or state machine hangs, is slow or is corrupt while the rest of its process keeps running.
import type { Bytes } from "../../../../core/entry.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import { type Codec, StateCorruption, type StateMachine } from "../../../machine/state_machine.ts";
import { overriding } from "../overriding.ts";

/** Blocks or delays the completion of one component's operations. */
class Hang {
  #blocked: (() => void)[] | null = null;
  #slowness: { readonly ms: number; readonly clock: Clock } | null = null;

  get active(): boolean {
    return this.#blocked !== null;
  }

  /** Whether an operation is waiting for the hang to end. */
  get isBlocking(): boolean {
    return this.#blocked !== null && this.#blocked.length > 0;
  }

  begin(): void {
    this.#blocked ??= [];
  }

  /** Like `begin`, but each operation is blocked for only `ms`. */
  slow(ms: number, clock: Clock): void {
    this.begin();
    this.#slowness = { ms, clock };
  }

  end(): void {
    const blocked = this.#blocked ?? [];
    this.#blocked = null;
    this.#slowness = null;
    for (const complete of blocked) complete();
  }

  /** Calls `complete` now, when the hang ends, or when `count` slow operations have passed. */
  pass(complete: () => void, count = 1): void {
    const blocked = this.#blocked;
    if (blocked === null) return complete();
    blocked.push(complete);
    this.#slowness?.clock.after(count * this.#slowness.ms, () => {
      if (blocked !== this.#blocked) return; // the hang has ended meanwhile, which completed the operation
      blocked.splice(blocked.indexOf(complete), 1);
      complete();
    });
  }
}

/** The active faults of one host's components. */
export class ComponentFaults {
  readonly hungDisks: Hang = new Hang();
  readonly hungMachines: Hang = new Hang();
  /** Making and loading a snapshot. */
  readonly making: Hang = new Hang();
  readonly loading: Hang = new Hang();
  /** The number of bytes to add to a command that is encoded now. */
  paddingBytes = 0;
  /** Corrupt state is `latent` until an `apply` has reported it. */
  corruption: "none" | "latent" | "reported" = "none";
  /** Labels the divergence that the state has, or has inherited through a snapshot. */
  divergence: number | null = null;
  /** The only divergence that currently changes digests. Nothing else changes, so clients see correct results. */
  activeDivergence: number | null = null;
  /** Whether the state has ever diverged, which justifies outvoting it. */
  hasDiverged = false;

  diverge(label: number | null): void {
    this.divergence = label;
    this.hasDiverged ||= label !== null;
  }

  endHangs(): void {
    for (const hang of [this.hungDisks, this.hungMachines, this.making, this.loading]) hang.end();
  }
}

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
  { fail, isPadded, resumed }: MachineHost,
): StateMachine<C, R, Q, A> {
  const hang = faults.hungMachines;
  const waitFor = (component: Hang, count?: number): Promise<void> =>
    new Promise<void>((resolve) => component.pass(resolve, count)).then(resumed);
  const overrides: Pick<StateMachine<C, R, Q, A>, "codec" | "apply" | "query" | "snapshot" | "restore" | "digest"> = {
    codec: isPadded
      ? { command: paddingCodec(machine.codec.command, faults), reply: machine.codec.reply }
      : machine.codec,
    apply(batch) {
      if (faults.corruption !== "none") {
        faults.corruption = "reported";
        throw new StateCorruption("A simulated checksum error.");
      }
      const replies = machine.apply(batch);
      if (!hang.active) return replies;
      return Promise.all([replies, waitFor(hang, batch.commands.length)]).then(([applied]) => applied);
    },
    query(query, at) {
      if (hang.isBlocking) fail("Queries do not overlap apply", "runs both at once");
      if (faults.corruption === "reported") {
        fail("Corrupt state is repaired", "queries state that it knows to be corrupt");
      }
      return machine.query(query, at);
    },
    snapshot() {
      const chunks = faults.divergence === null ? machine.snapshot() : withLabel(machine.snapshot(), faults.divergence);
      return faults.making.active ? endingAfter(chunks, () => waitFor(faults.making)) : chunks;
    },
    async restore(chunks, at) {
      if (at.isRepair && faults.corruption === "none" && !faults.hasDiverged) {
        fail("A correct replica is never overwritten", `replaces its state with a snapshot at index ${at.index}`);
      }
      const found: { label: number | null } = { label: null };
      await machine.restore(withoutLabel(chunks, found), at);
      if (faults.loading.active) await waitFor(faults.loading);
      faults.corruption = "none";
      faults.diverge(found.label);
    },
    digest: machine.digest && (() => {
      const hasDiverged = faults.divergence !== null && faults.divergence === faults.activeDivergence;
      const digest = machine.digest?.() ?? "";
      return hasDiverged ? Promise.resolve(digest).then((digest) => `${digest} diverged`) : digest;
    }),
  };
  return overriding(machine, overrides);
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
