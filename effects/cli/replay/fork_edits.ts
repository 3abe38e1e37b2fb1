// Parses the `--drop`, `--insert` and `--edit` options of `fork`, whose messages are given as JSON on the command line.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import { decodeAnyMessage } from "../../logs/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { reasonOf } from "../../base/problem.ts";
import { parseJson } from "../../base/parse_json.ts";
import type { ForkOptions } from "./options.ts";

/** Changes after step `at`. */
interface Edits<Insert> {
  readonly at: number;
  readonly drop: readonly number[];
  readonly insert: readonly Insert[];
  readonly edit: ReadonlyMap<number, Message>;
}

/** An inserted message is prefixed with its receiver, as in `2:{…}`, unless the recording has only one node. */
export function readAddressedMessage(
  text: string,
  onlyNode: NodeId | undefined,
): { readonly node: NodeId; readonly message: Message } {
  const [, node, json] = /^(\d+):(.*)$/s.exec(text) ?? [];
  if (json !== undefined) return { node: Number(node), message: readMessage("--insert", json) };
  if (onlyNode !== undefined) return { node: onlyNode, message: readMessage("--insert", text) };
  throw new BadInput(`--insert: for several recordings, write the node and the message, as in 2:{…}: ${text}`);
}

export function parseEdits<Insert>(
  { at, drop = [], edit, insert }: ForkOptions,
  readInsert: (text: string) => Insert,
): Edits<Insert> {
  return { at, drop, insert: insert.map(readInsert), edit: new Map(edit.map(readEdit)) };
}

function readEdit(text: string): readonly [number, Message] {
  const [, step, json] = /^(\d+)=(.*)$/s.exec(text) ?? [];
  if (json === undefined) throw new BadInput(`--edit: write the step and the message, as in 12={…}: ${text}`);
  return [Number(step), readMessage("--edit", json)];
}

/** Parses a message in the JSON form of a recording or a message log. */
export function readMessage(option: string, text: string): Message {
  let value: unknown;
  try {
    value = parseJson(text);
  } catch (error) {
    throw new BadInput(`${option}: invalid JSON (${reasonOf(error)}): ${text}`);
  }
  const message = decodeAnyMessage(value);
  if (E.isLeft(message)) throw new BadInput(`${option}: invalid message (${message.left}): ${text}`);
  return message.right;
}
