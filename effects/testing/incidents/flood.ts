/**
 * Overloads a node by pipelining writes without waiting for replies.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { orThrow, Problem } from "../../runtime/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { parseAddress } from "../../runtime/transport/address.ts";

/** Enough connections to fill every queue of a node. */
const CLIENTS = 40;
/** Requests per socket write. */
const REQUESTS_PER_WRITE = 500;

/** Floods the node whose Redis port is `address` for `ms` milliseconds. */
export async function flood(address: Address, ms: number): Promise<void> {
  const at = orThrow(pipe(parseAddress(address), E.mapLeft((why) => new Problem(why))));
  await Promise.all(Array.from({ length: CLIENTS }, async (_, client) => {
    const connection = await Deno.connect(at);
    setTimeout(() => connection.close(), ms); // which ends what follows
    await Promise.allSettled([writeForever(connection, encodeRequests(client)), drain(connection)]);
  }));
}

async function writeForever(connection: Deno.Conn, bytes: Uint8Array): Promise<never> {
  for (let at = 0;; at %= bytes.length) at += await connection.write(bytes.subarray(at));
}

async function drain(connection: Deno.Conn): Promise<void> {
  const buffer = new Uint8Array(65_536);
  while (await connection.read(buffer) !== null);
}

function encodeRequests(client: number): Uint8Array {
  const words = ["SET", `flood-${client}`, "x".repeat(32)];
  const request = `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
  return new TextEncoder().encode(request.repeat(REQUESTS_PER_WRITE));
}
