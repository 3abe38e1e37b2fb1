// Decides which guarantees apply to a fleet, by the limits in docs/reference/forming.md. It knows only what a platform
// knows: what was done to each process, and which have passed `/ready`. It sees no node, so neither the voters that a
// cluster chose nor the outcome of a fault can excuse a run.
import type { Clock } from "../../../../effects/base/clock/clock.ts";

/** The age at which a process is established. The manual's figures are repeated here, so that they bind the product. */
export const ESTABLISHED_MS = 30_000;

/** How long an ephemeral minority must have been dead before others may close beside it. */
export const DEAD_MS = 10_000;

/** How long a process may need to notice that another has died. */
const NOTICE_MS = 2_000;

export interface Declaration {
  readonly expect: number;
  readonly isEphemeral: boolean;
  /** Whether its release has a defect that keeps it from passing `/ready`. */
  readonly isNeverReady?: boolean;
}

interface Entry extends Declaration {
  readonly addedAt: number;
  /** A process is faulty from the start of a fault until it is ready again. A lost one never returns. */
  health: "unready" | "ready" | "faulty" | "lost";
  isClosing: boolean;
  establishedAt: number;
  /** When it was killed, or `Infinity` while it runs. */
  diedAt: number;
  /** Whether `expect` established processes have stayed since it was added, and it has had faults only while young. */
  isOnTrial: boolean;
  /** Whether it had been dead for long enough when another process closed, and no fault has followed. */
  isKnownDead: boolean;
}

export class FaultLedger<Process> {
  /** When the latest fault began, except for those of processes on trial. */
  disturbedAt = -Infinity;
  readonly #clock: Pick<Clock, "now">;
  readonly #entries = new Map<Process, Entry>();
  #isBeyondLimit = false;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  // ---- Rules ----

  /** Whether the cluster must serve now: the ready processes that stay outnumber those with a fault. */
  get mustServe(): boolean {
    return this.#staying().length > this.#failed().length;
  }

  /** Whether the state may be gone for good: after some loss, the ready processes did not outnumber the lost ones. */
  get isBeyondLimit(): boolean {
    return this.#isBeyondLimit;
  }

  /** Whether the loss of any one process would now be within the limit. */
  get toleratesLoss(): boolean {
    return this.#staying().length - 1 > this.#all().filter(hasFailed).length + 1;
  }

  /** Whether nothing that a new process does while it is young may cost the state or the job. */
  get isEstablished(): boolean {
    const established = this.#staying().filter(({ establishedAt }) => establishedAt <= this.#clock.now());
    return this.#all().every(({ expect }) => expect >= 3 && established.length >= expect);
  }

  /** The lost processes that the platform has yet to replace. */
  get unreplaced(): readonly Process[] {
    return [...this.#entries].filter(([, { health }]) => health === "lost").map(([process]) => process);
  }

  isReady(process: Process): boolean {
    const entry = this.#entries.get(process);
    return entry !== undefined && isStaying(entry);
  }

  hasFailed(process: Process): boolean {
    const entry = this.#entries.get(process);
    return entry !== undefined && hasFailed(entry);
  }

  // ---- Events ----

  added(process: Process, { expect, isEphemeral, isNeverReady }: Declaration, isFounder = false): void {
    const entry: Entry = {
      expect,
      isEphemeral,
      isNeverReady,
      addedAt: this.#clock.now(),
      health: "unready",
      isClosing: false,
      establishedAt: isFounder ? 0 : Infinity,
      diedAt: Infinity,
      isOnTrial: false,
      isKnownDead: false,
    };
    this.#entries.set(process, entry);
    entry.isOnTrial = this.isEstablished;
  }

  /** A ready process promises that it is safe to stop another, so it has replaced one that was lost before. */
  ready(process: Process): void {
    this.#update(process, (entry) => {
      const noticedBy = Math.max(entry.addedAt, this.#clock.now() - NOTICE_MS);
      const isNew = entry.health === "unready";
      entry.health = "ready";
      if (isNew) this.#replaceLost(noticedBy, 1);
      entry.establishedAt = Math.min(entry.establishedAt, this.#clock.now() + ESTABLISHED_MS);
    });
  }

  /** The fleet has recovered, as it must after faults within the limit. */
  settled(): void {
    this.#isBeyondLimit = false;
    this.#replaceLost(Infinity, 0);
  }

  struck(process: Process, fault: "link" | "crash" | "loss"): void {
    const now = this.#clock.now();
    this.#update(process, (entry) => {
      if (entry.diedAt === Infinity) {
        entry.isOnTrial &&= entry.isNeverReady === true || now < entry.addedAt + ESTABLISHED_MS;
        for (const other of this.#all()) other.isKnownDead = false;
      }
      if (!entry.isOnTrial) this.disturbedAt = now;
      if (fault !== "link") entry.diedAt = Math.min(entry.diedAt, now);
      entry.health = fault === "loss" ? "lost" : "faulty";
      entry.establishedAt = Infinity;
    });
    const lost = this.#failed().filter(({ health }) => health === "lost");
    this.#isBeyondLimit ||= fault === "loss" && lost.length >= this.#staying().length;
  }

