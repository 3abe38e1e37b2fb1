/** What a program prints around its own messages may resemble a saved form. It must hide neither a message nor a rule. */
import { assert, assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { checkLog } from "../../../effects/logs/public.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { recordRun } from "../recorded_runs.ts";
import { heartbeat, vote } from "./calls.ts";
import { COLLECTORS, timeAt } from "./forms.ts";

const OWN_PREFIXES: readonly ((node: number) => string)[] = [
  (node) => `n${node} | `,
  (node) => `node-${node} | `,
  (node) => `n${node} |    `,
  (node) => `${node === 2 ? "DEBUG" : "INFO "} | `,
  (node) => `Jan 01 10:00:00.123 DEBUG n${node}: `,
  (node) => `${timeAt(0)} n${node} | `,
  (node) => `app-1  | n${node} | `,
  (node) => `[n${node}] `,
  () => `${timeAt(0)} DEBUG `,
];

/** Node 1 leads with two of five votes, and gets the third later. */
const EARLY_LEADER = [
  vote(1, 2),
  heartbeat(1, 2),
  vote(1, 3),
  vote(1, 4),
  ...[3, 4, 5, 2].map((to) => heartbeat(1, to)),
];
const VOTERS = "raftfold: voters 1 2 3 4 5";

Deno.test("a rule that the written order breaks is named, unless a collector has written the prefixes", () => {
  for (const prefix of OWN_PREFIXES) {
    const lines = EARLY_LEADER.map((call) => prefix(call.to) + JSON.stringify(call));
    const { incompleteBecause = [], violations } = right(checkLog([VOTERS, ...lines]));
    const named = [...violations.map(({ rule }) => rule), ...incompleteBecause].join();
    assertStringIncludes(named, "leader-without-majority", prefix(2));
  }
  for (const [name, { collect, namesSource }] of Object.entries(COLLECTORS)) {
    if (!namesSource || name === "a process manager") continue;
    const lines = EARLY_LEADER.flatMap((call, i) => collect(JSON.stringify(call), i, call.to));
    assertEquals(right(checkLog([VOTERS, ...lines])).verdict, "passed", name);
  }
  const withoutProcessIds = EARLY_LEADER.map((call) => `Jan 01 10:00:00 host raft${call.to}: ${JSON.stringify(call)}`);
  assertEquals(right(checkLog([VOTERS, ...withoutProcessIds])).verdict, "passed");
});

const CORRECT = [...[2, 3, 4, 5].map((to) => vote(1, to)), heartbeat(1, 2)];

Deno.test("a message on several lines is read if only its first line has a prefix", () => {
  for (const prefix of OWN_PREFIXES) {
    for (const print of [Deno.inspect, (call: object) => JSON.stringify(call, null, 2)]) {
      const { messages, verdict } = right(checkLog(CORRECT.map((call) => prefix(call.to) + print(call)).join("\n")));
      assertEquals([messages, verdict], [10, "passed"], prefix(2));
    }
  }
});

Deno.test("an array of messages is read after any heading", () => {
  for (const heading of ["messages:", "messages =", "done,", "RPCs (", "messages"]) {
    assertEquals(right(checkLog([heading, JSON.stringify(CORRECT)])).messages, 10, heading);
  }
});

Deno.test("an array of objects may also be one call, or a prefix", () => {
  const calls = [vote(1, 3), vote(2, 3)];
  const pairs = calls.map(({ request, response, to }) => JSON.stringify([{ ...request, to }, response]));
  const tagged = calls.map((call) => `[{"thread":"main"}] ${JSON.stringify(call)}`);
  for (const lines of [pairs, tagged]) {
    const { violations } = right(checkLog(lines.flatMap((line) => ["rpc:", line])));
    assertEquals(violations.map(({ rule }) => rule), ["two-votes"], lines[0]);
  }
});

Deno.test("a program's own fields are not those of numbered lines", () => {
  for (const raftfold of ["n1:7:1798761600000", "main:42:deadbeef"]) {
    const lines = [{ msg: "start", raftfold }, vote(1, 3), vote(2, 3)].map((line) => JSON.stringify(line));
    assertEquals(right(checkLog(lines)).verdict, "failed", raftfold);
    const native = [{ nodes: [1] }, { node: 1, message: { type: "Campaign" } }];
    assertEquals(right(checkLog(native.map((line) => JSON.stringify({ raftfold, ...line })))).verdict, "passed");
  }
  const header = '{"version":"1.7","nodes":[1,2,3],"repeated":true,"disk":"logged"}';
  assertEquals(right(checkLog([header, '{"node":1,"message":{"type":"Campaign"}}'])).verdict, "passed");
});

landingTest("a correct run whose nodes share a logger is neither refused nor accused", () => {
  let mixed = 0;
  for (let seed = 1; seed <= times(200, 6); seed++) {
    const lines = recordRun(seed).processes
      .flatMap(({ lines, sharedLines }) => lines.map((text, i) => ({ text, at: sharedLines[i] })))
      .sort((a, b) => a.at - b.at).map(({ at, text }) => `${new Date(at).toISOString()} ${text}`);
    const { incompleteBecause = [], verdict } = right(checkLog(lines));
    assert(verdict !== "failed", `seed ${seed}`);
    mixed += Number(incompleteBecause.join().includes("several recorders"));
  }
  assertGreater(mixed, 0);
});
