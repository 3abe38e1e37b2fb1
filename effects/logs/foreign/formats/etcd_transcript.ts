// Reads etcd-io/raft's `DescribeMessage` form, as in the transcripts of its data-driven tests:
// `1->2 MsgApp Term:1 Log:1/10 Commit:10 Entries:[1/11 EntryNormal ""]`. Positions are term/index.
//
// A transcript lists a message when it is sent, and again when it is delivered or dropped.
import type { NodeId } from "../../../../core/entry.ts";
import type { Gap } from "../../../checks/mod.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import { type Fields, type FieldValue, MALFORMED, type Reading, saysSent } from "./fields.ts";
import { translateMessage } from "./raftpb.ts";
import { unescape } from "./unescape.ts";

const MESSAGE = /\b(\w{1,16})->(\w{1,16}) (Msg\w{1,40}) Term:(\d+) Log:(\d+)\/(\d+)/;
const DETAILS = /^(?: Rejected(?: \(Hint: (\d+)\))?)?(?: Commit:(\d+))?(?: Vote:\d+)?/;
const ENTRY = /\b(\d{1,15})\/(\d{1,15}) (Entry\w{1,20})(?: "([^"\\]*(?:\\.[^"\\]*){0,100000})")?/g;
const SNAPSHOT = /^\s*Snapshot: Index:(\d+) Term:(\d+)/;
/** A Ready lists the snapshot that its node must store. That line is no message. */
const STORED_SNAPSHOT = /^\s*Snapshot Index:\d+ Term:\d+ ConfState:/;

const DAMAGED_MESSAGE = /\w->\w+ Msg[A-Z].{0,60}\b(?:Term|Log):\d/;

/** An event, with the first line of its message. */
type LineReading = Reading & { readonly line: number };

/** A message whose entries or snapshot continue on the next lines. */
interface OpenMessage {
  readonly fields: Fields;
  readonly outcome: "sent" | "dropped" | "delivered";
  readonly line: number;
  readonly awaits: "entries" | "snapshot" | null;
}

export class TranscriptReader {
  gap: Gap | null = null;
  readonly #idOfHex: (text: string) => NodeId;
  #isListingSends = false;
  /** Whether the lines are the responses that a storage message releases later. */
  #isInResponses = false;
  #open: OpenMessage | null = null;

  constructor(idOfHex: (text: string) => NodeId) {
    this.#idOfHex = idOfHex;
  }

  /** Whether the previous line left a message unfinished. */
  get isOpen(): boolean {
    return this.#open !== null;
  }

  /** Returns null if the line is not part of a message. Throws {@linkcode MALFORMED}. */
  read(text: string, line: number): readonly LineReading[] | null {
    if (this.#open !== null) return this.#continue(this.#open, text);
    const match = text.includes("->") ? MESSAGE.exec(text) : null;
    const isNested = this.#isInResponses;
    if (text.trimEnd().endsWith("Responses:[")) this.#isInResponses = true;
    else if (match === null) this.#followScript(text, line);

    if (match !== null) return isNested ? [] : this.#readMessage(text, match, line);
    if (DAMAGED_MESSAGE.test(text)) throw MALFORMED;
    return STORED_SNAPSHOT.test(text) ? [] : null;
  }

  #readMessage(text: string, match: RegExpExecArray, line: number): readonly LineReading[] {
    const [head, from, to, type, term, logterm, index] = match;
    if (type.startsWith("MsgStorage")) return [];
    const suffix = text.slice(match.index + head.length);
    if (MESSAGE.test(suffix) && !suffix.includes("Responses:[")) throw MALFORMED;

    const [details = "", rejecthint = "0", commit = "0"] = DETAILS.exec(suffix) ?? [];
    const reject = String(details.includes("Rejected"));
    const fields = fieldsOf({ type, from, to, term, logterm, index, commit, reject, rejecthint });
    const outcome = this.#outcomeOf(text.slice(0, match.index));
    return this.#readPayload({ fields, outcome, line, awaits: null }, suffix.slice(details.length).trim());
  }

  #outcomeOf(prefix: string): OpenMessage["outcome"] {
    if (/\bdrop/.test(prefix)) return "dropped";
    return this.#isListingSends || saysSent(prefix) ? "sent" : "delivered";
  }

  /** Reads the snapshot or the entries in `rest`, the end of the message's first line. */
  #readPayload(message: OpenMessage, rest: string): readonly LineReading[] {
    if (message.fields.get("type")?.[0] === "MsgSnap") {
      this.#open = { ...message, awaits: "snapshot" };
      return rest === "" ? [] : this.#continue(this.#open, rest);
    }
    if (!rest.startsWith("Entries:[")) {
      const hasUnknownField = /^[A-Z]\w*:?/.test(rest);
      if (hasUnknownField) throw MALFORMED;
      return this.#finish(message);
    }
    message.fields.set("entries", entriesIn(rest));
    if (rest === "Entries:[") {
      this.#open = { ...message, awaits: "entries" };
      return [];
    }
    if (!rest.includes("]")) throw MALFORMED;
    return this.#finish(message);
  }

  /**
   * Follows the commands and headings of the test script, which say whether the next messages are sent or delivered.
   */
  #followScript(text: string, line: number): void {
    const trimmed = text.trim();
    if (trimmed === "]") this.#isInResponses = false;
    else if (trimmed === "Messages:" || trimmed === "Responses:") this.#isListingSends = true;
    else if (/^> \w+ receiving|^deliver-msgs\b/.test(text)) {
      this.#isListingSends = false;
      this.#isInResponses = false;
    } else if (text.startsWith("send-snapshot ")) this.#isListingSends = true;
    else if (/^log-level none/i.test(text)) this.gap ??= { kind: "outputOff", line };
  }

  #continue(open: OpenMessage, text: string): readonly LineReading[] {
    this.#open = null;
    if (open.awaits === "snapshot") {
      const [, index, term] = SNAPSHOT.exec(text) ?? [];
      if (index === undefined) throw MALFORMED;
      open.fields.set("metadata", [fieldsOf({ index, term })]);
      return this.#finish(open);
    }
    if (text.trim().startsWith("]")) return this.#finish(open);
    const entries = entriesIn(text);
    if (entries.length !== 1) throw MALFORMED;
    open.fields.get("entries")?.push(entries[0]);
    this.#open = open;
    return [];
  }

  #finish({ outcome, fields, line }: OpenMessage): readonly LineReading[] {
    this.#open = null;
    const found = translateMessage(fields, (text) => text === "None" ? 0 : this.#idOfHex(text));
    if (found === null) return [];
    const { message, node } = found;
    if (outcome === "delivered") return [{ node, line, happened: { kind: "message", message } }];
    if (!isFromPeer(message)) return [];
    const sent = { kind: "sent", sent: message } as const;
    return [{ node: message.from, line, happened: outcome === "dropped" ? { ...sent, isDropped: true } : sent }];
  }
}

function entriesIn(text: string): FieldValue[] {
  return Array.from(
    text.matchAll(ENTRY),
    ([, term, index, type, data = ""]) => fieldsOf({ term, index, type, data: unescape(data) }),
  );
}

function fieldsOf(values: Readonly<Record<string, FieldValue>>): Fields {
  return new Map(Object.entries(values).map(([name, value]) => [name, [value]]));
}
