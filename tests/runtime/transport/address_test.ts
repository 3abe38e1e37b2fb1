/** Address parsing. */
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { formatAddress, parseAddress } from "../../../effects/runtime/transport/address.ts";

Deno.test("parseAddress() accepts names, IPv4, and IPv6 with an optional zone", () => {
  for (
    const address of ["node-1.example:7001", "127.0.0.1:0", "[::1]:7001", "[fe80::1%eth0]:7001", "[fe80::1%br-lan.5]:1"]
  ) {
    const parts = parseAddress(address);
    assertEquals(E.isRight(parts) && formatAddress(parts.right), address);
  }
});

Deno.test("parseAddress() suggests brackets for a bare IPv6 address", () => {
  const hints: Record<string, string> = {
    "::1:7001": "[::1]:7001",
    "fe80::1%eth0:7001": "[fe80::1%eth0]:7001",
    "2001:db8::10:443": "[2001:db8::10]:443",
  };
  for (const [address, right] of Object.entries(hints)) {
    const why = `"${address}" is not host:port; put an IPv6 address in brackets: ${right}`;
    assertEquals(parseAddress(address), E.left(why));
  }
  for (const address of ["", "a", "a:", ":1", "a:b:1", "[::1]", "[fe80::1%]:1", "[a%b]:x"]) {
    assertEquals(parseAddress(address), E.left(`"${address}" is not host:port`));
  }
});
