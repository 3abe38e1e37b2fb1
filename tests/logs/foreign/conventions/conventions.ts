// Prints runs in the ways in which people number, name, print and save their RPCs.
import { assertEquals } from "@std/assert";
import type { LogReport } from "../../../../effects/logs/public.ts";
import { replayLogs } from "../../../../effects/logs/read_log.ts";
import { type Call, type Delivery, type Fact, type Random, randomFrom, type Run } from "./runs.ts";

type Value = string | number | boolean | null | readonly Value[] | { readonly [name: string]: Value };
type Struct = Readonly<Record<string, Value>>;

/** Prints a value with the syntax of one language. */
function printer(field: (name: string) => string, scalar: (value: Value) => string, [open, close] = ["{", "}"]) {
  const print = (value: Value): string =>
    Array.isArray(value)
      ? `[${value.map(print).join(", ")}]`
      : typeof value === "object" && value !== null
      ? open + Object.entries(value).map(([name, one]) => field(snake(name)) + print(one)).join(", ") + close
      : scalar(value);
  return print;
}

function snake(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

function python(value: Value): string {
  return typeof value === "string" ? `'${value}'` : { true: "True", false: "False" }[String(value)] ?? String(value);
}

const SYNTAXES: Readonly<Record<string, (value: Struct) => string>> = {
  "JSON": JSON.stringify,
  "indented JSON": (value) => JSON.stringify(value, null, 2),
  "console.log": (value) => Deno.inspect(value, { depth: 9 }),
  "Python dict": printer((name) => `'${name}': `, python),
  "Python dataclass": printer((name) => `${name}=`, python, ["Message(", ")"]),
  "Rust": printer((name) => `${name}: `, JSON.stringify, ["Message { ", " }"]),
  "Ruby": printer((name) => `:${name}=>`, JSON.stringify),
  "EDN": printer((name) => `:${name} `, JSON.stringify),
};

const NODE_NAMES: Readonly<Record<string, (id: number) => string | number>> = {
  "from 1": (id) => id,
  "from 0": (id) => id - 1,
  "names": (id) => `n${id}`,
  "addresses": (id) => `127.0.0.1:${8000 + id}`,
};

/** The lines around the output of each test. A title that ends in a space has no line break after it. */
const RUNNERS: Readonly<Record<string, (name: string) => readonly [before: string, after: string]>> = {
  "marker": (name) => [`raftfold: test ${name}\n`, ""],
  "Go": (name) => [`=== RUN   ${name}\n`, `--- PASS: ${name} (0.01s)\n`],
  "Deno": (name) => [`${name} ...\n------- output -------\n`, `----- output end -----\n${name} ... ok (5ms)\n`],
  "Node": (name) => ["", `✔ ${name} (5.1ms)\n`],
  "Jest": (name) => [`  console.log\n    raftfold: test ${name}\n\n      at log (raft.test.js:3:9)\n`, ""],
  "Vitest": (name) => [`stdout | raft.test.ts > ${name}\n`, "\n"],
  "pytest": (name) => [`tests/test_raft.py::${name} `, "PASSED\n"],
  "unittest": (name) => [`${name} (test_raft.Raft.${name}) ... `, "ok\n"],
  "cargo": (name) => [`test tests::${name} ... `, "ok\n"],
  "JUnit": (name) => [`RaftTest > ${name}() STANDARD_OUT\n`, `RaftTest > ${name}() PASSED\n`],
};

const DEBUG_LINES = [
  "[n1] became follower, term=3",
  "node 2 got vote reply { term: 1, voteGranted: true }",
  "sending AppendEntries to 3: {term: 1, leaderId: 1, prevLogIndex: 7, prevLogTerm: 1, entries: [], leaderCommit: 9}",
  '{"level":"debug","node":1,"term":2,"votedFor":1,"commitIndex":3,"lastLogIndex":4,"lastLogTerm":2}',
  "RequestVote from 1 (term=4, last_log_index=",
];

export interface Convention {
  readonly indexes: "from 1" | "from 0" | "lengths" | "from 0, last as length";
  readonly nodes: string;
  readonly syntax: string;
  readonly form: "calls" | "ids" | "matchIndex" | "bare responses";
  readonly files: "one" | "per node" | "concatenated";
  readonly hasDebugLines: boolean;
  readonly runner: string | null;
  /** Whether the log has the lines `raftfold: voters` and `raftfold: applied`. */
  readonly statesFacts?: boolean;
  /** Whether the response to a pre-vote has a flag, as its request does. */
  readonly flagsResponses?: boolean;
  /** The types of a command and of a membership change, if entries have types. */
  readonly entryTypes?: readonly [Value, Value];
}

export const PLAIN: Convention = {
  indexes: "from 1",
  nodes: "from 1",
  syntax: "JSON",
  form: "calls",
  files: "one",
  hasDebugLines: false,
  runner: null,
};

export function randomConvention(random: Random): Convention {
  const oneOf = <const A>(options: readonly A[]): A => options[random(options.length)];
  const files = oneOf(["one", "one", "per node", "concatenated"]);
  return {
    indexes: oneOf(["from 1", "from 0", "lengths", "from 0, last as length"]),
    nodes: oneOf(Object.keys(NODE_NAMES)),
    syntax: oneOf(["JSON", ...Object.keys(SYNTAXES)]),
    form: oneOf(["calls", "ids", "matchIndex"]),
    files,
    hasDebugLines: random(2) === 0,
    runner: oneOf(files === "one" ? Object.keys(RUNNERS) : [null, "marker"]),
  };
}

function bodiesOf({ isAccepted, request, term }: Call, convention: Convention): readonly Struct[] {
  const { entryTypes, flagsResponses, form, indexes, nodes } = convention;
  const [shift, sender] = [indexes.startsWith("from 0") ? 1 : 0, NODE_NAMES[nodes](request.from)];
  if (request.type !== "Append") {
    const { index, term: lastLogTerm } = request.last;
    const last: Struct = indexes === "lengths"
      ? { logLength: index, logTerm: lastLogTerm }
      : { lastLogIndex: index - (indexes === "from 0" ? 1 : 0), lastLogTerm };
    const flag: Struct = request.type === "RequestPreVote" ? { preVote: true } : {};
    return [{ term: request.term, candidateId: sender, ...last, ...flag }, {
      term,
      voteGranted: isAccepted,
      ...flagsResponses && flag,
    }];
  }
  const { commit, prev } = request;
  const entries = request.entries.map(({ data, term, type }) => ({
    term,
    ...entryTypes && { entryType: entryTypes[Number(type !== "normal")] },
    command: new TextDecoder().decode(data),
  }));
  const fields: Struct = indexes === "lengths"
    ? { prefixLen: prev.index, prefixTerm: prev.term, suffix: entries, commitLength: commit }
    : { prevLogIndex: prev.index - shift, prevLogTerm: prev.term, entries, leaderCommit: commit - shift };
  const match: Struct = form === "matchIndex"
    ? { matchIndex: (isAccepted ? prev.index + entries.length : 0) - shift }
    : {};
  return [{ term: request.term, leaderId: sender, ...fields }, { term, success: isAccepted, ...match }];
}

/** The line that the receiver logs, or null. */
function lineOf({ call, isResponse }: Delivery, convention: Convention): string | null {
  const [[request, response], print] = [bodiesOf(call, convention), SYNTAXES[convention.syntax]];
  const [from, to] = [call.request.from, call.request.to].map(NODE_NAMES[convention.nodes]);
  if (convention.form === "calls") return isResponse ? null : print({ from, to, request, response });
  const id: Struct = convention.form === "ids" ? { [isResponse ? "inReplyTo" : "msgId"]: call.id } : {};
  return print(
    isResponse
      ? { src: to, dest: from, body: { ...response, ...id } }
      : { src: from, dest: to, body: { ...request, ...id } },
  );
}

function statementOf(fact: Fact, { indexes, nodes, statesFacts }: Convention): string | null {
  if (!statesFacts) return null;
  if ("voters" in fact) return `raftfold: voters ${fact.voters.map(NODE_NAMES[nodes]).join(" ")}`;
  const index = fact.index - Number(indexes.startsWith("from 0"));
  return `raftfold: applied ${NODE_NAMES[nodes](fact.node)} ${index} ${fact.command}`;
}

/** The lines of each file. Without a runner, only the last run is printed. */
export function printRuns(
  runs: readonly Run[],
  convention: Convention,
  random: Random,
): readonly (readonly string[])[] {
  const { files, hasDebugLines, runner } = convention;
  const receiverOf = (one: Run[number]): number =>
    "node" in one ? one.node : one.call.request[one.isResponse ? "from" : "to"];
  const textOf = (run: Run): string =>
    run.flatMap((one) => ("call" in one ? lineOf(one, convention) : statementOf(one, convention)) ?? []).map((line) =>
      `${line}\n${hasDebugLines && random(4) === 0 ? `${DEBUG_LINES[random(DEBUG_LINES.length)]}\n` : ""}`
    ).join("");
  const ids = [1, 2, 3, 4, 5];
  const fileOf = (select: (run: Run) => Run): string =>
    runner === null ? textOf(select(runs[runs.length - 1])) : runs.map((run, i) => {
      const [before, after] = RUNNERS[runner](`test_${i}`);
      return before + textOf(select(run)) + after;
    }).join("");
  const texts = files === "per node"
    ? ids.map((id) => fileOf((run) => run.filter((one) => receiverOf(one) === id)))
    : [fileOf((run) => files === "one" ? run : run.toSorted((a, b) => receiverOf(a) - receiverOf(b)))];
  return texts.map((text) => text.split("\n"));
}

export async function reportOn(runs: readonly Run[], convention: Convention): Promise<LogReport> {
  const files = printRuns(runs, convention, randomFrom(0));
  const logs = await replayLogs(files.map((lines, i) => ({ name: `${i}.log`, open: () => [lines] })));
  assertEquals(logs.length, 1, JSON.stringify(convention));
  return logs[0].report;
}
