/**
 * The options of the commands about recordings.
 *
 * @module
 */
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
import { listOf, oneOf, type Parser, positive, text, wholeNumber } from "../option_parsers.ts";

const number = wholeNumber();
const index: Parser<number> = (text) => pipe(number(text), E.filterOrElse((i) => i > 0, () => "the first index is 1"));
const port: Parser<number> = (text) =>
  pipe(
    wholeNumber({ most: 65_535 })(text),
    E.mapLeft(() => `"${text}" is no port. Give a number up to 65535; 0 is any that is free`),
  );
const ofNodes = "the recording of a node, those of a cluster, or a message log";
const etcdRun = "of a recording of etcd-io/raft, this run";
const otherVersion = "another version of the module: a path or a specifier";

/** What `conform` takes. */
export const conformOptions = {
  files: argumentList("[files...]", "recordings, compressed with gzip or not"),
  conformance: optional("<folder>", "the folder of further recordings to judge when no file is named", text),
  json,
};

/** What `replay` takes. */
export const replayOptions = {
  files: argumentList("[files...]", "message logs, or recordings"),
  with: optional("<module>", "replay through the step of another version of the module: a path or a specifier", text),
  unfinished: flag("accept runs without an end: the node has crashed, or it still runs"),
  json,
};

/** What `explain` takes. */
export const explainOptions = {
  files: argumentList("[files...]", "the recordings of the nodes of a cluster, one of etcd-io/raft, or a message log"),
  key: optional(
    "<key>",
    "what became of the writes of this key, the newest first; with --index, only of the one at that index",
    text,
  ),
  at: optional(
    "<time>",
    "what happened then: 00:46, 00:46:18.4, or as a line of a log has it; in UTC, unless an offset follows",
    text,
  ),
  from: optional("<time>", "what happened from then on; also with --key", text),
  to: optional("<time>", "what happened up to then; also with --key", text),
  clientError: optional(
    "<text>",
    "what became of the request for which a client got this error, or has this line in its log",
    text,
  ),
  index: optional("<i>", "why the entry at this index is committed, or is not, and what became of its proposal", index),
  term: optional(
    "<t>",
    "what happened in this term: who campaigned and why, who voted for whom, who led and how that ended",
    number,
  ),
  step: optional("<s>", "what this step did and why; <node>:<step> counts the steps of one node", text),
  ticket: optional(
    "<n>",
    "what became of the request of a host with this ticket; if several have it, in which steps",
    number,
  ),
  node: optional("<i>", "with --ticket: only the host of this node", number),
  logs: optionList(
    "<paths...>",
    "read these logs of the nodes along, files or folders with them: what they say at the time of a finding stands below it; " +
      "give it behind the recordings",
  ),
  run: optional("<name>", etcdRun, text),
  with: optional("<module>", `explain what the recorded inputs lead to under ${otherVersion}`, text),
  data: optional(
    "<module>",
    "a module whose default export describes the data of an entry: bytes to text, or null",
    text,
  ),
  json: flag("write one JSON object: nodes, steps and chapters; sentences have text, depth and the steps they name"),
};

/** What `diff` takes. */
export const diffOptions = {
  files: argumentList("<files...>", "two recordings or folders with those of a cluster, or one with --with"),
  with: optional("<module>", otherVersion, text),
  run: optional("<name>", etcdRun, text),
  json,
};

/** What `fork` takes. */
export const forkOptions = {
  files: argumentList("<files...>", ofNodes),
  at: required("<s>", "the last step that stays as it was", number),
  drop: optional("<list>", "these later steps do not happen, with commas between them", listOf(number)),
  insert: repeated(
    "<json>",
    "this message comes right after step s, in a cluster <node>:<json>; may be given several times",
    text,
  ),
  edit: repeated("<step=json>", "in that later step the node receives this message; may be given several times", text),
  run: optional("<run>", `of several runs, the one that begins with this segment; ${etcdRun}`, text),
  out: optional("<path>", "the file to write to, standard output if it is not given; for a cluster, the folder", text),
  json: flag("write one JSON object that says what was written; only with --out"),
};

/** What `shrink` takes. */
export const shrinkOptions = {
  files: argumentList("<files...>", ofNodes),
  check: optional("<module>", "the module with the property", text),
  with: optional(
    "<module>",
    "a module whose step is checked; without --check, for doing the same as this version",
    text,
  ),
  run: optional("<run>", `of several runs, the one that begins with this segment; ${etcdRun}`, text),
  tries: withDefault("<n>", "try at most so many lists", positive, "20000"),
  out: withDefault("<name>", "write name.jsonl and name_test.ts", text, "shrunk"),
  module: withDefault(
    "<specifier>",
    "where the test imports this module from: its name or its folder",
    text,
    "@raftfold/raftfold",
  ),
  json,
};

/** What `export` takes. */
export const exportOptions = {
  paths: argumentList("<paths...>", "folders or files of recordings"),
  to: withDefault("<form>", "jsonl, log or mermaid", oneOf(["jsonl", "log", "mermaid"]), "jsonl"),
  from: optional("<s>", "with mermaid, the first step; 1 if it is not given", positive),
  toStep: optional("<s>", "with mermaid, the last step; at most 200 steps are drawn if it is not given", positive),
  run: optional("<name>", etcdRun, text),
  out: optional(
    "<path>",
    "the file, or for several recordings as JSON Lines the folder, to write to; standard output if it is not given",
    text,
  ),
  json: flag("write one JSON object: what was written, or the diagram; lines without --out are JSON already"),
};

/** What `view` takes. */
export const viewOptions = {
  files: argumentList("<files...>", "recordings"),
  run: optional("<name>", etcdRun, text),
  port: withDefault("<n>", "the port on 127.0.0.1; 0 is any that is free", port, "0"),
  open: flag("open the page in the browser of this machine"),
  follow: flag("the recordings grow: show their newest segments, and go on"),
  json: flag("write one JSON object with the address of the page"),
};

/** What `demo` takes. */
export const demoOptions = {
  text: flag("write the story as text, without the viewer"),
  open: negatedFlag("serve the page without opening a browser"),
  port: viewOptions.port,
};

/** What `conform` is given. */
export type ConformOptions = ValuesOf<typeof conformOptions>;
/** What `replay` is given. */
export type ReplayOptions = ValuesOf<typeof replayOptions>;
/** What `explain` is given. */
export type ExplainOptions = ValuesOf<typeof explainOptions>;
/** What `diff` is given. */
export type DiffOptions = ValuesOf<typeof diffOptions>;
/** What `fork` is given. */
export type ForkOptions = ValuesOf<typeof forkOptions>;
/** What `shrink` is given. */
export type ShrinkOptions = ValuesOf<typeof shrinkOptions>;
/** What `export` is given. */
export type ExportOptions = ValuesOf<typeof exportOptions>;
/** What `view` is given. */
export type ViewOptions = ValuesOf<typeof viewOptions>;
/** What `demo` is given. */
export type DemoOptions = ValuesOf<typeof demoOptions>;
