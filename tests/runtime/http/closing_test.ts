import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { longTest } from "../../long.ts";
import { freeAddresses } from "../../ports.ts";

type Send = (address: string, text: string) => Promise<Deno.Conn>;

/** Starts the program, lets `stall` connect its clients, and asserts that the program ends when it is closed. */
async function assertEnds(monitor: string, kv: string, stall: (send: Send) => Promise<void>): Promise<void> {
  const program = fileURLToPath(import.meta.resolve("./closing_program.ts"));
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", program, monitor, kv],
    stdin: "piped",
    stdout: "piped",
    signal: AbortSignal.timeout(60_000),
  }).spawn();
  for await (const _ of child.stdout) break;
  using clients = new DisposableStack();
  await stall(async (address, text) => {
    const [hostname, port] = address.split(":");
    const client = clients.use(await Deno.connect({ hostname, port: Number(port) }));
    await client.write(new TextEncoder().encode(text));
    return client;
  });
  await child.stdin.close();
  assertEquals((await child.status).code, 0);
}

longTest("a closed process ends although its HTTP clients have stalled", async () => {
  const [monitor, kv] = freeAddresses(2);
  await assertEnds(monitor, kv, async (send) => {
    for (const address of [monitor, kv]) {
      const head = `HTTP/1.1\r\nHost: ${address}\r\n`;
      for (const text of ["", "GET / HT", `PUT /status ${head}Content-Length: 9\r\n\r\nhalf`]) {
        await send(address, text);
      }
      const start = new Uint8Array(12);
      await (await send(address, `GET /backup ${head}\r\n`)).read(start);
      assertEquals(new TextDecoder().decode(start), "HTTP/1.1 200");
    }
  });
});

longTest("a closed process ends although an upload has stalled", async () => {
  const [monitor, kv] = freeAddresses(2);
  await assertEnds(monitor, kv, async (send) => {
    await send(kv, `PUT /raw/default/a HTTP/1.1\r\nHost: ${kv}\r\nContent-Length: 9\r\n\r\nhalf`);
    // The reply to a later request shows that the upload has arrived.
    await (await send(kv, `GET /status HTTP/1.1\r\nHost: ${kv}\r\n\r\n`)).read(new Uint8Array(1));
  });
});

longTest("a closed process ends although clients of its monitor on a host name have stalled", async () => {
  const [address, kv] = freeAddresses(2);
  const monitor = address.replace("127.0.0.1", "localhost");
  await assertEnds(monitor, kv, async (send) => {
    const head = `HTTP/1.1\r\nHost: ${monitor}\r\n`;
    for (const text of [`GET /metrics ${head}\r\n`.repeat(800), `PUT /status ${head}Content-Length: 9\r\n\r\nhalf`]) {
      await (await send(monitor, text)).read(new Uint8Array(1));
    }
  });
});
