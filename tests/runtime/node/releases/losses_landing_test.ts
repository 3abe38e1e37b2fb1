// A rollout loses no data to a codec, hides no failure of `migrate`, and carries out no command under the wrong rules.
import { assertEquals, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import * as raft from "../../../../effects/mod.ts";
import { REQUEST_LIMITS } from "../../../../effects/runtime/http/limits.ts";
import { nodeHandler } from "../../../../effects/runtime/monitor/node_server.ts";
import { MONITORING_ENDPOINTS } from "../../../../effects/runtime/monitor/routes.ts";
import { Billing, CHARGE, type Credit, FIRST, FIRST_ALONE, migrate, PLAIN, RULES } from "./billing.ts";

Deno.test("a stateCodec that drops data fails its trial, but does not keep a new cluster from starting", async () => {
  const lossy = raft.defineMachine({
    ...RULES,
    version: 1,
    previous: PLAIN,
    migrate: (old): Credit => Object.assign(migrate(old), { history: new Map([["first", old.balance]]) }),
    stateCodec: {
      encode: (state: Credit) => new TextEncoder().encode(JSON.stringify(state)),
      decode: (bytes) => E.right<string, Credit>(JSON.parse(new TextDecoder().decode(bytes))),
    },
  });
  await using billing = await Billing.running(PLAIN);
  await billing.send();
  await billing.deploy(lossy);
  assertEquals(billing.machineAt(1)?.version, 0);
  assertMatch(billing.machineAt(1)?.failure ?? "", /its stateCodec does not restore state/);
  await using fresh = await Billing.running(lossy, 1);
  assertEquals(await fresh.send(), 20);
});

Deno.test("a migrate that fails a read on later data withdraws the pass of its trial", async () => {
  const fragile = raft.defineMachine({
    ...RULES,
    version: 1,
    previous: PLAIN,
    migrate(old) {
      if (old.balance < 9_990) throw new Error("too low");
      return migrate(old);
    },
  });
  await using billing = await Billing.running(PLAIN);
  await billing.send();
  await billing.deploy(fragile, [1]);
  await billing.send();
  assertEquals(billing.machineAt(1)?.failure, undefined);
  assertEquals((await billing.wait(billing.node(1).read(null)))._tag, "Left");
  assertMatch(billing.machineAt(1)?.failure ?? "", /too low/);
  assertEquals(billing.machineAt(1)?.haltsDeploy, true);
});

Deno.test("an old node refuses the fields of a peer's later release, and no other unknown ones", async () => {
  const strict = { ...PLAIN, commandCodec: raft.jsonCodec(t.strict({ type: t.literal("charge") })) };
  for (const old of [PLAIN, strict]) {
    await using billing = await Billing.running(old);
    await billing.send();
    await billing.deploy(FIRST, [2]);
    assertMatch(`${await billing.send({ ...CHARGE, discount: 5 })}`, /^NotReleased: .* runs on node 2/);
    assertEquals(await billing.send({ ...CHARGE, requestId: "a" }), 10);
    await billing.deploy(old, [2]);
    assertEquals(await billing.send({ ...CHARGE, discount: 5 }), 10);
  }
});

Deno.test("a new cluster is ready only once a version of its machine is in force", async () => {
  const migrate = (): Credit => JSON.parse("not JSON");
  const broken = raft.defineMachine({ ...RULES, version: 2, previous: FIRST_ALONE, migrate });
  const endpoint = MONITORING_ENDPOINTS.find(({ route }) => route === "/ready")!;
  for (const [machine, status] of [[broken, 503], [FIRST_ALONE, 200]] as const) {
    await using billing = await Billing.running(machine, 1);
    const options = { clock: billing.clock, limits: REQUEST_LIMITS, listen: "127.0.0.1:1", node: billing.node(1) };
    const { handle } = nodeHandler(options, { endpoints: [endpoint], findEndpoint: () => ({ endpoint, parts: [] }) });
    const response = await billing.wait(handle(new Request("http://localhost/ready"), undefined));
    assertEquals(response.status, status, await response.text());
  }
});
