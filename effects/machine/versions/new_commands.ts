// Tells whether a command needs a newer version of the machine than the one in force.
import type { Bytes } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import type { Codec } from "../codec.ts";
import { decodeValue } from "../values/decode.ts";
import { encodeValue } from "../values/encode.ts";

/** A command with more fields than this is probably a table with keys of its users, and each probe decodes all of it. */
const MAX_PROBES = 200;

/** False for a command that the newest codec refuses too, because that is invalid. */
export function isNewCommand(command: unknown, old: Codec<unknown>, newest: Codec<unknown>): boolean {
  const data = O.toNullable(O.tryCatch(() => newest.encode(command)));
  if (data === null || !accepts(newest, data)) return false;
  return !accepts(old, data) || (newest.mediaType === "application/json" && hasNewField(data, old, newest));
}

function accepts(codec: Codec<unknown>, data: Bytes): boolean {
  return O.toNullable(O.tryCatch(() => codec.decode(data)))?._tag === "Right";
}

/**
 * Validators let unknown fields pass, which the old rules would then ignore in silence. A field is new if only the newest
 * codec objects to a nonsensical value in it. That misses a field which may have any value.
 */
function hasNewField(data: Bytes, old: Codec<unknown>, newest: Codec<unknown>): boolean {
  const root = O.toNullable(O.tryCatch(() => decodeValue(data)));
  const visited = new Set<object>();
  const probed = new Set<string>();
  const isNew = (fields: Record<string, unknown>, key: string): boolean => {
    const original = fields[key];
    fields[key] = Array.isArray(original) ? { "": [] } : [[]];
    const probe = encodeValue(root, { name: "command", advice: "" });
    fields[key] = original;
    return accepts(old, probe) && !accepts(newest, probe);
  };
  const visit = (value: unknown, path: string): boolean => {
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || visited.has(value)) return false;
    visited.add(value);
    if (Array.isArray(value)) return value.some((item) => visit(item, `${path}[]`));
    const fields = value as Record<string, unknown>;
    return Object.keys(fields).some((key) => {
      const inner = `${path}.${key}`;
      const isFirst = !probed.has(inner) && probed.size < MAX_PROBES;
      if (isFirst) probed.add(inner);
      return (isFirst && isNew(fields, key)) || visit(fields[key], inner);
    });
  };
  return visit(root, "");
}
