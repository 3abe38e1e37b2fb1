// Finds an RPC with the fields of the Raft paper's Figure 2 on one line. It tries the line's JSON objects, then its
// printed structs, and then a string in which a structured logger has wrapped the real line. `figure2.ts` reads each
// candidate.
import type { NodeNames } from "../../events/log_event.ts";
import { MALFORMED, type Struct } from "./fields.ts";
import { FIGURE_2_WORDS, formOf, readRpc } from "./figure2.ts";
import type { LoggedRpc, RpcForm } from "../../events/logged_rpc.ts";
import { parseJsonObjects } from "./struct_json.ts";
import { inCommonSyntax, parseStructs } from "./struct_text.ts";
import { MAX_WRAPPERS } from "./protobuf_lines.ts";

const FIGURE_2_FIELD = /\b(?:prev_?log_?(?:index|entry)|last_?log_?index|vote_?granted)["']? ?[:=]/i;

/** A line, or the part of one that a logger has put into a string. */
interface RpcText {
  readonly text: string;
  /** The JSON objects in `text`. */
  readonly objects: readonly Struct[];
  /** Whether the log has already had a message, which makes any struct with a term worth reading. */
  readonly followsMessages: boolean;
}

export class RpcFinder {
  /** The forms that the outer fields of the latest candidate announce. The caller reads them if `find` throws. */
  resembles: readonly RpcForm[] | undefined;

  constructor(readonly names: NodeNames, readonly termOffset: number) {}

  /** Null if the line has no RPC. Throws {@linkcode MALFORMED} if it has one that cannot be read. */
  find(line: RpcText, depth: number = 0): LoggedRpc | null {
    const { objects, text } = line;
    const looksLikeRpc = FIGURE_2_FIELD.test(text);
    const json = this.#read(text, objects, line, looksLikeRpc);
    if (json !== null) return json;

    // A printed struct may have a command that is JSON.
    const mayHavePrintedStruct = objects.length === 0 || /[{(]/.test(text.slice(0, objects[0].start));
    const printed = mayHavePrintedStruct ? inCommonSyntax(text) : "";
    const structs = looksLikeRpc ? parseStructs(printed) : structsOrNone(printed);
    const found = this.#read(printed, structs, line, looksLikeRpc);
    if (found !== null) return found;

    const inner = depth < MAX_WRAPPERS ? wrappedLineIn(objects) : undefined;
    if (inner !== undefined) return this.find({ ...line, text: inner, objects: parseJsonObjects(inner) }, depth + 1);
    const hasUnparsedStruct = structs.length + objects.length === 0 && text.includes("{");
    if (looksLikeRpc && hasUnparsedStruct) throw MALFORMED;
    return null;
  }

  #read(
    text: string,
    structs: readonly Struct[],
    { followsMessages }: RpcText,
    looksLikeRpc: boolean,
  ): LoggedRpc | null {
    const form = formOf(structs) ?? (looksLikeRpc && structs.length > 1 ? "call" : null);
    this.resembles = form === null ? [] : [form];
    const isLikely = form !== null || followsMessages || FIGURE_2_WORDS.test(text);
    return isLikely ? readRpc(text, structs, this.names.idOf, this.termOffset) : null;
  }
}

/** Unrelated text may have unbalanced brackets, which is no error. */
function structsOrNone(text: string): readonly Struct[] {
  try {
    return parseStructs(text);
  } catch (error) {
    if (error !== MALFORMED) throw error;
    return [];
  }
}

/** A structured logger may hold the whole line in a string. */
function wrappedLineIn(objects: readonly Struct[]): string | undefined {
  return objects.flatMap(({ fields }) => [...fields.values()].flat())
    .find((value): value is string => typeof value === "string" && value.includes("{") && FIGURE_2_WORDS.test(value));
}
