// `checkMachine` for a machine in SQLite. It runs the migrations and the commands twice, with other clocks and random numbers,
// and once with every unordered query reversed. Replicas would differ wherever the two runs do.
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { formatValue } from "../../../core/arguments/format_value.ts";
import type { Bytes } from "../../../core/entry.ts";
import { decodeOrThrow } from "../../base/options/decode.ts";
import { PATH } from "../../base/options/types.ts";
import { reasonOf } from "../../base/reason.ts";
import { optionalCodec } from "../adapter/node_codecs.ts";
import { Environment, withWrappedGlobals } from "../check/environment.ts";
import { isFailedCommand } from "../failed_command.ts";
import { orThrow } from "../machine_codecs.ts";
import { equalReplies } from "../marks/comparable_reply.ts";
import type { CheckedCommands } from "../self_checking.ts";
import { isNewCommand } from "../versions/new_commands.ts";
import { TRIAL_SETTINGS } from "../versions/migration.ts";
import { applyCommand, type Chain, throughCodec } from "./chain.ts";
import { hashTables } from "./database/digest.ts";
import { migrate } from "./database/migrate.ts";
import { execute, openReader, openWriter } from "./database/open.ts";
import { type Position, readStored } from "./database/own_tables.ts";
import { findDatabase } from "./file/files.ts";
import type { Connection } from "./sql/connection.ts";
import { type Edition, FIRST_EDITION, LATEST_EDITION, loggedEdition } from "./sql/edition.ts";
import { REFUSED } from "./sql/errors.ts";

/** The part of a `NodeHistory` that matters here. */
interface History {
  readonly snapshot: (Position & { readonly data: Bytes }) | null;
  readonly commands: readonly (Position & { readonly data: Bytes })[];
  readonly switches?: readonly (Position & { readonly to: number; readonly edition?: number })[];
}

interface Options {
  readonly commands?: Iterable<unknown>;
  readonly directory?: string;
  readonly history?: History;
}

const OPTIONS = {
  commands: {
    name: "an array or another iterable",
    is: (value: unknown): boolean => typeof value === "object" && Symbol.iterator in Object(value),
  },
  directory: PATH,
  history: {
    name: "the result of readHistory",
    is: (value: unknown): boolean => Array.isArray(Object(value).commands),
  },
};

type Step =
  & Position
  & { readonly name: string }
  & ({ readonly type: "Migrate"; readonly to: number; readonly edition: Edition } | {
    readonly type: "Apply";
    readonly data: Bytes;
  });

interface Outcome {
  readonly reply: unknown;
  readonly encoded: Bytes;
  /** A hash of what the command has written. */
  readonly effect: number;
}

interface Run {
  /** Null for a migration. */
  readonly outcomes: readonly (Outcome | null)[];
  readonly tables: ReadonlyMap<string, string>;
  readonly environment: Environment;
}

/** Calls `work` with a new copy of the database at which the check starts. */
type WithCopy = <A>(work: (connection: Connection) => A) => A;

const NEW_CLUSTER: Position = { index: 0, time: Date.UTC(2030, 0, 1) };

export function checkSqliteMachine(chain: Chain, given: Options): CheckedCommands<unknown> {
  const { commands = [], directory, history } = decodeOrThrow(given, OPTIONS);
  const own = [...commands];
  if (directory !== undefined && history !== undefined) {
    throw new TypeError("Pass either the option directory or history.");
  }
  if (directory === undefined && history === undefined && own.length === 0) {
    throw new TypeError("Pass at least one of the commands, a node's directory, or its history.");
  }

  const check = (withCopy: WithCopy, start: Position): CheckedCommands<unknown> => {
    const steps = stepsOf(chain, start, history, own);
    const checked = checkSteps(chain, withCopy, steps, own.length);
    if (own.length > 0 && chain.versions.length > 1) {
      withCopy((connection) => checkVersionInForce(chain, connection, steps, own));
    }
    return checked;
  };
  if (directory !== undefined) return withCopiesOf(directory, check);
  return check(
    (work) => closing(openWriter(":memory:", history?.snapshot?.data), work),
    history?.snapshot ?? NEW_CLUSTER,
  );
}

function closing<A>(connection: Connection, work: (connection: Connection) => A): A {
  try {
    return work(connection);
  } finally {
    connection.database.close();
  }
}

