import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { doctorCommand } from "../../../effects/cli/cluster/cluster_commands.ts";
import { doctor, type DoctorParts } from "../../../effects/cli/cluster/doctor.ts";
import { exitCode } from "../../../effects/cli/exit_code.ts";
import { statusToken } from "../../../effects/runtime/http/status_token.ts";
import { CapturedOutput } from "../captured_output.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import type { NodeReport } from "../../../effects/runtime/diagnosis/node_report.ts";
import { httpOf, inWorld, leaderOf } from "./world.ts";
import { waitFor } from "../../support/wait.ts";
import { landingTest } from "../../support/tiers.ts";

const NOON = Date.parse("2026-12-23T12:00:00Z");
const IDS = [1, 2, 3];

/** The report of a node of three, each of which listens at `node-N:80`. */
function report(id: number, more: Partial<NodeReport> = {}): NodeReport {
  const members = IDS.map((id) => ({ id, connected: true, http: `node-${id}:80` }));
  return { cluster: "c", id, at: NOON, since: NOON - 3_600_000, lead: 1, members, observations: [], ...more };
}

/** Runs `doctor` against fake nodes. A host that is missing from `answers` refuses the connection. */
async function run(
  answers: Readonly<Record<string, unknown>>,
  { json = false, listens = false, node = "node-1:80" } = {},
): Promise<{ readonly code: number; readonly said: string; readonly asked: readonly string[] }> {
  const asked: string[] = [];
  const parts: DoctorParts = {
    clock: systemClock,
    token: () => "secret",
    listens: () => Promise.resolve(listens),
    timeout: () => listens ? AbortSignal.abort() : new AbortController().signal,
    ask: (url, { headers }) => {
      asked.push(url);
      assertEquals(headers.authorization, `Bearer ${url.startsWith("https:") ? "secret" : statusToken("secret")}`);
      const answer = answers[new URL(url).hostname];
      if (answer instanceof Response) return Promise.resolve(answer);
      return answer === undefined
        ? Promise.reject(new TypeError("Connection refused (os error 111)"))
        : Promise.resolve(Response.json(answer));
    },
  };
  const output = new CapturedOutput();
  const code = await pipe(
    TE.fromEither(doctorCommand.parse({ nodes: [node], json })),
    TE.flatMap((options) => doctor(options, output, parts)),
    exitCode(output),
  );
  return { code, said: [...output.lines, ...output.errors].join("\n"), asked };
}

Deno.test("doctor queries every member and states its scope", async () => {
  const { asked, code, said } = await run({ "node-1": report(1), "node-2": report(2), "node-3": report(3) });
  assertEquals([code, asked], [0, IDS.map((id) => `http://node-${id}:80/diagnosis`)]);
  assertMatch(said, /^No problem was found\.\n\nLooked at the reports of nodes 1, 2, 3 since 2026-12-23 11:00:00 UTC/);
});

Deno.test("doctor accepts a URL as status does, and then asks every member with its scheme", async () => {
  for (const scheme of ["http", "https"]) {
    const { asked } = await run({ "node-1": report(1) }, { node: `${scheme}://node-1:80/` });
    assertEquals(asked, IDS.map((id) => `${scheme}://node-${id}:80/diagnosis`));
  }
});

Deno.test("doctor names a tie-breaker, whose short terms would otherwise look like a fault", async () => {
  const members = IDS.map((id) => ({ id, connected: true, http: `node-${id}:80`, tieBreaker: id === 3 }));
  const { said } = await run({ "node-3": report(3, { members }), "node-1": report(1, { members }) });
  assertStringIncludes(said, "\nNode 3 is a tie-breaker, which passes leadership on whenever it is elected.");
  assertStringIncludes((await run({ "node-1": report(1) })).said, "Looked at the report of node 1 since");
});

Deno.test("doctor does not blame the network for a stalled node", async () => {
  const [from, to] = [NOON - 60_000, NOON - 56_000];
  const lost = { type: "Unreachable", peer: 1, connected: true, from, to } as const;
  const { code, said } = await run({
    "node-1": report(1, { observations: [{ type: "StoodStill", leader: true, from, to }] }),
    "node-2": report(2, {
      observations: [lost, { type: "Elected", leader: 2, term: 2, before: 1, handedOver: false, from: to, to }],
    }),
    "node-3": report(3, { observations: [lost] }),
  });
  assertEquals(code, 1);
  assertMatch(
    said,
    /^Leader 1 stalled from 11:59:00\.0 to 11:59:04\.0 \(4\.0 s\)\. Node 2 was elected at 11:59:04\.0\.\n\n/,
  );
});

