/**
 * The binary encoding of a data directory's identity.
 *
 * @module
 */
import { crc32 } from "node:zlib";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Reader } from "../wire/reader.ts";
import { encode, type Writer } from "../wire/writer.ts";
import type { Identity } from "./storage.ts";

export function writeIdentity(writer: Writer, { cluster, id, incarnation, members }: Identity): void {
  writer.string(cluster);
  writer.varint(id);
  writer.string(incarnation);
  writer.varint(members.size);
  for (const [member, address] of members) {
    writer.varint(member);
    writer.string(address);
  }
}

export function readIdentity(reader: Reader): Identity {
  const [cluster, id, incarnation] = [reader.string(), reader.varint(), reader.string()];
  const members = Array.from({ length: reader.count() }, () => [reader.varint(), reader.string()] as const);
  return { cluster, id, incarnation, members: new Map(members) };
}

/** A CRC-32 of the identity, used to detect segments copied from another node. 0 if there is no identity. */
export function fingerprint(identity: Option<Identity>): number {
  return O.isNone(identity) ? 0 : crc32(encode(identity.value, writeIdentity));
}
