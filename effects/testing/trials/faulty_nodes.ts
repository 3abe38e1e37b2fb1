/**
 * Adapts a `Cluster` to the interface that the nemesis uses.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Random } from "../../runtime/random/random.ts";
import { randomStream } from "./random_stream.ts";
import type { Cluster } from "./cluster.ts";
import { emptyFaultCounts, type FaultName } from "./faults.ts";
import type { Links } from "./links.ts";
import type { FaultyCluster, FaultyHost } from "./nemesis.ts";
import { wait } from "../../runtime/clock/wait.ts";

/** Assumes that all nodes are running initially. */
export class FaultyNodes implements FaultyCluster {
  readonly hosts: readonly FaultyNode[];
  readonly links: Links;
  /** The number of injected faults of each kind. */
  readonly counts: Record<FaultName, number> = emptyFaultCounts();
  readonly #cluster: Cluster;
  readonly #seed: number;
  readonly #signal: AbortSignal;
  readonly #failures = new Set<string>();

  /** Aborting `signal` cuts all waits short, which ends the active faults. */
  constructor(cluster: Cluster, { seed, signal }: { readonly seed: number; readonly signal: AbortSignal }) {
    this.#cluster = cluster;
    this.#seed = seed;
    this.#signal = signal;
    this.links = cluster.links;
    this.hosts = cluster.ids.map((id) => new FaultyNode(id, cluster, (failure) => this.#failures.add(failure)));
  }

  get up(): readonly FaultyNode[] {
    return this.hosts.filter(({ up }) => up);
  }

  get leader(): Promise<FaultyNode | null> {
    return this.#cluster.leader({ timeoutMs: 0 }).then((leader) =>
      this.hosts.find(({ id }) => O.isSome(leader) && id === leader.value) ?? null
    );
  }

  /** One message for each node that exited unexpectedly or failed to restart. */
  get failures(): readonly string[] {
    return [...this.#failures, ...this.#cluster.unexpectedExits()];
  }

  chance(name: string): Random {
    return randomStream(this.#seed, name);
  }

  sleep(ms: number): Promise<void> {
    return wait(ms, this.#cluster.clock, this.#signal);
  }

  fault(name: FaultName): void {
    this.counts[name]++;
  }

  tell(): void {}

  /** Heals all links and resumes or restarts all nodes. */
  async heal(): Promise<void> {
    this.links.heal();
    for (const host of this.hosts) host.thaw();
    await Promise.all(this.hosts.map((host) => host.start()));
  }
}

class FaultyNode implements FaultyHost {
  incarnation = 1;
  up = true;
  frozen = false;
  readonly gone = false;
  readonly #cluster: Cluster;
  readonly #fail: (failure: string) => void;
  #killed: Promise<void> = Promise.resolve();

  constructor(readonly id: NodeId, cluster: Cluster, fail: (failure: string) => void) {
    this.#cluster = cluster;
    this.#fail = fail;
  }

  get startable(): boolean {
    return !this.up;
  }

  async start(): Promise<void> {
    this.up = true;
    const incarnation = ++this.incarnation;
    await this.#killed;
    if (!this.up) return;
    this.#cluster.unexpectedExits().forEach(this.#fail); // a restart would hide an unexpected exit
    const started = await this.#cluster.start(this.id);
    if (E.isRight(started) || !this.up || this.incarnation !== incarnation) return; // it may have been killed meanwhile
    this.#fail(`Node ${this.id} did not start again: ${started.left}`);
  }

  crash(): void {
    this.up = false;
    this.frozen = false;
    this.#killed = this.#cluster.kill(this.id);
  }

  crashSoon(): Promise<void> {
    this.crash();
    return this.#killed;
  }

  freeze(): void {
    this.frozen = true;
    this.#cluster.pause(this.id);
  }

  thaw(): void {
    this.frozen = false;
    this.#cluster.resume(this.id);
  }
}
