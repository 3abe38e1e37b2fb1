// Passes options as strings, as a program without type checking does with environment variables.
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { options as reducerOptions } from "../../../core/options.ts";
import { decodeNodeOptions, MEMBER_OPTIONS } from "../../../effects/runtime/node/contract/option_table.ts";
import {
  clientHandler,
  jsonCodec,
  replicate,
  runOnLeader,
  StartFailure,
  startJob,
  startNode,
  type StateMachine,
} from "../../../mod.ts";
import { simulatedWorld } from "../../runtime/replicate/world.ts";
import { wait } from "../../../effects/base/clock/clock.ts";

const OFF = ["false", "0", "", "FALSE", "no", "Off", " false\r", '"false"', "disabled", "undefined", "null"];
const ON = ["true", "1", "yes", 1, true];

type Outcome = "refused" | "ignored" | "parsed" | "passed on";

const OUTCOMES: Readonly<Record<Outcome, readonly string[]>> = {
  refused:
    ("clock electionMs heartbeatMs integrityCheckMs leaderPriority logger maxCommandBytes maxWaiting memoryBytes " +
      "meters mostCommandBytes mostWaiting random recorder requestTimeoutMs skipEntries").split(" "),
  ignored: "clients ephemeralMember fastFailover jobGraceMs leaseEndsOnDisconnect monitor onLeaderChange tracer".split(
    " ",
  ),
  parsed: ["acceptJoins", "leaseReads"],
  "passed on":
    ("address appVersion closeOnSignal cluster compaction dataDir expect id insecure join listen peers seeds " +
      "sessions stateMachine storage tls transport").split(" "),
};

function outcomeOf(name: string, text: string): Outcome {
  let errors = 0;
  try {
    const value: unknown = decodeNodeOptions({ logger: { log: () => errors++ }, [name]: text }, MEMBER_OPTIONS)[name];
    assertEquals(errors, value === undefined ? 1 : 0, name);
    if (value === undefined || value === text) return value === text ? "passed on" : "ignored";
    assertEquals(value, !OFF.includes(text), name);
    return "parsed";
  } catch (error) {
    if (!(error instanceof StartFailure)) throw error;
    assertStringIncludes(error.message, `\`${name.replace("most", "max")}\` must be`);
    return "refused";
  }
}

Deno.test("every option has its released outcome as a string", () => {
  for (const text of [...OFF, "true", "1", "500"]) {
    const names = Object.keys(MEMBER_OPTIONS).sort();
    assertEquals({ ...Object.groupBy(names, (name) => outcomeOf(name, text)) } as object, OUTCOMES, text);
  }
});

Deno.test("startJob refuses a string for any boolean, and ignores only an option that is newer than itself", () => {
  const ignored = OUTCOMES.ignored.filter((name) => name !== "jobGraceMs");
  for (const name of [...ignored, ...OUTCOMES.parsed, "closeOnSignal", "insecure", "join"]) {
    assertThrows(() => startJob({ local: "reports", [name]: "false" }, () => {}), StartFailure, `\`${name}\` must be`);
  }
});

const codec = { command: jsonCodec(t.number), reply: jsonCodec(t.number) };

const stateMachine: StateMachine<number, number, null, void> = {
  codec,
  apply: ({ commands }) => commands,
  query() {},
  async *snapshot() {},
  async restore() {},
};

type World = ReturnType<typeof simulatedWorld>;

const ENTRY_POINTS = {
  startNode: ({ options }: World, more: object) =>
    startNode({ ...options(1), cluster: { 1: "n1:1" }, stateMachine, ...more }),
  runOnLeader: ({ options }: World, more: object) => runOnLeader({ ...options(1), ...more }, () => {}),
  replicate: ({ options }: World, more: object) => replicate({ ...options(1), ...more }, (n: number) => n, 0),
};

