/**
 * Checks that all nodes and their snapshots have the same final state, by comparing their query results and their
 * replies to further commands.
 *
 * @module
 */
import type { StateMachine } from "../../../runtime/node/state_machine.ts";
import type { SimWorld } from "../workload.ts";
import { applySingle } from "./reference_machine.ts";
import type { ReportViolation } from "./guarantees.ts";
import type { Replicas } from "./replicas.ts";
import { deepEqual, show } from "./values.ts";
import { equalBytes } from "../../../runtime/bytes.ts";

/** The number of random commands and queries used to compare two states. */
const PROBE_COUNT = 5;

/** Compares each replica with the reference machine, which has applied all commands. Mutates the reference machine. */
export async function checkFinalStates<C, R, Q, A>(
  world: SimWorld<C, R, Q, A>,
  replicas: Replicas<C, R, Q, A>,
  reference: StateMachine<C, R, Q, A>,
  report: ReportViolation,
): Promise<void> {
  const { app, clock } = world;
  const random = world.chance("probes");
  const { commands, passed } = replicas.sequence;
  const count = commands.length;
  const time = Math.max(commands.at(-1)?.time ?? 0, passed.at(-1)?.time ?? 0);
  const copies: NamedMachine<C, R, Q, A>[] = [];
  for (const { id, raft, gone } of world.hosts) {
    const watched = replicas.newest(id);
    if (raft === null || gone || watched === undefined) continue;
    if (watched.done !== count) {
      report("Lasting Writes", `node ${id} has applied ${watched.done} of ${count} commands at the end of the run`);
      return;
    }
    const restored = app.machine({ clock, random: world.chance(`the snapshot of node ${id}`) });
    await restored.restore(watched.machine.snapshot(), { index: Math.max(count, watched.index), records: [] });
    copies.push({ name: `node ${id}`, machine: watched.machine }, {
      name: `a snapshot of node ${id}`,
      machine: restored,
    });
  }
  for (let probe = 0; probe < PROBE_COUNT; probe++) await compareAnswers(app.query?.bind(app), reference, copies);
  const restored = copies.filter((_, i) => i % 2 === 1); // the live state machines must not be mutated
  for (let probe = 1; probe <= PROBE_COUNT; probe++) {
    await compareReplies(app.command(random), 2 * count + probe);
    await compareAnswers(app.query?.bind(app), reference, restored);
  }

  async function compareAnswers(
    ask: ((from: typeof random) => Q) | undefined,
    machine: typeof reference,
    others: readonly NamedMachine<C, R, Q, A>[],
  ): Promise<void> {
    if (ask === undefined) return;
    const query = ask(random);
    const answer = await machine.query(query, { time });
    for (const other of others) {
      const theirs = await other.machine.query(query, { time });
      if (deepEqual(answer, theirs)) continue;
      report(
        "Equal Replicas",
        `at the end of the run, ${other.name} answers ${show(theirs)} to ${show(query)}, expected ${show(answer)}`,
      );
    }
  }

  async function compareReplies(command: C, index: number): Promise<void> {
    const reply = await applySingle(reference, command, { index, time });
    for (const { name, machine } of restored) {
      const theirs = await applySingle(machine, command, { index, time });
      if (equalBytes(reply, theirs)) continue;
      const sentence = `at the end of the run, ${name} replies ${show(theirs)} to ${show(command)}, expected ${
        show(reply)
      }`;
      report("Equal Replicas", sentence);
    }
  }
}

interface NamedMachine<C, R, Q, A> {
  readonly name: string;
  readonly machine: StateMachine<C, R, Q, A>;
}
