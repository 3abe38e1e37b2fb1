import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import {
  AccessPolicy,
  type AccessRequest,
  type AccessRules,
  PLAINTEXT_HEADER,
} from "../../../effects/runtime/http/access_policy.ts";
import { statusToken } from "../../../effects/runtime/http/status_token.ts";

const LOCAL = { remoteAddr: { transport: "tcp", hostname: "127.0.0.1" } };
const REMOTE = { remoteAddr: { transport: "tcp", hostname: "192.0.2.1" } };

function statusOf(
  authority: string,
  rules: Partial<AccessRules> = {},
  headers: HeadersInit = {},
  access: Partial<AccessRequest> = {},
): number {
  const server = { isLoopbackOnly: false, hasTls: false };
  const policy = new AccessPolicy({
    token: () => O.none,
    insecure: false,
    hosts: [],
    origins: [],
    ...server,
    ...rules,
  });
  const request = new Request("http://localhost/", { headers });
  const denied = policy.check({
    request,
    authority,
    connection: LOCAL,
    needed: "write",
    isConfidential: false,
    ...access,
  });
  return O.toUndefined(denied)?.status ?? 200;
}

describe("AccessPolicy", () => {
  it("serves loopback names in any spelling", () => {
    for (const host of ["localhost", "LocalHost.:80", "127.0.0.2:1", "[::1]:8001", "app.localhost"]) {
      assertEquals(statusOf(host), 200, host);
    }
  });

  it("refuses names that only resemble loopback", () => {
    for (
      const host of ["localhost.page.example", "127.0.0.1.page.example", "notlocalhost", "localhost:1@a.example", ""]
    ) {
      assertEquals(statusOf(host), 403, host);
    }
  });

  it("refuses a rebinding page although its request is same-origin", () => {
    const headers = { origin: "http://page.example", "sec-fetch-site": "same-origin" };
    assertEquals(statusOf("page.example", {}, headers), 403);
  });

  it("serves a same-origin page behind a proxy that rewrites Host", () => {
    const from = (site: string) => statusOf("127.0.0.1", {}, { origin: "https://app.example", "sec-fetch-site": site });
    assertEquals(["same-origin", "same-site", "cross-site"].map(from), [200, 403, 403]);
  });

  it("takes a proxy for local only if it names a local client", () => {
    const proxies: [string, string][] = [["via", "1.1 gateway"], ["x-forwarded-proto", "http"], [
      "forwarded",
      "host=shop.example",
    ]];
    for (const header of proxies) {
      assertEquals(statusOf("localhost", {}, [header]), 403, header[0]);
      assertEquals(statusOf("localhost", {}, [header, ["x-forwarded-for", "::1"]]), 200, header[0]);
    }
  });

  it("lets the hash of any token see the status, and nothing else", () => {
    const tokens = { token: () => O.some("full"), readToken: () => O.some("reader") };
    const statuses = (token: string): readonly number[] =>
      (["status", "read", "admin"] as const).map((needed) =>
        statusOf("localhost", tokens, { authorization: `Bearer ${statusToken(token)}` }, { needed })
      );
    assertEquals(["full", "reader", "other"].map(statuses), [[200, 401, 401], [200, 401, 401], [401, 401, 401]]);
  });

  it("matches listed hosts regardless of case and port", () => {
    const hosts = ["KV.example:80"];
    assertEquals([statusOf("kv.example:8001", { hosts }), statusOf("a.kv.example", { hosts })], [200, 403]);
    assertEquals(statusOf("kv.example", { hosts: ["*"] }), 200);
  });

  it("restricts an insecure node to IP addresses and the listed hosts, if any are listed", () => {
    const names = ["kv.example", "192.0.2.1:80", "[2001:db8::1]:80", "page.example"];
    assertEquals(names.map((name) => statusOf(name, { insecure: true })), [200, 200, 200, 200]);
    assertEquals(names.map((name) => statusOf(name, { insecure: true, hosts: ["kv.example"] })), [200, 200, 200, 403]);
  });

  it("refuses a client that a local proxy reports as remote, unless it has the token", () => {
    const rules = {};
    const remote: HeadersInit[] = [
      { "x-forwarded-for": "127.0.0.1, 192.0.2.1" },
      { "x-real-ip": "2001:db8::1" },
      { forwarded: 'proto=https;For="[2001:db8::1]:80"' },
    ];
    const local: HeadersInit[] = [{}, { "x-forwarded-for": "::ffff:127.0.0.1, ::1" }, { forwarded: 'for="[::1]:80"' }];
    assertEquals(remote.map((headers) => statusOf("localhost", rules, headers)), [403, 403, 403]);
    assertEquals(local.map((headers) => statusOf("localhost", rules, headers)), [200, 200, 200]);
    assertEquals(statusOf("localhost", { ...rules, insecure: true }, remote[0]), 200);
    const withToken = { "x-real-ip": "192.0.2.1", authorization: "Bearer secret" };
    assertEquals(statusOf("localhost", { ...rules, token: () => O.some("secret") }, withToken), 200);
  });

  it("keeps checking the Host of an insecure server on loopback", () => {
    assertEquals(statusOf("page.example", { insecure: true, isLoopbackOnly: true }), 403);
  });

  it("refuses a client whose address is unknown, but not one on a Unix socket", () => {
    const from = (connection: unknown) => statusOf("localhost", {}, {}, { connection });
    assertEquals([undefined, {}, { requestIP: () => null }, { incoming: { socket: {} } }].map(from), [
      403,
      403,
      403,
      403,
    ]);
    assertEquals(from({ remoteAddr: { transport: "unix", path: "/run/app" } }), 200);
  });

  it("answers probes that a local proxy forwards", () => {
    assertEquals(statusOf("localhost", {}, { "x-forwarded-for": "192.0.2.1" }, { needed: "none" }), 200);
  });

  it("sends a confidential response to another machine only over TLS, unless one side opts out", () => {
    const backup = (connection: unknown, headers: Record<string, string> = {}, rules: Partial<AccessRules> = {}) =>
      statusOf("a.example", { token: () => O.some("t"), ...rules }, { authorization: "Bearer t", ...headers }, {
        connection,
        isConfidential: true,
      });
    const proxied = { "x-forwarded-for": "192.0.2.1" };
    assertEquals([backup(LOCAL), backup(REMOTE), backup(LOCAL, proxied)], [200, 403, 403]);
    assertEquals([backup(REMOTE, {}, { hasTls: true }), backup(REMOTE, {}, { insecure: true })], [200, 200]);
    assertEquals(backup(REMOTE, { [PLAINTEXT_HEADER]: "true" }), 200);
    assertEquals(backup(LOCAL, { ...proxied, "x-forwarded-proto": "https" }), 200);
    assertEquals(backup(LOCAL, { forwarded: "for=192.0.2.1;proto=https" }), 200);
    assertEquals(backup(LOCAL, { ...proxied, "x-forwarded-proto": "https, http" }), 403);
    assertEquals(backup(REMOTE, { "x-forwarded-proto": "https" }), 403);
  });

  it("checks the token instead of the Host when there is one", () => {
    const rules = { token: () => O.some("secret") };
    assertEquals(statusOf("kv.example", rules, { authorization: "Bearer secret" }), 200);
    assertEquals(statusOf("localhost", rules), 401);
  });
});
