// Checks that all nodes and their snapshots have the same final state. A state is opaque, so this compares the results
// of random queries, and the replies to further random commands.
import * as E from "fp-ts/lib/Either.js";
import { equalReplies } from "../../../machine/marks/comparable_reply.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import type { SimWorld } from "../workload.ts";
import type { ReportViolation } from "./guarantees.ts";
import { decodeWith } from "../../../runtime/client/client_codec.ts";
import { applySingle } from "./reference_machine.ts";
import type { Replicas } from "./replicas.ts";
import { deepEqual, show } from "./values.ts";
import type { App } from "../app.ts";
import type { Random } from "../../../base/random/random.ts";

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
  let lastIndex = count;
  const allMachines: NamedMachine<C, R, Q, A>[] = [];
  const snapshots: NamedMachine<C, R, Q, A>[] = [];
  for (const { id, raft, gone } of world.hosts) {
    const replica = replicas.newest(id);
    if (raft === null || gone || replica === undefined) continue;
    if (replica.done !== count) {
      report("Lasting Writes", `node ${id} has applied ${replica.done} of ${count} commands at the end of the run`);
      return;
    }
    lastIndex = Math.max(lastIndex, replica.index);
    const restored = app.machine({ clock, random: world.chance(`the snapshot of node ${id}`) });
    await restored.restore(replica.machine.snapshot(), { index: Math.max(count, replica.index), records: [] });
    const snapshot = { name: `a snapshot of node ${id}`, machine: restored };
    allMachines.push({ name: `node ${id}`, machine: replica.machine }, snapshot);
    snapshots.push(snapshot);
  }

  const comparison = { app, random, reference, time, report };
  for (let probe = 1; probe <= PROBE_COUNT; probe++) await compareAnswers(comparison, allMachines);
  // Only the snapshots get further commands, because the live state machines must not be mutated.
  for (let probe = 1; probe <= PROBE_COUNT; probe++) {
    await compareReplies(comparison, snapshots, lastIndex + probe);
    await compareAnswers(comparison, snapshots);
  }
}

interface Comparison<C, R, Q, A> {
  readonly app: App<C, R, Q, A>;
  readonly random: Random;
  readonly reference: StateMachine<C, R, Q, A>;
  /** The log time at the end of the run. */
  readonly time: number;
  readonly report: ReportViolation;
}

/** Runs one random query on all machines. */
async function compareAnswers<C, R, Q, A>(
  { app, random, reference, report, time }: Comparison<C, R, Q, A>,
  machines: readonly NamedMachine<C, R, Q, A>[],
): Promise<void> {
  if (!app.query) return;
  const query = app.query(random);
  const expected = await reference.query(query, { time });
  for (const { name, machine } of machines) {
    const actual = await machine.query(query, { time });
    if (deepEqual(expected, actual)) continue;
    report(
      "Equal Replicas",
      `at the end of the run, ${name} answers ${show(actual)} to ${show(query)}, expected ${show(expected)}`,
    );
  }
}

/** Applies one random command to all machines, as the entry at `index`. */
async function compareReplies<C, R, Q, A>(
  { app, random, reference, report, time }: Comparison<C, R, Q, A>,
  machines: readonly NamedMachine<C, R, Q, A>[],
  index: number,
): Promise<void> {
  const command = app.command(random);
  const codec = reference.codec.command;
  const data = E.tryCatch(() => new Uint8Array(codec.encode(command)), String);
  if (E.isLeft(data) || E.isLeft(decodeWith(codec, data.right))) return; // a node would refuse it
  // Each machine decodes its own command, because it may keep that object in its state.
  const decode = (): C => E.getOrElse(() => command)(codec.decode(data.right.slice()));
  const expected = await applySingle(reference, decode(), { index, time });
  for (const { name, machine } of machines) {
    const actual = await applySingle(machine, decode(), { index, time });
    if (equalReplies(expected, actual)) continue;
    report(
      "Equal Replicas",
      `at the end of the run, ${name} replies ${show(actual)} to ${show(command)}, expected ${show(expected)}`,
    );
  }
}

interface NamedMachine<C, R, Q, A> {
  readonly name: string;
  readonly machine: StateMachine<C, R, Q, A>;
}
