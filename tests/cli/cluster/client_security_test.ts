/** TLS and the three tokens on the client ports of `serve`. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { fetchFromNode } from "../../../effects/cli/cluster/client_token.ts";
import { ENDPOINTS } from "../../../effects/kv/http/routes.ts";
import { clientSecurity, type RaftKvNode } from "../../../effects/kv/serve/raftkv_node.ts";
import type { RaftKvSettings } from "../../../effects/kv/serve/settings.ts";
import { httpServer, respServer } from "../../../effects/kv/mod.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { rightsOf } from "../../../effects/runtime/http/token.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { ReplyError } from "../../../effects/testing/processes/resp_reply.ts";
import { right } from "../../support/either.ts";
import { type Authority, makeAuthority, makeCertificate } from "../../runtime/transport/certificates.ts";
import { httpOf, inWorld, leaderOf, type World } from "./world.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

const portOf = (address: string | undefined): number => Number(address?.split(":")[1]);

/** Returns the code of each error reply, and "ok" for any other reply. */
async function askOverTls(address: string | undefined, { pem }: Authority, ...requests: string[]): Promise<string> {
  const socket = await Deno.connectTls({ hostname: "localhost", port: portOf(address), caCerts: [pem] });
  const [client, codes] = [new RespClient(socket, systemClock), [] as string[]];
  for (const request of requests) {
    const outcome = await client.ask(request.split(" "), 10_000);
    codes.push(
      outcome.type !== "Reply" ? outcome.type : outcome.reply instanceof ReplyError ? outcome.reply.kind : "ok",
    );
  }
  await client.close();
  return codes.join(" ");
}

async function writeCertificate(world: World, authority: Authority) {
  const files = {
    clientTlsCa: world.path("ca.pem"),
    clientTlsCert: world.path("cert.pem"),
    clientTlsKey: world.path("key.pem"),
  };
  const { cert, key } = makeCertificate(authority, ["localhost"]);
  await Deno.writeTextFile(files.clientTlsCa, authority.pem);
  await Deno.writeTextFile(files.clientTlsCert, cert);
  await Deno.writeTextFile(files.clientTlsKey, key);
  return files;
}

async function startSecured(world: World, authority: Authority): Promise<RaftKvNode> {
  for (const name of ["writer", "reader", "admin"]) await Deno.writeTextFile(world.path(name), name);
  const server = await world.start({
    ...{ id: "1", cluster: world.cluster(1), store: "memory" },
    ...{ tokenFile: world.path("writer"), readTokenFile: world.path("reader"), adminTokenFile: world.path("admin") },
    ...await writeCertificate(world, authority),
  });
  return await leaderOf([server]);
}

releaseTest(
  "over TLS, each token has its own rights in Redis commands",
  inWorld(async (world) => {
    const authority = makeAuthority("clients");
    const resp = O.toUndefined((await startSecured(world, authority)).resp);
    const reads = ["GET k", "RAFT STATUS", "CONFIG GET port", "EVAL_RO return(1) 0", "INFO"];
    const writes = ["SET k v", "EVAL return(1) 0", "PUBLISH c m", "BLPOP l 0.001", "SCRIPT FLUSH", "CLIENT UNBLOCK 99"];
    const administration = ["RAFT SNAPSHOT", "CONFIG SET request-max-memory 0", "CLIENT KILL ID 99"];
    const all = [...reads, ...writes, ...administration];
    for (const [token, allowed] of [["reader", 5], ["writer", 11], ["admin", 14]] as const) {
      const expected = all.map((_, i) => i < allowed ? "ok" : "NOPERM").join(" ");
      assertEquals(await askOverTls(resp, authority, `AUTH ${token}`, ...all), `ok ${expected}`, token);
    }
    assertEquals(await askOverTls(resp, authority, "AUTH other", "GET k"), "WRONGPASS NOAUTH");
    assertEquals(
      await askOverTls(
        resp,
        authority,
        "AUTH reader",
        "MULTI",
        "SET k v",
        "EXEC",
        "RAFT MEMBER REMOVE 1",
        "RESET",
        "GET k",
      ),
      "ok ok NOPERM EXECABORT NOPERM ok NOAUTH",
    );
  }),
);

