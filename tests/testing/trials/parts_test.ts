// The parts of `torture`: request generation, reply parsing, durability checks and options.
import { assert, assertEquals, assertGreater, assertStringIncludes, assertThrows } from "@std/assert";
import type { TortureOptions } from "../../tools/commands/options.ts";
import { orThrow } from "../../../effects/base/problem.ts";
import type { Operation, OperationName, OperationRequest } from "../../../effects/testing/history/operation.ts";
import type { RespOutcome } from "../../../effects/testing/processes/resp_client.ts";
import { outcomeOf, toRedisCommand } from "../../../effects/testing/processes/resp_operations.ts";
import { type Reply, ReplyError } from "../../../effects/testing/processes/resp_reply.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { clusterOptions, describeReport, reproCommand, trialSettings } from "../../tools/commands/torture.ts";
import { tortureCommand } from "../../tools/commands/commands.ts";
import { CLUSTER_FAULTS, emptyFaultCounts } from "../../../effects/testing/trials/faults.ts";
import { missingWrites } from "../../tools/trials/durability.ts";
import { emptyOutcomeCounts, hasPassed, type TrialReport } from "../../tools/trials/report.ts";
import { RequestGenerator } from "../../tools/trials/request_generator.ts";

Deno.test("clients have shared keys, one private key each, and unique values", () => {
  const workload = new RequestGenerator("r0-");
  const random = seededRandom(1);
  const requests = Array.from({ length: 4_000 }, (_, i) => ({ client: i % 2, ...workload.next(i % 2, random) }));
  const values = requests.flatMap(({ op, value }) => value === null || op === "incr" ? [] : [value]);
  assertEquals(new Set(values).size, values.length);
  const users = Map.groupBy(requests, ({ key }) => key);
  for (const [key, used] of users) {
    assert(key.startsWith("r0-"), key);
    assertEquals(new Set(used.map(({ client }) => client)).size, key.includes("own-") ? 1 : 2, key);
  }
  const names = new Set(requests.map(({ op }) => op));
  assertEquals(names, new Set<OperationName>(["get", "put", "append", "cas", "delete", "incr"]));
  const own = requests.filter(({ key }) => key.includes("own-"));
  assertEquals(new Set(own.map(({ op }) => op)), new Set(["append"]));
});

Deno.test("a cas expects the last value seen", () => {
  const draw = (learn: boolean): ReadonlySet<string | null> => {
    const workload = new RequestGenerator("");
    const random = seededRandom(1);
    const expected = new Set<string | null>();
    for (let i = 0; i < 2_000; i++) {
      const request = workload.next(0, random);
      if (request.op === "cas") expected.add(request.expect);
      if (learn) workload.learn(request, { ok: true, output: request.op === "get" ? "seen" : "1" });
      else workload.learn(request, { ok: null, output: null });
    }
    return expected;
  };
  assertEquals(draw(false), new Set([null]));
  const expected = draw(true);
  assert(expected.has("seen") && expected.has(null), "after a delete nothing is expected");
  assertGreater(expected.size, 50, "after a put or a cas its value is");
});

Deno.test("requests convert to Redis commands", () => {
  const request = (op: OperationName, value: string | null = null, expect: string | null = null): readonly string[] =>
    toRedisCommand({ op, key: "k", value, expect });
  assertEquals(request("get"), ["GET", "k"]);
  assertEquals(request("put", "v"), ["SET", "k", "v"]);
  assertEquals(request("append", "v"), ["APPEND", "k", "v"]);
  assertEquals(request("cas", "v", "e"), ["CAS", "k", "e", "v"]);
  assertEquals(request("cas", "v"), ["SET", "k", "v", "NX"]);
  assertEquals(request("delete"), ["DEL", "k"]);
  assertEquals(request("incr", "1"), ["INCR", "k"]);
});

Deno.test("replies convert to outputs", () => {
  const told = (op: OperationName, reply: Reply, expect: string | null = null): unknown =>
    outcomeOf({ op, key: "k", value: "v", expect }, { type: "Reply", reply });
  const done = (output: string | null): unknown => ({ ok: true, output });
  assertEquals(told("get", "v"), done("v"));
  assertEquals(told("get", null), done(null));
  assertEquals(told("put", "OK"), done(null));
  assertEquals(told("append", 5), done("5"));
  assertEquals(told("cas", 1, "e"), done("1"));
  assertEquals(told("cas", 0, "e"), done("0"));
  assertEquals(told("cas", "OK"), done("1"));
  assertEquals(told("cas", null), done("0"));
  assertEquals(told("delete", 0), done("0"));
  assertEquals(told("incr", -3), done("-3"));
});

