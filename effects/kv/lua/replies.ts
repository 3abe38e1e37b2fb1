// Converts between replies and Lua values, as Redis does.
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
import { asLatin1, fromLatin1, parseDouble } from "../engine/words.ts";
import { toLong } from "./arguments.ts";
import { meter } from "./meter.ts";
import { Table, type Value } from "./table.ts";

const MAX_DEPTH = 200;
const VALUE_COST = 10;
const REPLY_BYTES = 96;
const BULK_BYTES = 256;

/** The result of `redis.call`. */
export function toValue(general: RespReply, protocol: Protocol): Value {
  const reply = forProtocol(general, protocol);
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
      for (let i = 0; i < items.length; i++) table.set(items[i], reply.type === "Set" || items[++i]);
      return Table.from(reply.type === "Set" ? { set: table } : { map: table });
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
  if (typeof value === "string") return bulk(fromLatin1(charged(value)));
  if (typeof value === "number") {
    return integer(Number.isSafeInteger(toLong(value)) ? toLong(value) : BigInt(toLong(value)));
  }
  if (typeof value === "boolean" && protocol === 3) return value ? versioned("#t", ONE) : versioned("#f", ZERO);
  if (!(value instanceof Table)) return value === true ? ONE : NIL;
  if (depth >= MAX_DEPTH) return error("ERR reached lua stack limit");
  const convert = (item: Value): RespReply => toReply(item, protocol, depth + 1);
  const typed = typedReply(value, convert);
  if (typed !== undefined) return typed;
  const items: RespReply[] = [];
  for (let item; (item = value.get(items.length + 1)) !== undefined;) items.push(convert(item));
  return list(items);
}

/** A table with one of these fields stands for a reply type that Lua lacks. */
function typedReply(table: Table, convert: (item: Value) => RespReply): RespReply | undefined {
  const message = table.get("err");
  if (typeof message === "string") return error(charged(message));
  const status = table.get("ok");
  if (typeof status === "string") return line(charged(status));
  const number = table.get("double");
  if (typeof number === "number") return double(number);
  const bigNumber = table.get("big_number");
  if (typeof bigNumber === "string") {
    const digits = bigNumber.replace(/[\r\n]/g, " ");
    return versioned(`(${digits}`, convert(digits));
  }
  const verbatim = table.get("verbatim_string");
  const text = verbatim instanceof Table ? verbatim.get("string") : undefined;
  if (typeof text === "string") return { type: "Verbatim", bytes: fromLatin1(charged(text)) };
  const pairs = table.get("map");
  if (pairs instanceof Table) return map(pairs.entries().flat().map(convert));
  const members = table.get("set");
  return members instanceof Table ? set(members.entries().map(([key]) => convert(key))) : undefined;
}

function charged(text: string): string {
  meter.allocate(4 * text.length, 0);
  meter.journal.keep(2 * text.length); // The reply, and its encoding for the client.
  return text;
}
