// Redis' `cjson` library, with its settings and error messages. `json_encode.ts` and `json_parser.ts` do the work.
import { BadArgument, type Library, type Task, TextBuilder } from "../arguments.ts";
import { JSON_NULL } from "../slot.ts";
import { unsupported } from "./base.ts";
import { DEFAULTS, type JsonState, MAX_DEPTH, setting } from "./json_options.ts";
import { encodeJson } from "./json_encode.ts";
import { JsonParser } from "./json_parser.ts";

export const CJSON: Library<JsonState> = {
  null: JSON_NULL,
  _NAME: "cjson",
  _VERSION: "2.1.0",
  new: unsupported("cjson.new"),
  *encode(args, { json = DEFAULTS }): Task {
    if (args.count !== 1) throw new BadArgument(1, "expected 1 argument");
    const result = new TextBuilder();
    yield* encodeJson(args.any(1), result, json, 1);
    return result.text;
  },
  decode(args, { json = DEFAULTS }) {
    if (args.count !== 1) throw new BadArgument(1, "expected 1 argument");
    return new JsonParser(args.scanned(1), json).document();
  },
  encode_max_depth: setting(["encodeDepth"], 1, MAX_DEPTH),
  decode_max_depth: setting(["decodeDepth"], 1, MAX_DEPTH),
  encode_number_precision: setting(["precision"], 1, 14),
  encode_invalid_numbers: setting(["encodeInvalid"]),
  decode_invalid_numbers: setting(["decodeInvalid"]),
  encode_sparse_array: setting(["convertSparse", "sparseRatio", "sparseSafe"]),
  encode_keep_buffer: setting(["keepBuffer"]),
};
