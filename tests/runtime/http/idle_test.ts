// A client whose machine has died never closes its connection.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { silentLogger, systemClock } from "../../../effects/mod.ts";
import { streamReply } from "../../../effects/runtime/http/reply.ts";
import { serveHttp } from "../../../effects/runtime/http/server.ts";
import { parseAddress } from "../../../effects/runtime/transport/address.ts";
import { right } from "../../support/either.ts";
import { waitFor } from "../../support/wait.ts";
import { landingTest } from "../../support/tiers.ts";

landingTest("abandoned connections are closed, but a download only after its end", async () => {
  const { readable, writable } = new TransformStream<string, string>();
  const download = streamReply(readable.pipeThrough(new TextEncoderStream()), {});
  const server = right(serveHttp(
    ({ url }) => Promise.resolve(url.endsWith("/backup") ? download : new Response("ok")),
    { clock: systemClock, idleMs: 1_000, listen: "127.0.0.1:0", logger: silentLogger, tls: undefined },
  ));
  const { hostname, port } = right(parseAddress(server.address));
  const send = (text: string): Socket => {
    const socket = connect(port, hostname).on("error", () => {}).resume();
    socket.write(text);
    return socket;
  };
  const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
  const writer = writable.getWriter();
  void writer.write("first");
  let received = "";
  // On a busy machine, a connection can expire before its request is read.
  const slow = await waitFor("the download to start", async () => {
    const socket = send(get("/backup")).on("data", (bytes) => received += bytes);
    await Promise.race([once(socket, "data"), once(socket, "close")]).catch(() => {});
    return received !== "" && socket;
  });

  const abandoned = ["", "GET /met", get("/metrics")].map(send);
  await waitFor("the abandoned connections to close", () => abandoned.every(({ closed }) => closed));
  assertEquals(slow.closed, false);
  await writer.write("last");
  await writer.close();
  await waitFor("the download's connection to close", () => slow.closed);
  assertStringIncludes(received, "last");
  await server.close();
});
