/** Parsing and validation of `serve` options. */
import { assertEquals, assertObjectMatch, assertStrictEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { members } from "../../../effects/cli/cluster/options.ts";
import { serveCommand } from "../../../effects/cli/cluster/cluster_commands.ts";
import { settingsOf } from "../../../effects/cli/cluster/serve_settings.ts";
import { logLimitOf, nodeSettings, place, segmentBytesOf } from "../../../effects/kv/serve/raftkv_node.ts";
import type { RaftKvSettings } from "../../../effects/kv/serve/settings.ts";
import { memoryStore } from "../../../effects/kv/store/memory_store.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { orThrow, type Problem } from "../../../effects/base/problem.ts";

type ServeGiven = Parameters<typeof serveCommand.parse>[0];

const GIVEN: ServeGiven = { id: "1", cluster: "1=127.0.0.1:7001,2=127.0.0.1:7002", data: "data/1" };

const TLS = { tlsCa: "ca.pem", tlsCert: "cert.pem", tlsKey: "key.pem" };

function read(given: ServeGiven): E.Either<Problem, RaftKvSettings> {
  return pipe(serveCommand.parse({ ...GIVEN, ...given }), E.flatMap(settingsOf));
}

function optionsWith(given: ServeGiven): RaftKvSettings {
  return orThrow(read(given));
}

function refusalOf(given: ServeGiven): string {
  const options = read(given);
  return E.isLeft(options) ? options.left.message : "it was accepted";
}

Deno.test("omitted options get their defaults", () => {
  const options = orThrow(serveCommand.parse(GIVEN));
  assertObjectMatch(options, {
    id: 1,
    cluster: new Map([[1, "127.0.0.1:7001"], [2, "127.0.0.1:7002"]]),
    data: "data/1",
    listen: undefined,
    advertise: undefined,
    peers: undefined,
    resp: undefined,
    http: undefined,
    advertiseResp: undefined,
    advertiseHttp: undefined,
    join: false,
    tlsCa: undefined,
    tlsCert: undefined,
    tlsKey: undefined,
    tokenFile: undefined,
    cors: undefined,
    electionMs: 1_000,
    heartbeatMs: 100,
    timeoutMs: 5_000,
    maxWaiting: 100_000,
    store: "sqlite",
    record: undefined,
    recordPayloads: "full",
    recordMib: undefined,
    leaseReads: false,
    insecure: false,
    compactEntries: undefined,
    compactMib: undefined,
    keepEntries: undefined,
    logLevel: "info",
    json: false,
  });
  assertEquals(orThrow(settingsOf(options)).listen, "127.0.0.1:7001");
});

const ALL: ServeGiven = {
  ...GIVEN,
  listen: "127.0.0.1:7003",
  advertise: "a.example:7001",
  peers: "2=b.example:7001",
  resp: "127.0.0.1:6379",
  http: "[::1]:8080",
  advertiseResp: "a.example:6379",
  advertiseHttp: "a.example:8080",
  join: true,
  ...TLS,
  tokenFile: "token",
  cors: "https://shop.example,http://localhost:8000",
  electionMs: "400",
  heartbeatMs: "50",
  timeoutMs: "9000",
  maxWaiting: "25",
  leaderPriority: "2",
  store: "memory",
  record: "recording",
  recordMib: "7",
  recordPayloads: "hash",
  leaseReads: true,
  insecure: true,
  compactEntries: "1000",
  compactMib: "12",
  keepEntries: "10",
  logLevel: "warn",
  json: true,
};

Deno.test("every option is parsed", () => {
  assertObjectMatch(orThrow(serveCommand.parse(ALL)), {
    id: 1,
    cluster: new Map([[1, "127.0.0.1:7001"], [2, "127.0.0.1:7002"]]),
    data: "data/1",
    listen: "127.0.0.1:7003",
    advertise: "a.example:7001",
    peers: new Map([[2, "b.example:7001"]]),
    resp: "127.0.0.1:6379",
    http: "[::1]:8080",
    advertiseResp: "a.example:6379",
    advertiseHttp: "a.example:8080",
    join: true,
    ...TLS,
    tokenFile: "token",
    cors: ["https://shop.example", "http://localhost:8000"],
    electionMs: 400,
    heartbeatMs: 50,
    timeoutMs: 9_000,
    maxWaiting: 25,
    store: "memory",
    record: "recording",
    recordMib: 7,
    recordPayloads: "hash",
    leaseReads: true,
    insecure: true,
    compactEntries: 1_000,
    compactMib: 12,
    keepEntries: 10,
    logLevel: "warn",
    json: true,
  });
  assertEquals(optionsWith(ALL).tls, { ca: "ca.pem", cert: "cert.pem", key: "key.pem" });
});

Deno.test("Raft options are passed to startNode", async () => {
  const store = memoryStore();
  const { storage, transport, stateMachine, logger, ...settings } = {
    ...await place(optionsWith(ALL), { logger: silentLogger }),
    ...nodeSettings(optionsWith({ ...ALL, memoryMib: "512" }), { store, logger: silentLogger }),
  };
  assertEquals([storage, transport, stateMachine].map((part) => typeof part), ["object", "object", "object"]);
  assertStrictEquals(logger, silentLogger);
  assertEquals(settings, {
    id: 1,
    cluster: new Map([[1, "127.0.0.1:7001"], [2, "127.0.0.1:7002"]]),
    join: true,
    address: "a.example:7001",
    peers: new Map([[2, "b.example:7001"]]),
    electionMs: 400,
    fastFailover: true,
    heartbeatMs: 50,
    requestTimeoutMs: 9_000,
    maxWaiting: 25,
    leaderPriority: 2,
    leaseReads: true,
    memoryBytes: 512 << 20,
    compaction: { entries: 1_000, bytes: 917_504, keep: 10 },
    clients: undefined,
    meters: undefined,
    recorder: undefined,
    tracer: undefined,
  });
  await store.close();
});

Deno.test("a wildcard listen address is not advertised", async () => {
  const advertised = async (given: ServeGiven): Promise<string | undefined> =>
    (await place(optionsWith({ insecure: true, ...given }), { logger: silentLogger })).address;
  assertEquals([
    await advertised({ listen: "0.0.0.0:7001" }),
    await advertised({ listen: "[::]:7001" }),
    await advertised({ listen: "127.0.0.1:0" }),
  ], [
    undefined,
    undefined,
    undefined,
  ]);
  assertEquals(await advertised({ listen: "0.0.0.0:7001", advertise: "a.example:7001" }), "a.example:7001");
  assertEquals(await advertised({ listen: "10.0.0.1:7001" }), "10.0.0.1:7001");
});

Deno.test("the log limit respects --compact-mib, --record-mib and a small volume", () => {
  const bytesWith = (given: ServeGiven): number | undefined => optionsWith(given).compactBytes;
  assertEquals(
    [bytesWith({}), bytesWith({ record: "recording" }), bytesWith({ recordMib: "64" })],
    Array(3).fill(undefined),
  );
  assertEquals(bytesWith({ compactMib: "512" }), 512 * 2 ** 20);
  assertEquals(bytesWith({ record: "recording", recordMib: "64" }), 8 * 2 ** 20);
  assertEquals(bytesWith({ record: "recording", recordMib: "64", compactMib: "4" }), 4 * 2 ** 20);
  assertEquals(bytesWith({ record: "recording", recordMib: "4096" }), 256 * 2 ** 20);
  assertEquals([logLimitOf(0), logLimitOf(100 * 2 ** 20), logLimitOf(2 ** 40)], [undefined, 12.5 * 2 ** 20, undefined]);
  // Several whole segments must fit within the limit.
  assertEquals([undefined, 2 ** 28, 2 ** 24, 1].map(segmentBytesOf), [undefined, 2 ** 24, 2 ** 21, 2 ** 20]);
});

Deno.test("a joining node needs --listen", () => {
  assertEquals(optionsWith({ id: "4", join: true, listen: "127.0.0.1:7004" }).listen, "127.0.0.1:7004");
  assertEquals(
    refusalOf({ id: "4", join: true }),
    "Cannot start node 4: it is not in --cluster. To join an existing cluster, pass --join and --listen.",
  );
});

Deno.test("member lists are validated, and omitted ids are numbered from 1", () => {
  const listOf = (text: string) =>
    pipe(members(text), E.bimap((why) => `Cannot use --cluster: ${why}.`, (all) => [...all]));
  assertEquals(listOf("a:1,b:2"), E.right([[1, "a:1"], [2, "b:2"]]));
  assertEquals(listOf("7=a:1,9=[::1]:2,"), E.right([[7, "a:1"], [9, "[::1]:2"]]));
  assertEquals(listOf(" 1=a:1, 2=b:2,\n3=c:3\n"), E.right([[1, "a:1"], [2, "b:2"], [3, "c:3"]]));
  const wrong: Record<string, string> = {
    "": "Cannot use --cluster: expected a list such as 1=host:port,2=host:port.",
    ",": "Cannot use --cluster: expected a list such as 1=host:port,2=host:port.",
    "1=a:1,1=b:2": "Cannot use --cluster: node 1 is listed twice.",
    "2=a:1,b:2": "Cannot use --cluster: node 2 is listed twice.",
    "x=a:1": 'Cannot use --cluster: "x" is not an integer above 0.',
    "=a:1": 'Cannot use --cluster: "" is not an integer above 0.',
    "1=::1:7001": 'Cannot use --cluster: "::1:7001" is not host:port; put an IPv6 address in brackets: [::1]:7001.',
    "1=a": 'Cannot use --cluster: "a" is not host:port.',
    "1=": 'Cannot use --cluster: "" is not host:port.',
    "1=a:1=b:2": 'Cannot use --cluster: "a:1=b:2" is not host:port.',
    "1=a:70000": 'Cannot use --cluster: "a:70000" has a port above 65535.',
  };
  for (const [text, why] of Object.entries(wrong)) assertEquals(listOf(text), E.left(why), text);
});

Deno.test("counts must be positive integers", () => {
  const flags = {
    id: "--id",
    electionMs: "--election-ms",
    heartbeatMs: "--heartbeat-ms",
    timeoutMs: "--timeout-ms",
    maxWaiting: "--max-waiting",
    compactEntries: "--compact-entries",
    compactMib: "--compact-mib",
    keepEntries: "--keep-entries",
  };
  for (const [name, flag] of Object.entries(flags)) {
    for (const text of ["0", "-1", "1.5", "1e3", "", " 1", "x", "1234567890123456"]) {
      assertEquals(refusalOf({ [name]: text }), `Cannot use ${flag}: "${text}" is not an integer above 0.`);
    }
  }
});

Deno.test("a duration beyond the timer range is rejected", () => {
  assertEquals(
    refusalOf({ cors: "https://shop.example/" }),
    'Cannot use --cors: "https://shop.example/" is not an origin such as https://shop.example.',
  );
  assertEquals(
    refusalOf({ timeoutMs: "3000000000" }),
    'Cannot use --timeout-ms: "3000000000" is longer than the maximum of one day.',
  );
  assertEquals(
    refusalOf({ electionMs: "86400001" }),
    'Cannot use --election-ms: "86400001" is longer than the maximum of one day.',
  );
});

Deno.test("an election timeout of less than four heartbeats is refused", () => {
  assertEquals(optionsWith({ electionMs: "400", heartbeatMs: "100" }).electionMs, 400);
  assertEquals(
    refusalOf({ electionMs: "399", heartbeatMs: "100" }),
    "Cannot use --election-ms: it must be at least four times --heartbeat-ms.",
  );
});

Deno.test("the three TLS options must be given together", () => {
  for (const [name, file] of Object.entries(TLS)) {
    const why = "Cannot use TLS: --tls-ca, --tls-cert and --tls-key must be given together.";
    assertEquals(refusalOf({ [name]: file }), why);
    assertEquals(refusalOf({ ...TLS, [name]: undefined }), why);
  }
});

Deno.test("a non-loopback client address needs a token or --insecure", () => {
  for (const [name, flag] of [["resp", "--resp"], ["http", "--http"]]) {
    for (const address of ["0.0.0.0:6379", "[::]:6379", "host.example:6379", "10.0.0.1:6379"]) {
      assertEquals(
        refusalOf({ [name]: address }),
        `Cannot listen on ${address} (${flag}): anyone could read and write. ` +
          "Use --token-file, a loopback address, or --insecure.",
      );
      assertEquals(optionsWith({ [name]: address, tokenFile: "token" }).tokenFile, "token");
      assertEquals(optionsWith({ [name]: address, insecure: true }).insecure, true);
    }
    for (const address of ["127.0.0.1:6379", "localhost:6379", "[::1]:6379", "127.1.2.3:0"]) {
      optionsWith({ [name]: address });
    }
  }
});

Deno.test("an invalid address is rejected", () => {
  const flags = { listen: "--listen", advertise: "--advertise", resp: "--resp", http: "--http" };
  for (const [name, flag] of Object.entries(flags)) {
    assertEquals(refusalOf({ [name]: "nowhere" }), `Cannot use ${flag}: "nowhere" is not host:port.`);
  }
});

Deno.test("an unknown choice is rejected", () => {
  assertEquals(refusalOf({ store: "redis" }), 'Cannot use --store: "redis" is not one of sqlite, memory.');
  assertEquals(
    refusalOf({ recordPayloads: "all" }),
    'Cannot use --record-payloads: "all" is not one of full, hash, none.',
  );
  assertEquals(
    refusalOf({ logLevel: "INFO" }),
    'Cannot use --log-level: "INFO" is not one of debug, info, warn, error.',
  );
});

Deno.test("advertised addresses must be dialable", () => {
  for (const [name, flag] of Object.entries({ advertise: "--advertise", advertiseHttp: "--advertise-http" })) {
    const why = `Cannot use ${flag}: "0.0.0.0:7001" is a wildcard address, which cannot be dialed.`;
    assertEquals(refusalOf({ [name]: "0.0.0.0:7001" }), why);
  }
  assertEquals(
    refusalOf({ advertiseResp: "127.0.0.1:0" }),
    'Cannot use --advertise-resp: "127.0.0.1:0" must have a port other than 0.',
  );
});
