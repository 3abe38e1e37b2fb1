/** Single runs for what the seeded ones do not compare: the wording of a report, and the limits of separating tests. */
import { assertEquals, assertMatch, assertNotEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { causeIds } from "../../../effects/checks/diagnosis.ts";
import { checkLog, type LogReport } from "../../../effects/logs/public.ts";
import { replayText } from "../../../effects/logs/read_log.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { claimsAbout } from "./claims.ts";
import { outputOf } from "./parallel_tests.ts";
import { type HostsOptions, type Line, RecordedHosts, withoutStorageIds } from "./recorded_hosts.ts";

const reportOf = (lines: readonly Line[]): LogReport => right(checkLog(lines.map(({ text }) => text)));
const testLine = (name: string): Line => ({ node: 0, text: `raftfold: test ${name}` });

async function linesOf(
  options: HostsOptions,
  plant: (hosts: RecordedHosts) => unknown = () => {},
): Promise<readonly Line[]> {
  const hosts = new RecordedHosts(options);
  await hosts.clock.waitFor((async () => {
    await hosts.start();
    await hosts.work(2);
    await plant(hosts);
    await hosts.work(2);
    await hosts.stop();
  })());
  return hosts.lines;
}

async function wipeNode1(hosts: RecordedHosts): Promise<void> {
  await hosts.crash([1]);
  hosts.storages.delete(1);
  hosts.network = withoutStorageIds; // otherwise its peers ignore it
  await hosts.start([1]);
}

Deno.test("the report shows the first altered byte, whether or not the size changes", async () => {
  for (const word of ["com?", "com?and"]) {
    const lines = await linesOf({ seed: 1 }, (hosts) => {
      hosts.network = (packet) => JSON.parse(JSON.stringify(packet).replace("command", word));
    });
    assertStringIncludes(
      reportOf(lines).violations[0].reducer ?? "",
      `entries[0].data, at byte offset 4: sent 0x6d in \`"command 2 of 1"\`, received 0x3f in \`"${word} 2 of 1"\``,
    );
  }
});

Deno.test("the advice for a wiped node names isNew", async () => {
  const { hints } = reportOf(await linesOf({ seed: 2 }, wipeNode1));
  assertStringIncludes(hints[0].cause, "isNew");
  assertStringIncludes(hints[1].cause, "follows from the empty restart");
});

Deno.test("a finding among parallel tests names its test", async () => {
  const { notes } = reportOf(await outputOf(3, { recorderPer: "test", isFaulty: true }));
  assertMatch(notes.join(), /The findings are in the test .*"0\.1"/);
});

async function runOn(command: string, lines: readonly Line[]): ReturnType<typeof run> {
  const path = `${tempDirectory()}/test.log`;
  await Deno.writeTextFile(path, lines.map(({ text }) => `${text}\n`).join(""));
  return await run(command, path);
}

Deno.test("replay counts no restart between tests, and explain says that it takes them for one cluster", async () => {
  const lines = [testLine("a"), ...await linesOf({ seed: 1 }), testLine("b"), ...await linesOf({ seed: 2 })];
  assertNotMatch((await runOn("replay", lines)).out, /[1-9]\d* restart/);
  assertStringIncludes((await runOn("explain", lines)).err, "The log has 2 runs");
});

Deno.test("explain does not call a run with a violation free of problems", async () => {
  const lines = await linesOf({ seed: 1, hasTimes: true }, (hosts) => {
    hosts.network = (packet) => JSON.parse(JSON.stringify(packet).replace("command", "other"));
  });
  assertNotMatch((await runOn("explain", lines)).out, /No problem/);
});

Deno.test("the TAP output of node --test is readable if a command contains a number sign", async () => {
  const lines = await linesOf({ seed: 1 }, (hosts) => hosts.leader!.propose("order #1 \\#"));
  const comments = lines.map(({ text }) => `# ${text.replace(/[\\#]/g, "\\$&")}`);
  assertEquals(right(checkLog(comments)).verdict, "passed");
});

Deno.test("inseparable tests get the remedy, and a violation within one recorder still fails", async () => {
  const report = reportOf(await outputOf(5, { recorderPer: "test", isFaulty: true, statesApplied: true }));
  assertEquals(report.verdict, "failed");
  assertMatch(report.incompleteBecause?.[0] ?? "", /parallel.*one at a time/);
});

Deno.test("a test without nodes hides no mistake between the processes of the next test", async () => {
  const lines = await linesOf({ seed: 1, hasRecorderPerProcess: true }, wipeNode1);
  assertEquals((await claimsAbout([testLine("pure"), testLine("wipes"), ...lines])).firstCause, "restart");
});

Deno.test("a second recorder of a sole voter is a restart, unless another test may have started it", async () => {
  const lines = await linesOf({ seed: 1, voters: [1], hasRecorderPerProcess: true }, wipeNode1);
  assertEquals(reportOf([testLine("a"), ...lines, testLine("b")]).verdict, "failed");
  assertEquals(reportOf([testLine("a"), testLine("b"), ...lines]).verdict, "incomplete");
});

Deno.test("parallel tests do not pass if one of them restarts a node empty with a new recorder", async () => {
  const faulty = await linesOf({ seed: 1, voters: [1], hasRecorderPerProcess: true }, wipeNode1);
  const other = await linesOf({ seed: 2, voters: [1] });
  assertNotEquals(reportOf([testLine("a"), testLine("b"), ...other.toSpliced(5, 0, ...faulty)]).verdict, "passed");
});

Deno.test("an unnumbered log in which a leader's last steps are lost says so", async () => {
  let [leader, end] = [0, 0];
  const lines = await linesOf(
    { seed: 1, hasTimes: true },
    (hosts) => [leader, end] = [hosts.leader!.node.id, hosts.lines.length],
  );
  const kept = lines.map(({ text }) => JSON.parse(text)).filter(({ node }, i) => i < end || node !== leader);
  const { report, story } = replayText(kept.map((line) => JSON.stringify({ ...line, raftfold: undefined })));
  assertEquals([report.verdict, story.groups[0].result.nodesWithLostSteps], ["incomplete", [leader]]);
});

Deno.test("a command that is applied twice is blamed on an acknowledgement only if that arrived after its term", () => {
  const firstCause = (isLate: boolean): string => {
    const lines = [
      "raftfold: test seed 1",
      "raftfold: voters 1 2 3",
      "# 0 ms: fuzz logs every delivery and every crash, in order",
    ];
    const deliver = (from: number, to: number, body: object, inReplyTo?: number): number =>
      lines.push(JSON.stringify({ from, to, msgId: lines.length + 1, inReplyTo, body }));
    const elect = (from: number, to: number, term: number): void => {
      const request = deliver(from, to, { term, candidateId: from, lastLogIndex: term - 1, lastLogTerm: term - 1 });
      deliver(to, from, { term, voteGranted: true }, request);
    };
    const append = (from: number, to: number, term: number): number =>
      deliver(from, to, {
        term,
        leaderId: from,
        prevLogIndex: term - 1,
        prevLogTerm: term - 1,
        entries: [{ term, command: `cmd${term}` }],
        leaderCommit: 0,
      });
    elect(1, 3, 1);
    const request = append(1, 3, 1);
    if (isLate) elect(3, 1, 2);
    deliver(3, 1, { term: 1, success: true }, request);
    lines.push('raftfold: applied 1 1 "cmd1"');
    if (!isLate) elect(3, 1, 2);
    append(3, 1, 2);
    lines.push('raftfold: applied 1 1 "cmd1"');
    return causeIds(replayText(lines).findings.violations[0].diagnosis)[0];
  };
  assertEquals([true, false].map(firstCause), ["old-ack-counted", "commit-index-falls"]);
});
