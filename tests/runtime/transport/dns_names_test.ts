// Extracting DNS names from certificates.
import { Buffer } from "node:buffer";
import { assertEquals, assertLessOrEqual } from "@std/assert";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { dnsNames } from "../../../effects/runtime/transport/tls/der.ts";
import { makeAuthority, makeCertificate } from "./certificates.ts";
import { times } from "../../support/times.ts";

const authority = makeAuthority("an authority");

function der(names: readonly string[]): Uint8Array {
  const { cert } = makeCertificate(authority, names);
  return Buffer.from(cert.replaceAll(/-----.*-----|\n/g, ""), "base64");
}

Deno.test("a certificate's DNS names are extracted verbatim", () => {
  for (const names of [["node-1.raftfold"], ["a", "x, DNS:node-2.raftfold"], ["*.raftfold", "b".repeat(300)]]) {
    assertEquals(dnsNames(der(names)), names);
  }
});

Deno.test("a corrupt certificate never yields extra DNS names", () => {
  const good = der(["node-1.raftfold"]);
  const random = seededRandom(5);
  for (let length = 0; length < good.length; length++) assertEquals(dnsNames(good.subarray(0, length)), []);
  for (let round = 0; round < times(20_000); round++) {
    const damaged = good.slice();
    damaged[Math.floor(random.next() * good.length)] = Math.floor(random.next() * 256);
    assertLessOrEqual(dnsNames(damaged).length, 1);
    dnsNames(Uint8Array.from({ length: 60 }, () => Math.floor(random.next() * 256)));
  }
});
