// `XADD` and `XSETID`, the commands that advance a stream's last id. The checks are in Redis' order, which decides the
// error of a request with several faults.
import type { Bytes } from "../../../core/entry.ts";
import type { Args, Context } from "../engine/context.ts";
import { fail, FAILURES, wrongArity } from "../engine/errors.ts";
import { bulk, NIL, OK, type RespReply } from "../engine/reply.ts";
import { isWord } from "../engine/words.ts";
import { int64, keyword, parseOptions } from "./parse.ts";
import { decodeId, encodeId, formatId, MAX_ID, parseId } from "./stream_ids.ts";
import { counter, encodeFields, ENTRIES_ADDED, LAST_ID, MAX_DELETED_ID } from "./stream_storage.ts";
import { checkTrimOptions, readTrimOption, trim, type TrimOptions } from "./stream_trim.ts";

/** `XADD`. */
export function add(context: Context, args: Args): RespReply {
  const { trimOptions, creates, rest } = parseAddOptions(args);
  const [idWord, ...fields] = rest;
  if (idWord === undefined) fail(wrongArity("xadd"));
  const requested = parseRequestedId(idWord, context.space.time);
  if (fields.length === 0 || fields.length % 2 !== 0) fail(wrongArity("xadd"));
  if (requested.form === "explicit" && requested.id === 0n) fail("The ID specified in XADD must be greater than 0-0");

  const stream = context.findOrCreate(args[0], "stream");
  if (!stream.exists && !creates) return NIL;
  const id = chooseId(requested, counter(stream, LAST_ID));
  const key = encodeId(id);
  stream.tree.put(key, encodeFields(fields));
  stream.secondary.put(LAST_ID, key);
  stream.secondary.put(ENTRIES_ADDED, encodeId(counter(stream, ENTRIES_ADDED) + 1n));
  stream.changed("xadd");
  trim(stream, trimOptions);
  return bulk(formatId(id));
}

interface AddOptions {
  readonly trimOptions: TrimOptions;
  /** False with `NOMKSTREAM`. */
  readonly creates: boolean;
  /** The arguments after the options: the id and the fields. */
  readonly rest: Args;
}

/** Parses the options that follow the key, up to the first word that is not an option. */
function parseAddOptions(args: Args): AddOptions {
  const trimOptions: TrimOptions = { isApproximate: false };
  let creates = true;
  let at = 1;
  while (at < args.length) {
    if (isWord(args[at], "nomkstream")) {
      creates = false;
      at++;
      continue;
    }
    const next = readTrimOption(args, at, trimOptions);
    if (next === undefined) break;
    at = next;
  }
  checkTrimOptions(trimOptions, "xadd");
  return { trimOptions, creates, rest: args.slice(at) };
}

/** The id argument of `XADD`: `*`, `time-*`, or an explicit id. */
interface RequestedId {
  readonly form: "automatic" | "timeOnly" | "explicit";
  /** The lowest id that the entry may get. The upper 64 bits are the time, and the lower 64 the sequence number. */
  readonly id: bigint;
}

function parseRequestedId(word: Bytes, now: number): RequestedId {
  if (isWord(word, "*")) return { form: "automatic", id: BigInt(Math.floor(now)) << 64n };
  if (/^\d+-\*$/.test(keyword(word))) return { form: "timeOnly", id: parseId(word.subarray(0, -"-*".length)) };
  return { form: "explicit", id: parseId(word) };
}

/** The id of the new entry, which must be greater than the stream's `last` id. */
function chooseId({ form, id }: RequestedId, last: bigint): bigint {
  if (last === MAX_ID) fail("The stream has exhausted the last possible ID, unable to add more items");
  if (id > last) return id;
  const successor = last + 1n;
  const hasRequestedTime = (successor >> 64n) === (id >> 64n);
  if (form === "automatic" || (form === "timeOnly" && hasRequestedTime)) return successor;
  return fail("The ID specified in XADD is equal or smaller than the target stream top item");
}

/** `XSETID`. */
export function setId(context: Context, [key, word, ...words]: Args): RespReply {
  const id = parseId(word);
  let added: bigint | undefined;
  let maxDeleted = 0n;
  parseOptions(words, {
    entriesadded: (count) => {
      added = int64(count);
      if (added < 0n) fail("entries_added must be positive");
    },
    maxdeletedid: (other) => {
      maxDeleted = parseId(other);
      if (maxDeleted > id) {
        fail("The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
    },
  });
  const stream = context.find(key, "stream");
  const { exists, secondary, size, tree } = stream;
  if (!exists) fail(FAILURES.NoKey);
  if (id < counter(stream, MAX_DELETED_ID)) {
    fail("The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  if (size > 0 && id < decodeId(tree.at(size - 1).key)) {
    fail("The ID specified in XSETID is smaller than the target stream top item");
  }
  if (added !== undefined && added < size) {
    fail("The entries_added specified in XSETID is smaller than the target stream length");
  }
  secondary.put(LAST_ID, encodeId(id));
  if (added !== undefined) secondary.put(ENTRIES_ADDED, encodeId(added));
  if (maxDeleted > 0n) secondary.put(MAX_DELETED_ID, encodeId(maxDeleted));
  stream.changed("xsetid");
  return OK;
}
