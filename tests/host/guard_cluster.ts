// A cluster of hosts whose nodes may run different releases, and may be stopped by the guard.
import * as E from "fp-ts/lib/Either.js";
import type { HostMachine } from "../../effects/host/mod.ts";
import { HostCluster, type TextOptions } from "./host_cluster.ts";

export type Release = HostMachine<string, string, number>;

/** Appends each command and `suffix` to a text. */
export function appending(suffix: () => string): Release {
  return { initial: "", apply: (text, command) => [text + command + suffix(), text.length] };
}

export const OLD: Release = appending(() => ".");
export const CHANGED: Release = appending(() => "!");

/** The same machine with a `stateCodec` that writes `prefix` first, and reads any prefix of one character. */
export function encoded(release: Release, prefix = "1", decoded = (text: string) => text): Release {
  const encode = (text: string): Uint8Array => new TextEncoder().encode(prefix + text);
  const decode = (data: Uint8Array) => E.right(decoded(new TextDecoder().decode(data).slice(1)));
  return { ...release, stateCodec: { encode, decode } };
}

export class GuardCluster extends HostCluster {
  readonly warnings: string[] = [];
  /** The last error that has stopped each node, or has refused its start. */
  readonly stops: Map<number, string> = new Map();
  readonly #releases: Map<number, TextOptions>;

  constructor(voters: readonly number[] = [1, 2, 3], options: TextOptions = {}, seed = 1) {
    const releases = new Map<number, TextOptions>();
    super(voters, (id) => ({ onWarning: (text) => this.warnings.push(text), ...options, ...releases.get(id) }), seed);
    this.#releases = releases;
    this.onStopped = (id, error) => void this.stops.set(id, error.message);
  }

  async begin(machine: Release | ((id: number) => Release) = OLD): Promise<this> {
    for (const id of this.voters) await this.deploy(id, typeof machine === "function" ? machine(id) : machine);
    await this.clock.runUntil(() => this.leader() !== undefined, 10_000);
    return this;
  }

  async stop(id: number): Promise<void> {
    await this.until(this.running.get(id)?.close() ?? Promise.resolve());
    this.running.delete(id);
  }

  /** Restarts a node, and returns whether it has started. */
  async deploy(id: number, machine: Release, options: TextOptions = {}): Promise<boolean> {
    await this.stop(id);
    this.#releases.set(id, { machine, ...options });
    this.stops.delete(id);
    return await this.start(id).then(() => true, (error) => (this.stops.set(id, error.message), false));
  }

  /** Returns whether a leader has acknowledged the command. */
  async write(command = "a"): Promise<boolean> {
    await this.clock.runUntil(() => this.leader() !== undefined, 10_000);
    const leader = this.leader();
    return leader !== undefined && E.isRight(await this.until(leader.propose(command)));
  }

  get states(): readonly string[] {
    return [...this.running].sort(([a], [b]) => a - b).map(([, { state }]) => state);
  }
}
