import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { longTest } from "../../long.ts";
import { freeAddresses } from "../../ports.ts";

longTest("a closed process ends although its HTTP clients have stalled", async () => {
  const [monitor, kv] = freeAddresses(2);
  const program = fileURLToPath(import.meta.resolve("./closing_program.ts"));
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", program, monitor, kv],
    stdin: "piped",
    stdout: "piped",
    signal: AbortSignal.timeout(60_000),
  }).spawn();
  for await (const _ of child.stdout) break;
  using clients = new DisposableStack();
  const send = async (address: string, text: string): Promise<Deno.Conn> => {
    const client = clients.use(await Deno.connect({ port: Number(address.split(":")[1]) }));
    await client.write(new TextEncoder().encode(text));
    return client;
  };
  for (const address of [monitor, kv]) {
    const head = `HTTP/1.1\r\nHost: ${address}\r\n`;
    for (const text of ["", "GET / HT", `PUT /status ${head}Content-Length: 9\r\n\r\nhalf`]) await send(address, text);
    const start = new Uint8Array(12);
    await (await send(address, `GET /backup ${head}\r\n`)).read(start);
    assertEquals(new TextDecoder().decode(start), "HTTP/1.1 200");
  }
  await child.stdin.close();
  assertEquals((await child.status).code, 0);
});
