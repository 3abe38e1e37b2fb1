/** The listener for Node and Bun, run on Deno's `node:net`. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Acceptor, NodeListener } from "../../../effects/kv/redis/server.ts";
import { writeAll } from "../../../effects/kv/redis/socket.ts";
import { left, right } from "../../either.ts";
import { testsThatNeed } from "../../permissions.ts";
import { FakeNode } from "./fake_node.ts";
import { bytes, characters, MemoryLogger } from "./test_client.ts";

testsThatNeed("net")(
  "NodeListener accepts connections, which are read in parts and written after their end",
  async () => {
    const listener = new NodeListener({ hostname: "127.0.0.1", port: 0 });
    await listener.listening;
    const client = await Deno.connect(listener.addr);
    await client.write(bytes("request"));
    await client.closeWrite();

    const socket = await listener.accept();
    const read: string[] = [];
    const into = new Uint8Array(4);
    for (let count = await socket.read(into); count !== null; count = await socket.read(into)) {
      read.push(characters(into.subarray(0, count)));
    }
    assertEquals(read.join(""), "request");
    await writeAll(socket, bytes("reply"));
    await socket.closeWrite();
    assertEquals(await new Response(client.readable).text(), "reply");
    socket.close();

    const next = listener.accept();
    listener.close();
    await assertRejects(() => next);
  },
);

testsThatNeed("net")("a server on a NodeListener reports a bind failure and closes", async () => {
  const logger = new MemoryLogger();
  const start = (port: number): Acceptor => {
    const at = { hostname: "127.0.0.1", port };
    return new Acceptor(new NodeListener(at), { listen: `127.0.0.1:${port}`, node: new FakeNode(), logger });
  };
  const first = start(0);
  const address = right(await first.listening);
  assertEquals(address, first.address);
  const second = start(Number(address.split(":")[1]));
  const { message } = left(await second.listening);
  assertStringIncludes(message, `Cannot listen on ${address}: `);
  await second.close();
  assertEquals(logger.lines, [`error: ${message}`]);
  await first.close();

  const third = start(0); // closed before it listens
  await third.close();
  right(await third.listening);
});
