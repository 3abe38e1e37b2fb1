import { assertEquals } from "@std/assert";
import { decodeRefusal, encodeRefusal } from "../../../effects/runtime/transport/refusal.ts";

Deno.test("a refusal's code does not depend on its sentence", () => {
  const refusal = { code: "Outdated", node: 3, message: "Node 2 has lost its data" } as const;
  assertEquals(decodeRefusal(encodeRefusal(refusal)), refusal);
  for (const reason of [undefined, "TLS: unknown CA", "Refused. [Later 3]"]) {
    assertEquals(decodeRefusal(reason), undefined);
  }
});