  restarted(process: Process): void {
    this.#update(process, (entry) => {
      entry.diedAt = Infinity;
      entry.isKnownDead = false;
    });
  }

  closing(process: Process): void {
    const { mustServe } = this;
    for (const other of this.#all()) {
      other.isKnownDead ||= mustServe && other.isEphemeral && this.#clock.now() >= other.diedAt + DEAD_MS;
    }
    this.#update(process, (entry) => entry.isClosing = true);
    // A permanent member keeps its vote while it is down.
    if (this.#entries.get(process)?.isEphemeral === false) this.struck(process, "crash");
  }

  /** The process has ended, and still has its volume. */
  closed(process: Process): void {
    this.#update(process, (entry) => {
      entry.isClosing = false;
      entry.establishedAt = Infinity;
      if (entry.health === "ready") entry.health = "unready";
    });
    // Dead voters that would have blocked the process have gone with it.
    for (const [other, { health, isKnownDead }] of this.#entries) {
      const isBlocking = this.#all().filter(hasFailed).length >= this.#staying().length;
      if (health === "lost" && isKnownDead && isBlocking) this.#entries.delete(other);
    }
  }

  /** The volume of a stopped process is gone. That is a loss, unless the process was entitled to leave. */
  discarded(process: Process): void {
    if (this.hasFailed(process)) this.struck(process, "loss");
    else this.#entries.delete(process);
  }

  #update(process: Process, change: (entry: Entry) => void): void {
    const changed = this.#entries.get(process);
    if (changed === undefined || changed.health === "lost") return;
    change(changed);
    if (!this.isEstablished) this.#all().forEach((entry) => entry.isOnTrial = false);
    if (this.mustServe || this.#failed().length === 0) return;
    // Leaving takes a quorum.
    for (const entry of this.#all()) if (entry.isClosing && !hasFailed(entry)) entry.health = "faulty";
  }

  /** Each new process makes up for one loss. A fleet that has the size that its processes declare lacks none at all. */
  #replaceLost(diedBy: number, newCount: number): void {
    const isFull = this.#all().every(({ expect, health }) => health === "lost" || this.#staying().length >= expect);
    const lost = [...this.#entries].filter(([, one]) =>
      one.health === "lost" && one.isEphemeral && one.diedAt <= diedBy
    );
    for (const [process] of isFull ? lost : lost.slice(0, newCount)) this.#entries.delete(process);
  }

  #all(): readonly Entry[] {
    return [...this.#entries.values()];
  }

  #staying(): readonly Entry[] {
    return this.#all().filter(isStaying);
  }

  /** The failures that count against the quorum. The two guarantees of ephemeral members cover the others. */
  #failed(): readonly Entry[] {
    const failed = this.#all().filter(hasFailed);
    return failed.every(({ isOnTrial }) => isOnTrial) ? [] : failed.filter(({ isKnownDead }) => !isKnownDead);
  }
}

function isStaying({ health, isClosing }: Entry): boolean {
  return health === "ready" && !isClosing;
}

function hasFailed({ health }: Entry): boolean {
  return health === "faulty" || health === "lost";
}
