// Words what a report says about a stray message: one that a node received, although no logged step of its sender sent
// it. If `stray_message.ts` has found a similar message that was sent and never arrived (the "original"), the text
// shows where the two first differ.
import type { Bytes } from "../../../core/entry.ts";
import { capital } from "../../base/words.ts";
import { addressed } from "../../describe/describe.ts";
import { show } from "../../describe/difference.ts";
import { LeftOut } from "../../wire/left_out.ts";
import type { FieldDifference, Original, StrayMessage } from "./stray_message.ts";

type DescribeLine = (line: number) => string;

/** The note for a stray message in numbered lines that proves no violation. */
export function describeStray(stray: StrayMessage, describeLine: DescribeLine): string {
  const { line, mayBeLost, message, original } = stray;
  const lostEnd = `a process of node ${message.from} was killed before it wrote its last lines, `;
  const sentences = [
    `No logged step of node ${message.from} sends the message at ${describeLine(line)} (${addressed(message)}).`,
    `The log cannot tell whether ${mayBeLost ? lostEnd : ""}the message was altered, or it came from an unrecorded ` +
    "process, such as one of a second cluster with the same ids.",
  ];
  if (original !== null) sentences.push(`${capital(describeOriginal(stray, original, describeLine))}.`);
  if (mayBeLost) sentences.push("To lose no line, write each one before step returns.");
  return sentences.join(" ");
}

/** Compares the two messages. The text has no final period. */
export function describeOriginal({ line }: StrayMessage, original: Original, describeLine: DescribeLine): string {
  const { difference, message } = original;
  const sentMessage = addressed(message);
  return `at ${describeLine(original.line)}, node ${message.from} sends ${sentMessage}, which does not arrive. ` +
    `The message at ${describeLine(line)} first differs from it in ${describeField(difference)}`;
}

function describeField({ actual, data, expected, path }: FieldDifference): string {
  if (data === undefined) return `${path}: sent ${show(expected)}, received ${show(actual)}`;
  const { received, sent } = data;
  if (sent instanceof LeftOut || received instanceof LeftOut) {
    return `${path}: sent ${sent.length} bytes, received ${received.length} bytes with another hash`;
  }
  const unequal = sent.findIndex((byte, i) => byte !== received[i]);
  const offset = unequal < 0 ? sent.length : unequal;
  const receivedByte = describeByte(received, offset);
  return `${path}, at byte offset ${offset}: sent ${describeByte(sent, offset)}, received ${receivedByte}`;
}

const CONTEXT_BYTES = 16;

/** Such as ``0x3f in `"Zo?"` ``. */
function describeByte(data: Bytes, offset: number): string {
  const byte = offset < data.length ? `0x${data[offset].toString(16).padStart(2, "0")}` : "no more bytes";
  const start = Math.max(0, offset - CONTEXT_BYTES);
  const end = offset + CONTEXT_BYTES;
  const text = new TextDecoder().decode(data.subarray(start, end));
  if (text === "" || /\p{C}/u.test(text)) return byte;
  return `${byte} in \`${start > 0 ? "…" : ""}${text}${end < data.length ? "…" : ""}\``;
}
