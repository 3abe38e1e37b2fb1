// The listener for TLS, and for Node and Bun, run on Deno's `node:net`.
import { assertEquals, assertLess, assertRejects, assertStringIncludes } from "@std/assert";
import { NodeListener } from "../../../effects/kv/redis/listener.ts";
import { Acceptor, respServer } from "../../../effects/kv/redis/server.ts";
import { writeAll } from "../../../effects/kv/redis/socket.ts";
import { left, right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { makeAuthority, makeCertificate } from "../../runtime/transport/certificates.ts";
import { FakeNode } from "../fake_node.ts";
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

testsThatNeed("net")(
  "a server on port 0 starts although another program takes each port that becomes free",
  async () => {
    const { listen } = Deno;
    using stack = new DisposableStack();
    stack.defer(() => void (Deno.listen = listen));
    Deno.listen =
      ((options: Deno.TcpListenOptions) => ({ addr: stack.use(listen(options)).addr, close() {} })) as never;
    const server = right(respServer({ listen: "127.0.0.1:0", node: new FakeNode(), logger: new MemoryLogger() }));
    const { address } = server; // it is known at once
    const listening = await server.listening;
    await server.close();
    assertEquals(right(listening), address);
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

async function tlsPair() {
  const authority = makeAuthority("CA");
  const { cert, key } = makeCertificate(authority, ["localhost"]);
  const listener = new NodeListener({ hostname: "127.0.0.1", port: 0 }, { certificate: cert, key });
  await listener.listening;
  const client = await Deno.startTls(await Deno.connect(listener.addr), {
    hostname: "localhost",
    caCerts: [authority.pem],
  });
  await client.handshake();
  const socket = await listener.accept();
  listener.close();
  return { client, socket };
}

releaseTest("a TLS client cannot send much more than the server reads, and its end is noticed", async () => {
  const { client, socket } = await tlsPair();
  const [chunk, into, total] = [new Uint8Array(1 << 20), new Uint8Array(65_536), 96 << 20];
  let [sent, received] = [0, 0];
  const sending = (async () => {
    for (; sent < total; sent += chunk.length) await writeAll(client, chunk);
    await client.closeWrite();
  })();
  try {
    for (const end of [1, 4 << 20, total]) {
      while (received < end) received += await socket.read(into) ?? Infinity;
      for (let before = -1; before !== sent;) {
        before = sent;
        await new Promise((resolve) => setTimeout(resolve, 300));
      }
      assertLess(sent - received, 64 << 20); // More than the kernel's buffers hold.
    }
    assertEquals([received, await socket.read(into)], [total, null]);
  } finally {
    socket.close();
    await sending.catch(() => {});
    client.close();
  }
});

landingTest("a write fails if the TLS client disconnects before it has been sent", async () => {
  const { client, socket } = await tlsPair();
  const writing = socket.write(new Uint8Array(64 << 20));
  await client.read(new Uint8Array(1));
  client.close();
  await assertRejects(() => writing);
  socket.close();
});
