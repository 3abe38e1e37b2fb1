// An embedded server does not offer its data to the network by default.
import { assertEquals, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { checkExposure } from "../../../effects/kv/exposure.ts";
import { httpServer, respServer } from "../../../effects/kv/mod.ts";
import { left } from "../../support/either.ts";
import { FakeNode } from "../fake_node.ts";

Deno.test("a server refuses an address other than loopback without a secret, before it listens", () => {
  const options = { node: new FakeNode(), clock: systemClock, listen: "0.0.0.0:0" };
  assertStringIncludes(left(httpServer(options)).message, "Set `token`");
  assertStringIncludes(left(httpServer({ ...options, token: () => O.none })).message, "Set `token`");
  assertStringIncludes(left(respServer(options)).message, "Set `password`");
});

Deno.test("loopback, a secret or insecure allows the address", () => {
  const allowed = [
    checkExposure({ listen: "localhost:1" }, "token", undefined),
    checkExposure({ listen: "0.0.0.0:1" }, "token", () => O.some("secret")),
    checkExposure({ listen: "0.0.0.0:1", insecure: true }, "token", undefined),
  ];
  assertEquals(allowed.map(E.isRight), [true, true, true]);
});
