// `connect` in a process whose environment names a proxy.
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { runDeno } from "../../support/process.ts";
import { landingTest } from "../../support/tiers.ts";

const CONFIG = fileURLToPath(new URL("../../../deno.json", import.meta.url));

const PROGRAM = `
import { connect } from "@raftfold/raftfold/client";
const number = { encode: () => new Uint8Array([49]), decode: () => ({ _tag: "Right", right: 1 }) };
for (const url of Deno.args) {
  const client = connect({ nodes: [url], codec: { command: number, reply: number }, token: "secret" });
  await client.propose(1);
  client.close();
}`;

landingTest("connect sends no request for loopback to HTTP_PROXY", async () => {
  const served: string[] = [];
  const listen = (name: string) =>
    Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => (served.push(name), new Response("1")));
  await using proxy = listen("proxy");
  await using node = listen("node");
  const env = { HTTP_PROXY: `http://127.0.0.1:${proxy.addr.port}`, NO_PROXY: "a.invalid", no_proxy: "a.invalid" };
  const urls = ["127.0.0.1", "localhost"].map((host) => `http://${host}:${node.addr.port}`);
  for (const permissions of ["-N", "-NE"]) {
    const args = ["run", "-q", permissions, "--config", CONFIG, "-", ...urls];
    const { stderr } = await runDeno(args, { env, input: PROGRAM });
    assertEquals([served.splice(0), stderr], [["node", "node"], ""]);
  }
});
