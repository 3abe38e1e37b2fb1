// Faults in which a disk or state machine hangs, is slow or is corrupt while the rest of its process keeps running.
import type { Clock } from "../../../base/clock/clock.ts";

/** Blocks or delays the completion of one component's operations. */
export class Hang {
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
