// Faults in which a disk or state machine hangs or is corrupt while the rest of its process keeps running.
import type { Bytes } from "../../../../core/entry.ts";
import { StateCorruption, type StateMachine } from "../../../runtime/node/state_machine.ts";

/** Blocks the completion of one component's operations. */
class Hang {
  #blocked: (() => void)[] | null = null;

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

  end(): void {
    const blocked = this.#blocked ?? [];
    this.#blocked = null;
    for (const complete of blocked) complete();
  }

  /** Calls `complete` now, or when the hang ends. */
  pass(complete: () => void): void {
    if (this.#blocked === null) complete();
    else this.#blocked.push(complete);
  }
}

/** The active faults of one host's components. */
export class ComponentFaults {
  readonly hungDisks: Hang = new Hang();
  readonly hungMachines: Hang = new Hang();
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
    this.hungDisks.end();
    this.hungMachines.end();
  }
}

interface MachineHost {
  readonly fail: (check: string, what: string) => void;
  /** Resolves when the process next gets to run. */
  readonly resumed: () => Promise<void>;
}

/** Injects `faults` into `machine`, and checks that the node does not query it while it is hung or known to be corrupt. */
export function faultyMachine<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  faults: ComponentFaults,
  { fail, resumed }: MachineHost,
): StateMachine<C, R, Q, A> {
  const hang = faults.hungMachines;
  const overrides: Pick<StateMachine<C, R, Q, A>, "apply" | "query" | "snapshot" | "restore" | "digest"> = {
    apply(batch) {
      if (faults.corruption !== "none") {
        faults.corruption = "reported";
        throw new StateCorruption("A simulated checksum error.");
      }
      const replies = machine.apply(batch);
      if (!hang.active) return replies;
      const ended = new Promise<void>((resolve) => hang.pass(resolve)).then(resumed);
      return Promise.all([replies, ended]).then(([applied]) => applied);
    },
    query(query, at) {
      if (hang.isBlocking) fail("Queries do not overlap apply", "runs both at once");
      if (faults.corruption === "reported") {
        fail("Corrupt state is repaired", "queries state that it knows to be corrupt");
      }
      return machine.query(query, at);
    },
    snapshot: () => faults.divergence === null ? machine.snapshot() : withLabel(machine.snapshot(), faults.divergence),
    async restore(chunks, at) {
      if (at.isRepair && faults.corruption === "none" && !faults.hasDiverged) {
        fail("A correct replica is never overwritten", `replaces its state with a snapshot at index ${at.index}`);
      }
      const found: { label: number | null } = { label: null };
      await machine.restore(withoutLabel(chunks, found), at);
      faults.corruption = "none";
      faults.diverge(found.label);
    },
    digest: machine.digest && (() => {
      const hasDiverged = faults.divergence !== null && faults.divergence === faults.activeDivergence;
      const digest = machine.digest?.() ?? "";
      return hasDiverged ? Promise.resolve(digest).then((digest) => `${digest} diverged`) : digest;
    }),
  };
  // A proxy also forwards optional hooks and the members of class instances. Its target is a copy, in case `machine` is frozen.
  return new Proxy({ ...machine }, {
    get(_, name) {
      if (Object.hasOwn(overrides, name)) return Reflect.get(overrides, name);
      const member: unknown = Reflect.get(machine, name);
      return typeof member === "function" ? member.bind(machine) : member;
    },
  });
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