/** Reads the database in one transaction, so its node may be running. */
function withCopiesOf<A>(directory: string, check: (withCopy: WithCopy, start: Position) => A): A {
  const source = findDatabase(directory);
  const temporary = fs.mkdtempSync(join(tmpdir(), "raftfold-check-"));
  const [original, copy] = ["original.db", "copy.db"].map((name) => join(temporary, name));
  try {
    copyDatabase(source, original);
    const withCopy: WithCopy = (work) => {
      fs.copyFileSync(original, copy);
      return closing(openWriter(copy), work);
    };
    return check(withCopy, closing(openReader(original), ({ database }) => readStored(database)));
  } finally {
    fs.rmSync(temporary, { recursive: true });
  }
}

function copyDatabase(from: string, to: string): void {
  try {
    closing(openReader(from), ({ database }) => database.prepare("VACUUM INTO ?").run(to));
  } catch (cause) {
    throw new Error(
      `checkMachine cannot copy ${from}: ${reasonOf(cause)}. The copy needs room in the temporary directory, and in ` +
        "Deno all permissions, as with deno test -A.",
      { cause },
    );
  }
}

/** The history, then the migration to the newest version, and then the test's own commands. */
function stepsOf(
  chain: Chain,
  start: Position,
  history: History | undefined,
  own: readonly unknown[],
): readonly Step[] {
  const { codec, version } = chain.newest;
  const migration = (at: Position, to: number, edition: Edition): Step => ({
    ...at,
    type: "Migrate",
    to,
    edition,
    name: `the migration to version ${to}`,
  });
  const logged = [
    ...(history?.commands ?? []).map((command): Step => ({
      ...command,
      type: "Apply",
      name: `entry ${command.index}`,
    })),
    ...(history?.switches ?? []).map((change) => migration(change, change.to, loggedEdition(change.edition))),
  ].sort((a, b) => a.index - b.index);
  const { index, time } = logged.at(-1) ?? start;
  const added = own.map((command, i): Step => {
    throughCodec(codec, command, `commands[${i}]`);
    const name = `commands[${i}], ${formatValue(command)}`;
    return { type: "Apply", index: index + i + 2, time, name, data: codec.encode(command) };
  });
  return [...logged, migration({ index: index + 1, time }, version, LATEST_EDITION), ...added];
}

function checkSteps(
  chain: Chain,
  withCopy: WithCopy,
  steps: readonly Step[],
  ownCount: number,
): CheckedCommands<unknown> {
  const runTwice = (count: number): readonly Run[] =>
    TRIAL_SETTINGS.map((setting, i) => {
      const conditions = { environment: new Environment(setting), isReversed: i > 0 };
      return withCopy((connection) => run(chain, connection, steps.slice(0, count), conditions));
    });
  const runs = runTwice(steps.length);
  if (findDifference(runs) !== null) {
    const first = shortestDiffering({ count: steps.length, runs }, runTwice);
    const cause = `Likely cause: ${causeOf(first.runs[1])}`;
    throw new Error(`The machine fails at ${steps[first.count - 1].name}:\n  ${findDifference(first.runs)}\n${cause}`);
  }

  const replies = runs[0].outcomes.slice(steps.length - ownCount).map((outcome) => outcome?.reply);
  const failures = replies.flatMap((reply, position) =>
    isFailedCommand(reply) ? [{ position, code: reply.code, message: reply.message }] : []
  );
  if (failures.length > 0 && failures.length === ownCount) {
    console.warn(
      `raftfold: checkMachine passes with a warning. Every command has thrown, the first with: ${failures[0].message}`,
    );
  }
  const commands = steps.filter(({ type }) => type === "Apply").length;
  return { commands, replies: replies.filter((reply) => !isFailedCommand(reply)), failures };
}

/**
 * Until the switch, a release applies commands by its own copy of the version in force. An edit of shared code, such as the
 * schema of an ORM, may have broken that copy. So this gives it those of the test's commands that a node would give it.
 */