Deno.test("error codes distinguish failed from unknown outcomes", () => {
  const kindOf = (message: string): boolean | null =>
    outcomeOf(GET, { type: "Reply", reply: new ReplyError(message) }).ok;
  for (const certain of ["NOTLEADER 2 host:port", "REJECTED NoLeader", "OVERLOADED", "ERR no such command"]) {
    assertEquals(kindOf(certain), false, certain);
  }
  for (const uncertain of ["UNKNOWN the node stops", "TIMEOUT", "SOMETHING new"]) {
    assertEquals(kindOf(uncertain), null, uncertain);
  }
  const outcomes: readonly (readonly [RespOutcome, boolean | null])[] = [
    [{ type: "Timeout" }, null],
    [{ type: "Closed", sent: true }, null],
    [{ type: "Closed", sent: false }, false],
  ];
  for (const [outcome, ok] of outcomes) assertEquals(outcomeOf(GET, outcome), { ok, output: null });
});

Deno.test("a reply of the wrong type throws", () => {
  const wrong: readonly (readonly [OperationName, Reply])[] = [
    ["get", 1],
    ["put", null],
    ["append", "OK"],
    ["cas", 1],
    ["delete", "OK"],
    ["incr", [1]],
  ];
  for (const [op, reply] of wrong) {
    assertThrows(
      () => outcomeOf({ ...GET, op }, { type: "Reply", reply }),
      Error,
      `Unexpected reply to ${op}`,
    );
  }
});

Deno.test("acknowledged writes that appear once and in order pass", () => {
  assertEquals(missingWrites([], null), []);
  assertEquals(missingWrites([append("a;", true), append("b;", true)], "a;b;"), []);
  assertEquals(missingWrites([append("a;", null), append("b;", true)], "b;"), []);
  assertEquals(
    missingWrites([append("a;", null), append("b;", true)], "b;a;"),
    [],
    "what has no outcome may come later",
  );
  assertEquals(missingWrites([append("a;", false)], null), []);
});

Deno.test("missing, duplicated, reordered and unknown writes are reported", () => {
  const [a, b] = [append("a;", true), append("b;", true)];
  assertEquals(missingWrites([a, b], "b;"), ["own: a; was acknowledged but is missing."]);
  assertEquals(missingWrites([a], null), ["own: a; was acknowledged but is missing."]);
  assertEquals(missingWrites([a, b], "b;a;"), ["own: acknowledged appends are out of order."]);
  assertEquals(missingWrites([a], "a;a;"), ["own: a; appears 2 times."]);
  assertEquals(missingWrites([append("a;", null)], "a;a;"), ["own: a; appears 2 times."]);
  assertEquals(missingWrites([append("a;", false)], "a;"), ["own: a; was rejected but is present."]);
  assertEquals(missingWrites([a], "a;x;"), ["own: x; is present but was never written."]);
});

Deno.test("options have defaults, and the repeat command includes the random seed", () => {
  const options = optionsFrom({});
  const { seed, clients, faults, totalMs, recoveryMs } = trialSettings(options, seededRandom(1));
  const { nodes, electionMs, heartbeatMs } = clusterOptions(options);
  assertEquals([nodes, electionMs, heartbeatMs, clients, totalMs, recoveryMs], [3, 1000, 100, 8, 60_000, 20_000]);
  assertEquals(faults, CLUSTER_FAULTS);
  assertEquals(reproCommand(options, seed), `deno task torture --seed ${seed}`);
});

