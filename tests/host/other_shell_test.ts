// The two shells have different storages, and the root exports both kinds.
import { assertRejects } from "@std/assert";
import { memoryHostStorage, memoryStorage, replicate, startHost, startNode } from "../../mod.ts";

Deno.test("a storage of the other shell is refused with the name of one that fits", async () => {
  const small = { id: 1, voters: [1], storage: memoryStorage() as never, send() {} };
  await assertRejects(() => startHost(small), TypeError, "memoryHostStorage()");
  const large = { id: 1, cluster: ["127.0.0.1:7001"], storage: memoryHostStorage() as never };
  await assertRejects(() => startNode(large as never), Error, "fileStorage(");
  await assertRejects(() => replicate(large, (count: number) => count, 0), Error, "fileStorage(");
});
