// Keeps the nodes of `start` running. A node that exits is restarted after a delay, unless the cluster has never started.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { type Clock, wait } from "../../base/clock/clock.ts";
import type { ChildNode, NodeExit } from "./child_node.ts";

/** Dependencies of {@linkcode Supervisor}. */
export interface SupervisorParts {
  readonly clock: Pick<Clock, "after">;
  /** Prints a status line. */
  readonly print: (line: string) => void;
  readonly describe: (exit: NodeExit) => string;
}

/** The initial restart delay. It doubles each time the node exits before becoming ready. */
const INITIAL_RESTART_MS = 3_000;
const MAX_RESTART_MS = 60_000;

/** Ctrl-C can stop a node before this process sees the signal. Waiting this long avoids announcing a restart. */
const SIGNAL_GRACE_MS = 250;

/** Keeps child nodes running until `stop` is called. */
export class Supervisor {
  /** Resolves with none when all nodes are first ready, or with the status of a node that exits before then. */
  readonly started: Promise<Option<NodeExit>>;
  readonly #parts: SupervisorParts;
  readonly #nodes: ChildNode[];
  readonly #stopping = new AbortController();
  readonly #exits: Promise<Option<NodeExit>>[];

  /** Spawns one node per function in `starts`. */
  constructor(starts: readonly (() => ChildNode)[], parts: SupervisorParts) {
    this.#parts = parts;
    this.#nodes = starts.map((start) => start());
    const allReady = Promise.all(this.#nodes.map(({ ready }) => ready)).then(() => O.none);
    this.started = Promise.race([allReady, ...this.#nodes.map(({ ended }) => ended.then(O.some))]);
    this.#exits = starts.map((start, i) => this.#supervise(i, start));
  }

  /** The process id of each node's latest start. */
  get pids(): readonly number[] {
    return this.#nodes.map(({ pid }) => pid);
  }

  /** Signals the nodes that still run after `graceMs`, and returns the exit statuses of those that were running. */
  async stop(signal: Deno.Signal = "SIGTERM", graceMs = 0): Promise<readonly NodeExit[]> {
    this.#stopping.abort();
    const exits = Promise.all(this.#exits);
    if (graceMs > 0) {
      const timer = new AbortController();
      await Promise.race([exits, wait(graceMs, this.#parts.clock, timer.signal)]);
      timer.abort();
    }
    for (const node of this.#nodes) node.stop(signal);
    return (await exits).flatMap(O.match(() => [], (exit) => [exit]));
  }

  /** Restarts one node until shutdown. Resolves with its last exit status, or none if it was awaiting a restart. */
  async #supervise(i: number, start: () => ChildNode): Promise<Option<NodeExit>> {
    const { describe, print } = this.#parts;
    const first = await this.#nodes[i].ended;
    if (O.isSome(await this.started)) return O.some(first); // startup failed, so nothing is restarted
    let exit = first;
    let pauseMs = INITIAL_RESTART_MS;
    while (true) {
      await this.#wait(SIGNAL_GRACE_MS);
      if (this.#stopping.signal.aborted) return O.some(exit);
      print(`${describe(exit)}\nThe other nodes keep running. Restarting node ${exit.id} in ${pauseMs / 1_000} s.`);
      await this.#wait(pauseMs);
      if (this.#stopping.signal.aborted) return O.none;
      const node = start();
      this.#nodes[i] = node;
      pauseMs = Math.min(2 * pauseMs, MAX_RESTART_MS);
      void node.ready.then(() => {
        pauseMs = INITIAL_RESTART_MS;
        print(`Node ${exit.id} is running again, with pid ${node.pid}.`);
      });
      exit = await node.ended;
    }
  }

  #wait(ms: number): Promise<void> {
    return wait(ms, this.#parts.clock, this.#stopping.signal);
  }
}
