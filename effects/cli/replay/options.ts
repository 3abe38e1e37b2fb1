// The options of the replay commands.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import {
  argumentList,
  flag,
  json,
  negatedFlag,
  optional,
  optionList,
  repeated,
  required,
  type ValuesOf,
  withDefault,
} from "../parameter.ts";
import { integer, listOf, oneOf, type Parser, positive, text } from "../option_parsers.ts";
import type { SkippedFile } from "../../debugger/open/mod.ts";

const number = integer();
const index: Parser<number> = (text) => pipe(number(text), E.filterOrElse((i) => i > 0, () => "the first index is 1"));
const port: Parser<number> = (text) =>
  pipe(
    integer({ max: 65_535 })(text),
    E.mapLeft(() => `"${text}" is not a port. Use 1 to 65535, or 0 for any free port`),
  );
const recordingsHelp = "recordings of a node or cluster, or a message log";
const testHelp = "the test to read from a message log";
const otherVersionHelp = "another reducer version (a path or import specifier)";

export const replayOptions = {
  files: argumentList("[files...]", "message logs of any Raft, or recordings"),
  with: optional("<module>", `replay with ${otherVersionHelp}`, text),
  unfinished: flag("accept runs without an end record (the node crashed or is still running)"),
  allowMissing: flag("accept lines or files that are lost, unreadable or unchecked, as after a rotation"),
  strict: flag("also exit with 1 if the format of a log cannot support some rules"),
  json,
};

export const explainOptions = {
  files: argumentList("[files...]", `${recordingsHelp}; optional with --logs`),
  key: optional(
    "<key>",
    "list the writes to this key, newest first; --index selects one",
    text,
  ),
  at: optional(
    "<time>",
    "explain this time: 00:46, 00:46:18.4 or a log timestamp; UTC unless it has an offset",
    text,
  ),
  from: optional("<time>", "the start of the time range; also filters --key", text),
  to: optional("<time>", "the end of the time range; also filters --key", text),
  clientError: optional(
    "<text>",
    "find a request by the client's error message or log line, and explain its outcome",
    text,
  ),
  index: optional("<i>", "trace the entry at this index from proposal to commit", index),
  term: optional(
    "<t>",
    "explain the campaigns, votes and leader of this term",
    number,
  ),
  step: optional("<s>", "explain this timeline step, or <node>:<step> for a node's own numbering", text),
  ticket: optional(
    "<n>",
    "find the requests with this ticket",
    number,
  ),
  node: optional("<i>", "restrict --ticket to this node", number),
  logs: optionList(
    "<paths...>",
    "node log files or directories, whose warnings are shown with each finding; put this option after the recordings",
  ),
  run: optional("<name>", testHelp, text),
  with: optional("<module>", `replay the recorded inputs with ${otherVersionHelp}`, text),
  data: optional(
    "<module>",
    "a module whose default export maps an entry's bytes to a description or null",
    text,
  ),
  json: flag("print one JSON object: nodes, steps, violations and chapters; sentences have text, depth and steps"),
};

export const diffOptions = {
  files: argumentList("<files...>", "two recordings or cluster directories, or one with --with"),
  with: optional("<module>", otherVersionHelp, text),
  run: optional("<name>", testHelp, text),
  json,
};

export const forkOptions = {
  files: argumentList("<files...>", recordingsHelp),
  at: required("<s>", "the last unchanged step", number),
  drop: optional("<list>", "comma-separated steps to omit", listOf(number)),
  insert: repeated(
    "<json>",
    "a message to deliver right after step s, as <node>:<json> for a cluster; repeatable",
    text,
  ),
  edit: repeated("<step=json>", "replace the input of a later step; repeatable", text),
  run: optional("<run>", `the number of a run's first segment, or ${testHelp}`, text),
  to: withDefault("<form>", "jsonl for recordings, or log for one message log", oneOf(["jsonl", "log"]), "jsonl"),
  out: optional("<path>", "the output file (default: standard output), or directory for a cluster's recordings", text),
  json: flag("print a JSON summary; requires --out"),
};

export const shrinkOptions = {
  files: argumentList("<files...>", "message logs; with --check or --with, also recordings"),
  check: optional("<module>", "a module whose default export is the property", text),
  with: optional(
    "<module>",
    "the reducer to check; without --check, it must behave like the built-in one",
    text,
  ),
  run: optional("<run>", `the number of a run's first segment, or ${testHelp}`, text),
  tries: withDefault("<n>", "the maximum number of attempts; one on a long run counts as several", positive, "20000"),
  to: optional(
    "<form>",
    "jsonl for recordings (the default with --check or --with), or log for one message log",
    oneOf(["jsonl", "log"]),
  ),
  out: withDefault("<name>", "write name.jsonl, and with --check or --with also name_test.ts", text, "shrunk"),
  module: withDefault(
    "<specifier>",
    "the package name or directory from which the generated test imports raftfold",
    text,
    "@raftfold/raftfold",
  ),
  json,
};

export const exportOptions = {
  paths: argumentList("<paths...>", "recording files or directories"),
  to: withDefault("<form>", "jsonl, log or mermaid", oneOf(["jsonl", "log", "mermaid"]), "jsonl"),
  from: optional("<s>", "the first step of a mermaid diagram (default: 1)", positive),
  toStep: optional("<s>", "the last step of a mermaid diagram (default: 200 steps are drawn)", positive),
  run: optional("<name>", testHelp, text),
  out: optional(
    "<path>",
    "the output file (default: standard output), or directory for several JSON Lines recordings",
    text,
  ),
  json: flag("print a JSON summary of the written files, or the diagram as JSON"),
};

export const viewOptions = {
  files: argumentList("<files...>", recordingsHelp),
  run: optional("<name>", testHelp, text),
  port: withDefault("<n>", "the port on 127.0.0.1; 0 picks a free one", port, "0"),
  open: flag("open the page in the default browser"),
  follow: flag("follow growing recordings, starting at their newest segments"),
  json: flag("print the page's URL as JSON"),
};

export const demoOptions = {
  text: flag("print the run as text, without the viewer"),
  open: negatedFlag("serve the page without opening a browser"),
  port: viewOptions.port,
};

export type ReplayOptions = ValuesOf<typeof replayOptions>;
export type ExplainOptions = ValuesOf<typeof explainOptions>;
export type DiffOptions = ValuesOf<typeof diffOptions>;
export type ForkOptions = ValuesOf<typeof forkOptions>;
export type ShrinkOptions = ValuesOf<typeof shrinkOptions>;
export type ExportOptions = ValuesOf<typeof exportOptions>;
export type ViewOptions = ValuesOf<typeof viewOptions>;
export type DemoOptions = ValuesOf<typeof demoOptions>;

/** The options, with the files that were found and those that are left out. */
export type FoundInput = Omit<ReplayOptions, "allowMissing" | "strict"> & {
  readonly allowMissing?: boolean;
  readonly strict?: boolean;
  readonly skipped?: readonly SkippedFile[];
};