Deno.test("leaseReads serves reads under a lease only if its value reads as on", async () => {
  for (const leaseReads of ["false", "0", "true"]) {
    const { ids, options, run } = simulatedWorld(3);
    const more: object = { leaseReads };
    const stores = await run(Promise.all(ids.map((id) => replicate({ ...options(id), ...more }, (n: number) => n, 0))));
    for (const store of [...stores, ...stores]) await run(store.read());
    assertEquals(stores.some(({ node }) => Number(node.status().counters.leaseReads) > 0), leaseReads === "true");
    await run(Promise.all(stores.map((store) => store.close())));
  }
});

Deno.test("an ephemeral member logs and ignores an acceptJoins that reads as off, and refuses false", async () => {
  const world = simulatedWorld(1);
  const errors: string[] = [];
  const logger = { log: (level: string, message: string) => level === "error" && errors.push(message) };
  const ephemeral = { id: undefined, address: "n1:1", expect: 1, ephemeralMember: true, logger };
  await assertRejects(() => ENTRY_POINTS.replicate(world, { ...ephemeral, acceptJoins: false }), StartFailure);
  const store = await world.run(ENTRY_POINTS.replicate(world, { ...ephemeral, acceptJoins: "false" }));
  assertStringIncludes(errors.join(), "`acceptJoins` is ignored");
  await world.run(store.close());
});

Deno.test("clientHandler widens access only for values that say so", async () => {
  const world = simulatedWorld(1);
  const node = await world.run(ENTRY_POINTS.startNode(world, {}));
  const post = (more: object, hostname: string, headers = {}): Promise<Response> => {
    const request = new Request("http://localhost/propose", { method: "POST", body: "5", headers });
    return world.run(
      clientHandler(node, { codec, clock: world.clock, ...more })(request, { remoteAddr: { hostname } }),
    );
  };
  for (const [values, isOn] of [[OFF, false], [ON, true]] as const) {
    for (const value of values) {
      assertEquals((await post({ insecure: value }, "192.0.2.1")).status, isOn ? 200 : 403, `${value}`);
      const { headers } = await post({ batches: value }, "127.0.0.1");
      assertEquals([...headers.values()].includes("sessions, batches"), isOn);
    }
  }
  for (
    const [origins, origin, status] of [
      ["https://a.example, https://b.example/", "https://b.example", 200],
      ['["https://a.example"]', "https://a.example", 200],
      ["*", "https://a.example", 200],
      ["https://a.example.test", "https://a.example", 403],
      ["https://*.a.example", "https://b.example", 403],
      ["null", "null", 403],
    ] as const
  ) {
    assertEquals((await post({ origins }, "127.0.0.1", { origin })).status, status, origins);
  }
  await world.run(node.close());
});

Deno.test("the reducer keeps validating membership changes for a value that reads as off", () => {
  for (const text of OFF) {
    const decoded = reducerOptions({ disableConfChangeValidation: text } as object);
    assertEquals(E.isRight(decoded) && [decoded.right.disableConfChangeValidation], [false]);
  }
});

for (
  const [name, start] of Object.entries<(world: World, more: object) => Promise<{ close(): Promise<void> }>>(
    ENTRY_POINTS,
  )
) {
  Deno.test(`${name} refuses a logger without a log method, and takes any with one`, async () => {
    for (const logger of [{ info() {}, error() {} }, () => {}, true, false, Object.create(null)]) {
      const world = simulatedWorld(1);
      const { message, reason } = await assertRejects(() => world.run(start(world, { logger })), StartFailure);
      assertEquals(reason.type, "Settings");
      assertStringIncludes(message, "log(level, message, fields)");
    }
    let lines = 0;
    const log = (): number => lines++;
    for (const logger of [Object.create({ log }), Object.assign(() => {}, { log }), null]) {
      const world = simulatedWorld(1);
      lines = 0;
      const started = await world.run(start(world, { logger }));
      await world.run(wait(3_000, world.clock));
      await world.run(started.close());
      assertEquals(lines > 0, logger !== null);
    }
  });
}

Deno.test("a refusal does not quote a string that could be a secret", async () => {
  const secret = "0123456789abcdef0123456789abcdef";
  const failure = await assertRejects(
    () => ENTRY_POINTS.runOnLeader(simulatedWorld(1), { electionMs: secret }),
    StartFailure,
  );
  assert(!failure.message.includes(secret), failure.message);
});
