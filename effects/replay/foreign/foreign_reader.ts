/**
 * Reads the message log of another Raft implementation, skipping unrelated lines.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import {
  type EventReader,
  type LogEvent,
  type LogFormat,
  MAX_LINE_CHARS,
  NodeNames,
} from "../message_log/log_event.ts";
import { isTraceEvent, translateTraceEvent } from "./etcd_trace.ts";
import { type Fields, MALFORMED } from "./fields.ts";
import { parseGoJson } from "./go_json.ts";
import { parseGoText } from "./go_text.ts";
import { dialectOf, translateMessage } from "./raftpb.ts";

/** etcd prints larger ids in hexadecimal. */
const MAX_PLAIN_ID = 1_000_000;

/** How many layers of structured logging may wrap a message. */
const MAX_WRAPPERS = 2;

// deno-lint-ignore no-control-regex
const COLORS = /\x1b\[[\d;]{0,20}m/g;

/** The line that etcd-io/raft logs when a node starts. It prints the id in hexadecimal. */
const NODE_START = /\bnewRaft ([\da-f]{1,16}) \[(?:peers: \[[\da-f, ]{0,999}\], )?term: (\d)/;

export class ForeignReader implements EventReader {
  format: LogFormat = "tinykv";
  messages = 0;
  skippedLines = 0;
  #line = 0;

  constructor(readonly names: NodeNames = new NodeNames()) {}

  take(text: string): readonly LogEvent[] {
    const line = ++this.#line;
    const event = this.#read(text);
    return event === null ? [] : [{ node: event.node, at: null, line, happened: event.happened }];
  }

  finish(): void {}

  #read(text: string): Pick<LogEvent, "happened" | "node"> | null {
    try {
      if (text.length >= MAX_LINE_CHARS) throw MALFORMED;
      const fields = findInText(text.replace(COLORS, ""), 0);
      if (fields !== null) return this.#translate(fields);
    } catch (error) {
      if (error !== MALFORMED) throw error;
      this.skippedLines++;
      return { node: 0, happened: { marker: "unreadable" } };
    }
    const [, id, term] = NODE_START.exec(text) ?? [];
    if (id !== undefined) {
      return { node: this.#idOf(String(BigInt(`0x${id}`))), happened: { marker: term === "0" ? "start" : "restart" } };
    }
    if (text.trim() !== "") this.skippedLines++;
    return text.startsWith("=== RUN ") ? { node: 0, happened: { marker: "newCluster" } } : null;
  }

  #translate(fields: Fields): Pick<LogEvent, "happened" | "node"> | null {
    if (isTraceEvent(fields)) {
      const event = translateTraceEvent(fields, this.#idOf);
      this.format = "etcd-trace";
      if (event === null) this.skippedLines++;
      else if ("message" in event.happened) this.messages++;
      return event;
    }
    const found = translateMessage(fields, this.#idOf);
    this.messages++;
    if (this.format === "tinykv" && dialectOf(fields) === "etcd") this.format = "etcd";
    return found === null ? null : { node: found.node, happened: { message: found.message } };
  }

  readonly #idOf = (text: string): NodeId => {
    if (!/^\d{1,20}$/.test(text)) throw MALFORMED;
    if (Number(text) <= MAX_PLAIN_ID) return Number(text);
    return this.names.idOf(BigInt(text).toString(16));
  };
}

function findInText(text: string, depth: number): Fields | null {
  for (const json of parseGoJson(text)) {
    const found = findInFields(json, depth);
    if (found !== null) return found;
  }
  const fields = parseGoText(text);
  return fields !== null && dialectOf(fields) !== null ? fields : null;
}

function findInFields(fields: Fields, depth: number): Fields | null {
  if (dialectOf(fields) !== null || isTraceEvent(fields)) return fields;
  if (depth === MAX_WRAPPERS) return null;
  for (const [value] of fields.values()) {
    const found = value instanceof Map
      ? findInFields(value, depth + 1)
      : typeof value === "string"
      ? findInText(value, depth + 1)
      : null;
    if (found !== null) return found;
  }
  return null;
}