Deno.test("doctor distinguishes a dead member from a stalled one", async () => {
  const lost = { type: "Unreachable", peer: 3, connected: false, from: NOON - 9_000, to: null } as const;
  const answers = { "node-1": report(1, { observations: [lost] }), "node-2": report(2, { observations: [lost] }) };
  const down = await run(answers);
  assertMatch(
    down.said,
    /^Node 3 has been down since 11:59:51\.0\.\nNext: Start node 3\. [^\n]*\n\n[^]*\nNo report from node 3 at node-3:80: connection refused\.$/,
  );
  const { said } = await run(answers, { listens: true });
  assertMatch(said, /^Node 3 has stalled since 11:59:51\.0\.\n\n/);
});

Deno.test("a member that the others reach is not called down because doctor does not reach it", async () => {
  const { code, said } = await run({ "node-1": report(1), "node-2": report(2) });
  assertEquals(code, 0);
  assertMatch(said, /^No problem was found\.\n\n[^]*\nNo report from node 3 at node-3:80: connection refused\.$/);
});

Deno.test("doctor prints five findings, ongoing first, and all with --json", async () => {
  const slow = (minutes: number, to: number | null): NodeReport["observations"][number] => ({
    type: "SlowDisk",
    leader: false,
    slowestMs: 900,
    from: NOON - minutes * 60_000,
    to,
  });
  const observations = [...[40, 35, 30, 25, 20, 15].map((m) => slow(m, NOON - m * 60_000 + 5_000))];
  const answers = {
    "node-1": report(1, { observations: [slow(50, null)] }),
    "node-2": report(2, { observations }),
    "node-3": report(3),
  };
  const { said } = await run(answers);
  const sentences = said.split("\n\n")[0].split("\n");
  assertEquals(sentences.length, 5, said);
  assertMatch(sentences[0], /^The disk of node 1 has been slow since 11:10:00\.0/);
  assertStringIncludes(said, "2 more, ");
  const { findings, nodes } = JSON.parse((await run(answers, { json: true })).said);
  assertEquals([findings.length, findings[0].cause.type, nodes.length], [7, "SlowDisk", 3]);
});

Deno.test("doctor tells two clusters apart, even if they have the same name and node ids", async () => {
  for (const other of [report(2, { cluster: "d" }), report(1, { clusterId: "y" })]) {
    const { code, said } = await run({ "node-1": report(1, { clusterId: "x" }), "node-2": other });
    assertEquals(code, 1);
    assertMatch(said, /^There are two different clusters: node . at node-2:80 belongs to cluster [dy], and node 1 to/);
    assertMatch(said, /\nNext: If both clusters were meant to be one/);
  }
});

Deno.test("doctor does not blame the members for ignoring a removed node", async () => {
  const ongoing = { from: NOON - 9_000, to: null };
  const observations = [
    { type: "Removed", ...ongoing },
    { type: "NoLeader", before: null, ...ongoing },
    ...[2, 3].map((peer) => ({ type: "Unreachable", peer, connected: false, ...ongoing } as const)),
  ] as const;
  const { code, said } = await run({ "node-1": report(1, { lead: null, removed: [1], observations }) });
  assertEquals(code, 1);
  assertMatch(said, /^Node 1 has run as a removed member since 11:59:51\.0[^\n]*\nNext: Stop node 1[^\n]*\n\n/);
});