landingTest(
  "over TLS, each token has its own rights in HTTP requests",
  inWorld(async (world) => {
    const port = portOf(httpOf(await startSecured(world, makeAuthority("clients"))));
    const forbidden = async (token: string, requests: readonly string[]): Promise<string[]> => {
      const found = [];
      for (const request of requests) {
        const [method, path] = request.split(" ");
        const response = await fetchFromNode({ tlsCa: world.path("ca.pem") }, `http://localhost:${port}${path}`, {
          method,
          headers: { authorization: `Bearer ${token}` },
        });
        await response.body?.cancel();
        if (response.status === 403) found.push(request.split("?unknown")[0]);
      }
      return found;
    };
    // The unknown parameter keeps the allowed requests from having an effect.
    const all = ENDPOINTS.flatMap(({ handlers, route }) =>
      [...handlers.keys()].map((method) => `${method} ${route.replace(/\{(\w+)\}/g, "$1")}?unknown`)
    );
    const forAdmins = ["DELETE /members/id", "GET /backup", "POST /members", "POST /transfer", "POST /time/reset"];
    assertEquals([await forbidden("admin", all), await forbidden("writer", all)], [[], forAdmins]);
    assertEquals(
      await forbidden("reader", all),
      all.map((one) => one.split("?")[0]).filter((one) => !one.startsWith("GET") || forAdmins.includes(one)),
    );
    const longKeys = ["get", "list", "delete"].map((action) => `POST /raw/default?action=${action}`);
    assertEquals(await forbidden("reader", longKeys), longKeys.slice(2));
  }),
);

landingTest(
  "a rotated client certificate is served without a restart, a broken one is not",
  inWorld(async (world) => {
    const [first, second, clock] = [makeAuthority("first"), makeAuthority("second"), new SimulatedClock()];
    const { node } = await leaderOf([await world.start({ id: "1", cluster: world.cluster(1), store: "memory" })]);
    const { clientTlsCa: ca, clientTlsCert: cert, clientTlsKey: key } = await writeCertificate(world, first);
    const security = right(clientSecurity({ clientTls: { ca, cert, key } } as RaftKvSettings, clock, silentLogger));
    const options = { listen: "127.0.0.1:0", node, tls: security.tls, clock: systemClock };
    const [resp, http] = [right(respServer(options)), right(httpServer(options))];
    const [address, watch] = [right(await resp.listening), security.watch(() => http.closeIdle())];
    try {
      await Deno.writeTextFile(key, makeCertificate(second, ["localhost"]).key);
      await clock.advance(10_000);
      assertEquals(await askOverTls(address, first, "PING"), "ok");
      await writeCertificate(world, second);
      await clock.advance(10_000);
      assertEquals([await askOverTls(address, second, "PING"), await askOverTls(address, first, "PING")], [
        "ok",
        "Closed",
      ]);
      const url = `http://localhost:${portOf(http.address)}/status`;
      assertStringIncludes(await (await fetchFromNode({ tlsCa: ca }, url, {})).text(), "leader");
      assertMatch(await fetchFromNode({ tls: true }, url, {}).then(String, String), /pass the CA with --tls-ca/);
    } finally {
      watch.close();
      await Promise.all([resp.close(), http.close()]);
    }
  }),
);

landingTest(
  "serve refuses client security options that would not protect anything",
  inWorld(async (world) => {
    const token = world.path("token");
    await Deno.writeTextFile(token, "same");
    for (
      const [flags, why] of [
        [{ readTokenFile: token }, "requires --token-file"],
        [{ tokenFile: token, adminTokenFile: token }, "must differ"],
        [{ clientTlsCert: token }, "must both be given"],
        [{ clientTlsCert: token, clientTlsKey: token }, "Cannot read"],
      ] as const
    ) {
      const started = await world.tryToStart({ id: "1", cluster: world.cluster(1), store: "memory", ...flags });
      assertStringIncludes(E.isLeft(started) ? started.left.message : "started", why);
    }
  }),
);

landingTest(
  "a reload never gives one token two roles",
  inWorld(async (world) => {
    const paths = ["read", "write", "admin"].map((name) => world.path(name));
    const [clock, warnings] = [new SimulatedClock(), [] as string[]];
    const rotate = async (...secrets: string[]): Promise<void> => {
      for (const [i, path] of paths.entries()) {
        await Deno.writeTextFile(path, secrets[i]);
        await Deno.utime(path, 0, new Date(clock.now() + 1_000));
      }
      await clock.advance(1_000);
    };
    await rotate("a", "b", "c");
    const settings = { readTokenFile: paths[0], tokenFile: paths[1], adminTokenFile: paths[2] } as RaftKvSettings;
    const security = right(clientSecurity(settings, clock, {
      log: (level, message) => void (level === "warn" && warnings.push(message)),
    }));
    const rights = (): string => [..."abc"].map((secret) => rightsOf(security, (token) => token === secret)).join(" ");
    for (const secrets of ["aac", "aba", "abb", "bbc", "cbc"]) {
      await rotate(...secrets);
      assertEquals(rights(), "read write admin", secrets);
    }
    assertEquals(warnings.length, 1);
    assertStringIncludes(warnings[0], "must differ");
    await rotate("b", "a", "d");
    assertEquals(rights(), "write read none");
  }),
);
