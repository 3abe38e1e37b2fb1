/**
 * Parses the `--drop`, `--insert` and `--edit` options of `fork`.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import { decodeAnyMessage } from "../../replay/message_log/any_message.ts";
import { BadInput, refused } from "../../runtime/input/bad_input.ts";
import { type Problem, reasonOf } from "../../runtime/problem.ts";
import type { ForkOptions } from "./options.ts";

/** Changes after step `at`. */
interface Edits<Insert> {
  readonly at: number;
  readonly drop: readonly number[];
  readonly insert: readonly Insert[];
  readonly edit: ReadonlyMap<number, Message>;
}

export type NodeEdits = Edits<Message>;

export type ClusterEdits = Edits<{ readonly node: NodeId; readonly message: Message }>;

export function parseNodeEdits(options: ForkOptions): Either<Problem, NodeEdits> {
  return parseEdits(options, (json) => readMessage("--insert", json));
}

/** For a cluster, an inserted message is prefixed with its receiver: `2:{…}`. */
export function parseClusterEdits(options: ForkOptions): Either<Problem, ClusterEdits> {
  return parseEdits(options, (text) => {
    const [, node, json] = /^(\d+):(.*)$/s.exec(text) ?? [];
    if (json === undefined) {
      return refused(`--insert: for several recordings, write the node and the message, as in 2:{…}: ${text}`);
    }
    return pipe(readMessage("--insert", json), E.map((message) => ({ node: Number(node), message })));
  });
}

function parseEdits<Insert>(
  { at, drop = [], edit, insert }: ForkOptions,
  readInsert: (text: string) => Either<Problem, Insert>,
): Either<Problem, Edits<Insert>> {
  return pipe(
    E.Do,
    E.bindW("inserted", () => pipe(insert, E.traverseArray(readInsert))),
    E.bindW("edited", () => pipe(edit, E.traverseArray(readEdit))),
    E.map(({ edited, inserted }) => ({ at, drop, insert: inserted, edit: new Map(edited) })),
  );
}

function readEdit(text: string): Either<Problem, readonly [number, Message]> {
  const [, number, json] = /^(\d+)=(.*)$/s.exec(text) ?? [];
  if (json === undefined) return refused(`--edit: write the step and the message, as in 12={…}: ${text}`);
  return pipe(readMessage("--edit", json), E.map((message) => [Number(number), message]));
}

/** Parses a message in the JSON form of a recording or a message log. */
function readMessage(option: string, text: string): Either<Problem, Message> {
  return pipe(
    E.tryCatch((): unknown => JSON.parse(text), (error) => `invalid JSON (${reasonOf(error)})`),
    E.flatMap((value) => pipe(decodeAnyMessage(value), E.mapLeft((why) => `invalid message (${why})`))),
    E.mapLeft((why) => new BadInput(`${option}: ${why}: ${text}`)),
  );
}