Deno.test("doctor advises recover only if a majority is known to be empty or stopped", async () => {
  const ongoing = { from: NOON - 9_000, to: null };
  const missing = (peer: number) => ({ type: "Unreachable", peer, connected: false, ...ongoing } as const);
  const empty = (peer: number) => ({ type: "Empty", peer, ...ongoing } as const);
  const alone = report(1).members.map(({ id }) => ({ id, connected: id === 1 }));
  const advice = async (more: Partial<NodeReport>) =>
    (await run({ "node-1": report(1, { lead: null, ...more }) })).said;
  assertMatch(
    await advice({ members: alone, observations: [missing(2), missing(3), empty(2), empty(3)] }),
    /empty node has run in place of node 2[^]*Next: No quorum can form[^\n]* stop node 1, run `raftfold recover /,
  );
  assertMatch(
    await advice({ observations: [missing(2), missing(3)] }),
    /Next: Start nodes 2 and 3\. Only if .*recover/,
  );
  for (const observations of [[missing(2), missing(3)], [missing(2), missing(3), empty(2)]]) {
    assertNotMatch(await advice({ members: alone, observations }), /recover/);
  }
  assertNotMatch(await advice({ lead: 1, observations: [empty(2), empty(3)] }), /recover/);
});

Deno.test("doctor shows what an empty node waits for", async () => {
  const error = { type: "Unhealthy", message: "The node is empty and has no id yet.", discovering: true };
  const { code, said } = await run({ "node-1": Response.json({ error }, { status: 503 }) });
  assertEquals([code, said.split("\n")[0]], [1, "At node-1:80: The node is empty and has no id yet."]);
});

Deno.test("control characters in a report are escaped", async () => {
  const observations = [{ type: "Stopped", why: "\x1b[2Jgone", from: NOON, to: NOON }] as const;
  const { said } = await run({ "node-1": report(1, { observations }) });
  assertMatch(said, /^Node 1 has been stopped since 12:00:00\.0: \\u001b\[2Jgone\./);
});

for (
  const [what, answers, advice] of [
    ["nobody answers", {}, /^error: No node answered: node-1:80 \(connection refused\)\. If none is running,/],
    ["the token is wrong", { "node-1": new Response("", { status: 401 }) }, /Pass the token with --token-file/],
    ["there is no node", { "node-1": { hello: 1 } }, /node-1:80 \(not a node report\)/],
  ] as const
) {
  Deno.test(`doctor ends with 2 and says what to do where ${what}`, async () => {
    const { code, said } = await run(answers);
    assertEquals(code, 2);
    assertMatch(said, advice);
  });
}

landingTest(
  "doctor discovers the members from one address",
  inWorld(async (world) => {
    const cluster = world.cluster(3);
    const nodes = [];
    for (const id of ["1", "2", "3"]) nodes.push(await world.start({ id, cluster, store: "memory" }));
    await leaderOf(nodes);
    await Promise.all(nodes.map(async ({ node }) => {
      const all = () => node.status().members.filter(({ clients }) => clients !== undefined).length;
      await waitFor("the addresses of all members", () => all() >= 3);
    }));
    const output = new CapturedOutput();
    const code = await doctorCommand.run({ nodes: [httpOf(nodes[0])], json: true }, output);
    const { findings, nodes: reported, unanswered } = JSON.parse(output.lines.join());
    assertEquals(code, findings.length === 0 ? 0 : 1, "a busy machine may have stalled");
    assertEquals([reported.map(({ id }: { id: number }) => id), unanswered], [IDS, []]);
  }),
);

Deno.test("doctor treats a planned move as a note, unless clients suffered from it", async () => {
  const at = NOON - 60_000;
  const after = (moveReason: string, ...more: NodeReport["observations"]) => {
    const elected = { type: "Elected", leader: 1, term: 2, before: 2, handedOver: true, from: at, to: at } as const;
    return run({ "node-1": report(1, { observations: [...more, { ...elected, moveReason }] }), "node-2": report(2) });
  };
  const planned = await after("HigherPriority");
  assertMatch(planned.said, /^No problem was found\.\nNote: Leader 2 transferred .*has a higher priority/);
  const [failed, unknown] = [await after("DiskFull"), await after("OfALaterRelease")];
  assertMatch(failed.said, /^Leader 2 transferred .*its disk is nearly full/);
  assertStringIncludes(unknown.said, '"OfALaterRelease"');
  const slow = await after("Requested", { type: "Stalled", longestMs: 2_000, from: at - 2_000, to: at });
  assertNotMatch(slow.said, /Cause unknown/);
  assertEquals([planned.code, failed.code, unknown.code, slow.code], [0, 1, 1, 1]);
});

/** A transfer from node 2 to node 1, as its winner observes it. */
function moved(moveReason: string, at: number, term = 2): NodeReport["observations"][number] {
  return { type: "Elected", leader: 1, term, before: 2, handedOver: true, from: at, to: at, moveReason };
}

Deno.test("planned moves and those of the job change no exit code, even in quick succession", async () => {
  const at = NOON - 60_000;
  const wait = { type: "Stalled", longestMs: 210, from: at - 210, to: at } as const;
  for (const reason of ["JobFailed", "JobStuck", "Requested"]) {
    const observations = [wait, moved(reason, at), moved(reason, at + 900, 4)];
    const { code, said } = await run({ "node-1": report(1, { observations }), "node-2": report(2) });
    assertEquals(code, 0, said);
    assertMatch(
      said,
      /^Note: Leader 2 transferred leadership to node 1 at 11:59:00.9 for the recorded reason "[^"]+"\.$/m,
    );
  }
});

Deno.test("a move is attributed to a coinciding fault only if its reason allows that", async () => {
  const at = NOON - 60_000;
  const slow = { type: "SlowPeer", peer: 3, roundTripMs: 400, from: at - 200, to: at + 600 } as const;
  for (const reason of ["DiskFull", "HigherPriority", "JobFailed", "SlowToMajority"]) {
    const { said } = await run({
      "node-1": report(1, { observations: [moved(reason, at)] }),
      "node-2": report(2, { observations: [slow] }),
    });
    assertStringIncludes(said, "recorded reason");
    assertEquals(/were slow.*recorded reason/.test(said), reason === "SlowToMajority", said);
  }
});