Deno.test("options are passed to the trial and the nodes", () => {
  const given = { nodes: "5", minutes: "0.5", seed: "9", clients: "2", faults: "crashes,slowLinks", electionMs: "300" };
  const options = optionsFrom({ ...given, store: "memory", recoveryMs: "5000" });
  const { seed, faults, totalMs, recoveryMs } = trialSettings(options, seededRandom(1));
  const { nodes, electionMs, flags } = clusterOptions(options);
  assertEquals([nodes, electionMs, seed, totalMs, recoveryMs], [5, 300, 9, 30_000, 5_000]);
  assertEquals(faults, ["crashes", "slowLinks"]);
  assertStringIncludes(flags?.join(" ") ?? "", "--store memory");
  const words =
    "--minutes 0.5 --seed 9 --nodes 5 --clients 2 --faults crashes,slowLinks --election-ms 300 --recovery-ms 5000";
  assertEquals(reproCommand(options, seed), `deno task torture ${words} --store memory`);
});

Deno.test("lease reads are tested under all faults, including partitions", () => {
  const faultsOf = (faults: string | undefined): readonly string[] => {
    const options = optionsFrom({ leaseReads: true, faults, seed: "1" });
    assertStringIncludes(clusterOptions(options).flags?.join(" ") ?? "", "--lease-reads");
    assertStringIncludes(reproCommand(options, 1), "--lease-reads");
    return trialSettings(options, seededRandom(1)).faults;
  };
  assertEquals(faultsOf(undefined), CLUSTER_FAULTS);
  assertEquals(faultsOf("all"), CLUSTER_FAULTS);
  assertEquals(faultsOf("none"), []);
});

for (
  const [flags, message] of [
    [{ nodes: "0" }, '--nodes: "0" is not an integer from 1 to 9'],
    [{ nodes: "2.5" }, '--nodes: "2.5" is not an integer'],
    [{ minutes: "x" }, '--minutes: "x" is not a number'],
    [{ seed: "-1" }, "--seed"],
    [{ clients: "" }, "--clients"],
    [{ electionMs: "1" }, "--election-ms"],
    [{ recoveryMs: "1" }, "--recovery-ms"],
    [{ faults: "crashes,rain" }, "is not one of crashes, blackouts, freezes, partitions"],
  ] as const
) {
  Deno.test(`usage error: ${JSON.stringify(flags)}`, async () => {
    const output = new CapturedOutput();
    assertEquals(await tortureCommand.run(flags, output), 2);
    assertStringIncludes(output.errors.join("\n"), message);
  });
}

Deno.test("a trial passes only if the histories are linearizable and nothing else failed", () => {
  assertEquals(hasPassed(REPORT), true);
  for (const bad of [{ failures: ["something"] }, { verdict: "GaveUp" }, { verdict: "NotLinearizable" }] as const) {
    assertEquals(hasPassed({ ...REPORT, ...bad }), false, JSON.stringify(bad));
  }
});

Deno.test("the report table fits a terminal", () => {
  const operations = { ...emptyOutcomeCounts(), put: { ok: 12_345, failed: 6, unknown: 7 } };
  const faults = { ...emptyFaultCounts(), crashes: 3, oneWayCuts: 1 };
  const lines = describeReport({ ...REPORT, operations, faults });
  assertEquals(lines.filter((line) => line.length > 100), []);
  assertEquals(lines.slice(0, 3), [
    "run           seed 1, 3 nodes, 4 clients, 2 rounds in 60 s",
    "faults        oneWayCuts: 1",
    "              crashes: 3",
  ]);
  assertEquals(lines[4], "put           12,345 answered, 6 rejected, 7 unknown");
  assertEquals(lines.at(-1), "result        passed");
  assertEquals(describeReport({ ...REPORT, verdict: "GaveUp" }).at(-1), "result        failed");
});

function optionsFrom(given: Parameters<typeof tortureCommand.parse>[0]): TortureOptions {
  return orThrow(tortureCommand.parse(given));
}

const GET: OperationRequest = { op: "get", key: "k", value: null, expect: null };

const REPORT: TrialReport = {
  seed: 1,
  nodes: 3,
  clients: 4,
  rounds: 2,
  elapsedMs: 60_000,
  faults: emptyFaultCounts(),
  operations: emptyOutcomeCounts(),
  leaderAfterMs: 12,
  verdict: "Linearizable",
  keys: 10,
  acknowledged: 5,
  failures: [],
  history: [],
};

function append(value: string, ok: boolean | null): Operation {
  return {
    client: 1,
    op: "append",
    key: "own",
    value,
    expect: null,
    call: 0,
    return: ok === null ? null : 1,
    ok,
    output: null,
  };
}
