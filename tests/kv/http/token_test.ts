import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { assertProblem, serverTest } from "./client.ts";

const paths: readonly [method: string, path: string][] = [
  ["GET", "/raw/default/a"],
  ["PUT", "/raw/default/a"],
  ["DELETE", "/raw/default/a"],
  ["GET", "/raw/default"],
  ["GET", "/kv/a"],
  ["PUT", "/kv/a"],
  ["DELETE", "/kv/a"],
  ["GET", "/"],
  ["GET", "/cluster"],
  ["POST", "/time/reset"],
  ["GET", "/status"],
  ["GET", "/diagnosis"],
  ["HEAD", "/status"],
  ["GET", "/members"],
  ["POST", "/members"],
  ["DELETE", "/members/2"],
  ["POST", "/transfer"],
  ["POST", "/transaction"],
  ["GET", "/metrics"],
  ["GET", "/backup"],
  ["GET", "/watch"],
  ["GET", "/nowhere"],
  ["PATCH", "/raw/default/a"],
];

let token: Option<string> = O.none;

serverTest("every route except the probes requires the token", async ({ ask, node }) => {
  token = O.some("secret");
  const wrong: readonly HeadersInit[] = [{}, { authorization: "Bearer wrong!" }, { authorization: "Bearer " }];
  for (const headers of wrong) {
    for (const [method, path] of paths) {
      const response = await ask(method, path, { headers });
      assertEquals(response.headers.get("www-authenticate"), 'Bearer realm="raftfold"');
      if (method === "HEAD") assertEquals([response.status, await response.text()], [401, ""]);
      else await assertProblem(response, 401, "Unauthorized");
    }
  }
  assertEquals(node.asked, []);
  for (const path of ["/health", "/leader"]) assertEquals((await (await ask("GET", path)).json()).term, 7);
  const response = await ask("GET", "/status", { headers: { authorization: "Bearer secret" } });
  assertEquals([response.status, (await response.json()).id], [200, 1]);
}, { token: () => token });

serverTest("a rotated token applies from the next request", async ({ ask }) => {
  const statusWith = async (given: string): Promise<number> => {
    const response = await ask("GET", "/status", { headers: { authorization: `Bearer ${given}` } });
    await response.body?.cancel();
    return response.status;
  };
  token = O.some("old");
  assertEquals([await statusWith("old"), await statusWith("new")], [200, 401]);
  token = O.some("new");
  assertEquals([await statusWith("old"), await statusWith("new")], [401, 200]);
  token = O.some("");
  assertEquals([await statusWith(""), await statusWith("new")], [401, 401]);
  token = O.none;
  assertEquals(await statusWith("any"), 200);
}, { token: () => token });
