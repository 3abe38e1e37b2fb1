// Converts between Redis replies and Lua values by Redis' rules: a command's reply becomes the result of `redis.call`,
// and a script's return value becomes its reply. Both directions are charged to the script.
import {
  bulk,
  double,
  error,
  forProtocol,
  integer,
  line,
  list,
  map,
  NIL,
  ONE,
  type Protocol,
  type RespReply,
  set,
  versioned,
  ZERO,
} from "../engine/reply.ts";
import { asLatin1, fromLatin1 } from "../engine/words.ts";
import { parseDouble } from "../engine/doubles.ts";
import { toLong } from "./arguments.ts";
import { meter } from "./meter.ts";
import { Table, type Value } from "./table.ts";

const MAX_DEPTH = 200;
/** The instructions that are charged for converting one value. */
const VALUE_COST = 10;
/** The memory of a reply object, and of one that holds a byte array. */
const REPLY_BYTES = 96;
const BULK_BYTES = 256;

/** The result of `redis.call`. */
export function toValue(anyProtocol: RespReply, protocol: Protocol): Value {
  const reply = forProtocol(anyProtocol, protocol);
  switch (reply.type) {
    case "Line":
      return Table.from({ ok: reply.text });
    case "Error":
      return Table.from({ err: reply.text });
    case "Integer":
      return Number(reply.value);
    case "Bulk":
    case "Verbatim": {
      meter.allocate(reply.bytes.length + 32);
      const string = asLatin1(reply.bytes);
      if (reply.type === "Bulk" || protocol === 2) return string;
      return Table.from({ verbatim_string: Table.from({ string, format: "txt" }) });
    }
    case "List":
    case "Map":
    case "Set": {
      meter.received(reply.items.length);
      const items = reply.items.map((item) => toValue(item, protocol));
      if (reply.type === "List" || protocol === 2) return Table.of(items);
      const table = new Table();
      if (reply.type === "Set") {
        for (const member of items) table.set(member, true);
        return Table.from({ set: table });
      }
      for (let i = 0; i < items.length; i += 2) table.set(items[i], items[i + 1]);
      return Table.from({ map: table });
    }
    case "Versioned":
      return Table.from({ double: parseDouble(reply.resp3.slice(1)) }); // Commands return no other RESP3 line.
    default:
      return protocol === 3 ? undefined : false;
  }
}

/** The reply for a script's return value. */
export function toReply(value: Value, protocol: Protocol, depth = 0): RespReply {
  meter.execute(VALUE_COST);
  meter.journal.keep(typeof value === "string" ? BULK_BYTES : REPLY_BYTES);
  if (typeof value === "string") return bulk(fromLatin1(chargeReplyText(value)));
  if (typeof value === "number") {
    const truncated = toLong(value);
    return integer(Number.isSafeInteger(truncated) ? truncated : BigInt(truncated));
  }
  if (typeof value === "boolean" && protocol === 3) return value ? versioned("#t", ONE) : versioned("#f", ZERO);
  if (!(value instanceof Table)) return value === true ? ONE : NIL;
  if (depth >= MAX_DEPTH) return error("ERR reached lua stack limit");
  const convert = (item: Value): RespReply => toReply(item, protocol, depth + 1);
  const typed = typedReply(value, convert);
  if (typed !== undefined) return typed;
  const items: RespReply[] = [];
  // The list ends at the first nil.
  for (let i = 1; value.get(i) !== undefined; i++) items.push(convert(value.get(i)));
  return list(items);
}

/** A table with one of these fields stands for a reply type that Lua lacks. */
function typedReply(table: Table, convert: (item: Value) => RespReply): RespReply | undefined {
  const message = table.get("err");
  if (typeof message === "string") return error(chargeReplyText(message));
  const status = table.get("ok");
  if (typeof status === "string") return line(chargeReplyText(status));
  const number = table.get("double");
  if (typeof number === "number") return double(number);
  const bigNumber = table.get("big_number");
  if (typeof bigNumber === "string") {
    const digits = bigNumber.replace(/[\r\n]/g, " ");
    return versioned(`(${digits}`, convert(digits));
  }
  const verbatim = table.get("verbatim_string");
  const text = verbatim instanceof Table ? verbatim.get("string") : undefined;
  if (typeof text === "string") return { type: "Verbatim", bytes: fromLatin1(chargeReplyText(text)) };
  const pairs = table.get("map");
  if (pairs instanceof Table) return map(pairs.entries().flat().map(convert));
  const members = table.get("set");
  return members instanceof Table ? set(members.entries().map(([key]) => convert(key))) : undefined;
}

function chargeReplyText(text: string): string {
  meter.allocate(4 * text.length, 0);
  meter.journal.keep(2 * text.length); // The reply, and its encoding for the client.
  return text;
}
