// The undocumented move of a connection to a socket with `onread`, and what happens where it is not possible.
import { assert, assertEquals } from "@std/assert";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { SizedReads } from "../../../effects/kv/redis/sized_reads.ts";
import { testsThatNeed } from "../../support/permissions.ts";

testsThatNeed("net")("an adopted connection begins with a small read, and delivers all its input", async () => {
  const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").end("x".repeat(200_000));
  const [accepted] = await once(server, "connection");
  const sizes: number[] = [];
  const reader = { received: ({ length }: Uint8Array) => sizes.push(length) > 0, wanted: () => 0 };
  const socket = new SizedReads().adopt(accepted, {}, reader);
  assertEquals(socket.remoteAddress, "127.0.0.1");
  await Promise.all([once(socket.resume(), "close"), once(client.resume(), "close")]);
  assert(sizes[0] <= 4_096, `the first read had ${sizes[0]} bytes`);
  assertEquals(sizes.reduce((sum, size) => sum + size), 200_000);
  await new Promise((resolve) => server.close(resolve));
});

Deno.test("a socket without the expected handle stays as it is", () => {
  const socket = new Socket();
  const adopted = new SizedReads().adopt(socket, {}, { received: () => true, wanted: () => 0 });
  assertEquals([adopted === socket, socket.destroyed], [true, false]);
});