function checkVersionInForce(
  chain: Chain,
  connection: Connection,
  steps: readonly Step[],
  own: readonly unknown[],
): void {
  const { database } = connection;
  const history = steps.slice(0, -own.length - 1);
  run(chain, connection, history, { environment: new Environment(TRIAL_SETTINGS[0]), isReversed: false });
  if (readStored(database).version === 0) {
    migrate(connection, { steps: chain.steps(0, chain.numbers.at(-2)!), time: NEW_CLUSTER.time, isTrial: false });
    // Without a database, nothing shows that the version was not deployed under the first rules.
    connection.useEdition(FIRST_EDITION);
  }
  const inForce = chain.get(readStored(database).version);
  if (inForce === chain.newest) return;
  for (const [i, step] of steps.slice(-own.length).entries()) {
    if (step.type !== "Apply" || isNewCommand(own[i], inForce.commandCodec, chain.newest.commandCodec)) continue;
    const name = `${step.name}, in version ${inForce.version}, which applies it until the switch`;
    applyStep(chain, connection, inForce.version, { ...step, name });
  }
}

/** Two runs of the first `count` steps. */
interface Prefix {
  readonly count: number;
  readonly runs: readonly Run[];
}

/** Hashing all rows after every step would take too long, so the first step with a difference is found by bisection. */
function shortestDiffering(whole: Prefix, runTwice: (count: number) => readonly Run[]): Prefix {
  let differing = whole;
  let equalCount = 0;
  while (differing.count - equalCount > 1) {
    const count = (equalCount + differing.count) >> 1;
    const runs = runTwice(count);
    if (findDifference(runs) === null) equalCount = count;
    else differing = { count, runs };
  }
  return differing;
}

function run(
  chain: Chain,
  connection: Connection,
  steps: readonly Step[],
  { environment, isReversed }: { readonly environment: Environment; readonly isReversed: boolean },
): Run {
  const { database } = connection;
  execute(database, `PRAGMA synchronous = OFF; PRAGMA reverse_unordered_selects = ${Number(isReversed)}`);
  let { version } = readStored(database);
  const outcomes = withWrappedGlobals("global", ({ within }) =>
    steps.map((step) => {
      if (step.type === "Apply") return within(environment, () => applyStep(chain, connection, version, step));
      migrate(connection, { steps: chain.steps(version, step.to, step.edition), time: step.time, isTrial: false });
      version = step.to;
      return null;
    }));
  // The rebuild of a table copies its rows in no stated order, which changes only rowids that no column holds.
  return { outcomes, environment, tables: hashTables(database, { hasRowids: false }) };
}

const REPLIES = optionalCodec<unknown>("reply");

function applyStep(
  chain: Chain,
  connection: Connection,
  inForce: number,
  step: Step & { readonly type: "Apply" },
): Outcome {
  const version = chain.get(inForce);
  try {
    const command = orThrow("The command", version.codec.decode(step.data));
    connection.hashRows();
    const reply = applyCommand(connection, version, command, { index: step.index, time: step.time });
    if (isFailedCommand(reply) && reply.code === REFUSED) throw new Error(reply.message);
    const encoded = REPLIES.encode(isFailedCommand(reply) ? { failed: reply.code } : reply);
    return { reply, encoded, effect: connection.changed.save() };
  } catch (cause) {
    throw new Error(`The machine fails at ${step.name}:\n  ${reasonOf(cause)}`, { cause });
  }
}

/** Describes the first difference between two runs, or returns null. */
function findDifference([first, second]: readonly Run[]): string | null {
  for (const [i, outcome] of first.outcomes.entries()) {
    const other = second.outcomes[i];
    if (outcome === null || other === null) continue;
    if (!equalReplies(outcome.encoded, other.encoded)) {
      const [a, b] = [outcome, other].map(({ encoded }) => new TextDecoder().decode(encoded).slice(0, 200));
      return `The reply is ${a} in one run, and ${b} in another.`;
    }
  }
  const table = [...first.tables.keys()].find((name) => first.tables.get(name) !== second.tables.get(name));
  if (table !== undefined) return `The table ${table} has other rows in each run.`;
  const hasOtherChanges = first.outcomes.some((outcome, i) => outcome?.effect !== second.outcomes[i]?.effect);
  return hasOtherChanges ? "It writes other values in each run." : null;
}

function causeOf({ environment: { called: { clock, random } } }: Run): string {
  if (clock.size > 0) {
    return `apply reads the clock with ${[...clock].join(" and ")}. Use the time in its third argument.`;
  }
  if (random.size > 0) {
    return `apply calls ${[...random].join(" and ")}. Put the value into the command, or use its index.`;
  }
  return "A statement depends on the order of rows. Give it an ORDER BY that ends with a unique column. " +
    "Otherwise, apply keeps data outside the database.";
}
