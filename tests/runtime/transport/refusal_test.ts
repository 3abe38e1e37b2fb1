import { assertEquals } from "@std/assert";
import { decodeRefusal, encodeRefusal } from "../../../effects/runtime/transport/refusal.ts";

Deno.test("a refusal's code does not depend on its sentence", () => {
  const refusal = { code: "Outdated", node: 3, message: "Node 2 has lost its data" } as const;
  assertEquals(decodeRefusal(encodeRefusal(refusal)), refusal);
  for (const reason of [undefined, "TLS: unknown CA", "Refused. [Later 3]"]) {
    assertEquals(decodeRefusal(reason), undefined);
  }
});

Deno.test("the refusals of older releases are recognized by their sentences", () => {
  const decoded = [
    "Node 2 has lost its data, or a second node uses its id.",
    "The data of node 3 is older than it was: an old copy of its data directory was restored",
    "Node 4 supports application version 1, but the cluster requires 2.",
    "This node is still in discovery and has no id yet.",
  ].map(decodeRefusal).map((refusal) => `${refusal?.code} ${refusal?.node}`);
  assertEquals(decoded, ["LostData 2", "RolledBack 3", "Outdated 4", "Discovering 0"]);
});
