// Parses and formats `host:port` addresses.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Address } from "../storage/storage.ts";

export { isHostName } from "../../../core/forming/addresses.ts";

/** A parsed address. */
export interface HostAndPort {
  /** A name, an IPv4 address, or an IPv6 address without brackets, which may have a zone: `fe80::1%eth0`. */
  readonly hostname: string;
  readonly port: number;
}

/** Host names have at most 253 characters. */
const MAX_LENGTH = 300;

/**
 * Parses `host:port`, or returns an error message on the left.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { parseAddress } from "./address.ts";
 *
 * assertEquals(parseAddress("[::1]:7001"), E.right({ hostname: "::1", port: 7001 }));
 * ```
 */
export function parseAddress(address: Address): Either<string, HostAndPort> {
  const found = address.length <= MAX_LENGTH ? HOST_AND_PORT.exec(address) : null;
  if (found === null) return E.left(`"${address.slice(0, MAX_LENGTH)}" is not host:port${bracketHint(address)}`);
  const port = Number(found[3]);
  if (port > 65_535) return E.left(`"${address}" has a port above 65535`);
  return E.right({ hostname: found[1] ?? found[2], port });
}

const HOST_AND_PORT = /^(?:\[([0-9a-fA-F:.]+(?:%[\w.-]+)?)\]|([^\s:[\]]+)):(\d{1,5})$/;

function bracketHint(address: string): string {
  const bare = /^([0-9a-f]*:[0-9a-f.]*:[0-9a-f:.]*(?:%[\w.-]+)?):(\d{1,5})$/i.exec(address.slice(0, MAX_LENGTH));
  return bare === null ? "" : `; put an IPv6 address in brackets: [${bare[1]}]:${bare[2]}`;
}

/** Parses an address that peers must be able to dial, which excludes port 0 and wildcard hosts. */
export function parseReachable(address: Address): Either<string, HostAndPort> {
  return pipe(
    parseAddress(address),
    E.filterOrElse(({ port }) => port > 0, () => `"${address}" must have a port other than 0`),
    E.filterOrElse(
      ({ hostname }) => !isWildcard(hostname),
      () => `"${address}" is a wildcard address, which cannot be dialed`,
    ),
  );
}

/** Formats `host:port`, with an IPv6 host in brackets. */
export function formatAddress({ hostname, port }: HostAndPort): Address {
  return hostname.includes(":") ? `[${hostname}]:${port}` : `${hostname}:${port}`;
}

export function isLoopback(hostname: string): boolean {
  return hostname === "localhost" || hostname === "::1" || /^127(\.\d{1,3}){3}$/.test(hostname);
}

/** Whether `hostname` stands for all interfaces. */
export function isWildcard(hostname: string): boolean {
  return hostname === "0.0.0.0" || hostname === "::";
}

/** Like `parseAddress`, without the reason for a failure. */
export function splitAddress(address: Address): Option<HostAndPort> {
  return O.fromEither(parseAddress(address));
}
