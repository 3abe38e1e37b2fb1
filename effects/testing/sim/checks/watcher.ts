// A client that follows the log with `watch` and resumes on other nodes. It checks that every command is delivered in
// order, unless a `Missed` event reports a gap.
import type { WatchEvent } from "../../../runtime/node/contract/raft_node.ts";
import type { SimWorld } from "../workload.ts";
import { eventually } from "./eventually.ts";
import type { Sequence } from "./sequence.ts";
import { untagCommand } from "./tagged_command.ts";

/** The longest time spent watching one node during the fault phase, in election timeouts. */
const MAX_STAY_TIMEOUTS = 20;

export class Watcher<C, R, Q, A> {
  readonly #world: SimWorld<C, R, Q, A>;
  readonly #sequence: Sequence<C>;
  /** The log index of the last event. */
  #index = 0;
  /** The number of commands delivered or covered by a gap. */
  #count = 0;
  /** The node that is being watched. */
  #node = 0;

  constructor(world: SimWorld<C, R, Q, A>, sequence: Sequence<C>) {
    this.#world = world;
    this.#sequence = sequence;
  }

  /** Watches one random node after another for the rest of the run. */
  async run(): Promise<void> {
    const world = this.#world;
    const { clock, plan } = world;
    const random = world.chance("watcher");
    while (!world.failed) {
      await world.sleep(plan.heartbeatMs);
      const hosts = world.hosts.filter(({ frozen, raft }) => raft !== null && !frozen);
      const node = hosts[Math.floor(random.next() * hosts.length)]?.raft ?? null;
      if (node === null) continue;
      const leave = new AbortController();
      // After healing the watcher stays, because moving would hide a watch that has gone silent.
      clock.after(random.next() * MAX_STAY_TIMEOUTS * plan.electionMs, () => {
        if (clock.now() < plan.ms) leave.abort();
      });
      this.#node = node.id;
      for await (const event of node.watch({ after: this.#index, snapshot: false, signal: leave.signal })) {
        this.#check(event);
      }
    }
  }

  /** Call after the last write. */
  async checkLiveness(): Promise<void> {
    const { commands } = this.#sequence;
    if (await eventually(this.#world, () => this.#count === commands.length)) return;
    this.#fail(`is silent after ${this.#count} of ${commands.length} commands`);
  }

  #check(event: WatchEvent<C, R>): void {
    if (event.index <= this.#index) this.#fail(`delivers ${event.type} at index ${event.index} after ${this.#index}`);
    this.#index = event.index;
    if (event.type === "Missed") this.#count = this.#sequence.countAt(event.index);
    if (event.type !== "Applied") return;
    const expected = this.#sequence.commands.at(this.#count++);
    const { operation } = untagCommand(event.command);
    if (operation === expected?.operation && event.time === expected.time) return;
    this.#fail(
      `delivers operation ${operation} at time ${event.time}, expected ${expected?.operation} at ${expected?.time}`,
    );
  }

  #fail(what: string): void {
    this.#world.fail("Complete Watches", `a watch on node ${this.#node} ${what}`);
  }
}
