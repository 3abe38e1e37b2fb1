/** CORS and the Host and Origin checks. */
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { assertProblem, exchange, serverTest, type Subject } from "./client.ts";
import { ENDPOINTS } from "../../../effects/kv/http/routes.ts";

const SHOP = "https://shop.example";

function preflight({ ask }: Subject, origin: string): Promise<Response> {
  return ask("OPTIONS", "/raw/default/a", { headers: { origin, "access-control-request-method": "PUT" } });
}

function allowed({ headers }: Response): string | null {
  return headers.get("access-control-allow-origin");
}

serverTest("cross-origin requests are refused by default", async (subject) => {
  const refused = await preflight(subject, SHOP);
  assertEquals(allowed(refused), null);
  await assertProblem(refused, 403, "Forbidden");
  await assertProblem(await subject.ask("PUT", "/raw/default/a", { headers: { origin: SHOP } }), 403, "Forbidden");
  assertEquals(subject.node.asked, []);
});

serverTest("an allowed origin can send authenticated requests and read every response", async (subject) => {
  const { ask } = subject;
  const { status, headers } = await preflight(subject, SHOP);
  assertEquals([status, headers.get("access-control-allow-origin")], [204, SHOP]);
  assertEquals(headers.get("access-control-allow-methods"), "DELETE, GET, HEAD, POST, PUT");
  for (const name of ["authorization", "content-type", "idempotency-key", "if-match", "if-none-match"]) {
    assertEquals(headers.get("access-control-allow-headers")?.split(", ").includes(name), true, name);
  }
  const authorization = "Bearer secret";
  const put = await ask("PUT", "/raw/default/a", { body: "1", headers: { origin: SHOP, authorization } });
  assertEquals([put.status, allowed(put), put.headers.get("vary")], [204, SHOP, "origin"]);
  const refused = await ask("GET", "/raw/default/a", { headers: { origin: SHOP } });
  assertEquals(allowed(refused), SHOP);
  await assertProblem(refused, 401, "Unauthorized");
  const events = await ask("GET", "/watch", { headers: { origin: SHOP, authorization } });
  assertEquals([events.headers.get("content-type"), allowed(events)], ["text/event-stream", SHOP]);
  await events.body?.cancel();
}, { origins: ["https://other.example", SHOP], token: () => O.some("secret") });

serverTest("origins that are not listed get no CORS headers", async (subject) => {
  for (const origin of ["https://evil.example", "http://shop.example", "null"]) {
    const refused = await preflight(subject, origin);
    assertEquals([allowed(refused), refused.headers.get("vary")], [null, "origin"]);
    await refused.body?.cancel();
  }
}, { origins: [SHOP] });

serverTest("* allows every origin", async (subject) => {
  assertEquals(allowed(await preflight(subject, SHOP)), SHOP);
}, { origins: ["*"] });

async function statusFor({ server }: Subject, path: string, host: string): Promise<number> {
  const response = await exchange(server, `GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
  return Number(response.split(" ")[1]);
}

serverTest("without a token, every route refuses a Host that is not listed", async (subject) => {
  for (const { route } of ENDPOINTS) {
    assertEquals(await statusFor(subject, route.replace(/[{}]/g, ""), "page.example:8001"), 403, route);
  }
  assertEquals(await statusFor(subject, "/status", "kv.example:8001"), 200);
}, { hosts: ["kv.example"] });
