/** A report of `fuzz` is readable, and its advice can be pasted. */
import { assertEquals, assertMatch, assertNotMatch, assertRejects, assertStringIncludes, fail } from "@std/assert";
import { adviceOn } from "../../../effects/testing/fuzz/field_advice.ts";
import { languageOf } from "../../../effects/testing/fuzz/describe_renames.ts";
import { FuzzFailure } from "../../../effects/testing/fuzz/failure.ts";
import { fuzzRaft, fuzzSubject } from "../../../effects/testing/fuzz/fuzz_raft.ts";
import type { FuzzedNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";
import { MessageReader } from "../../../effects/testing/fuzz/messages.ts";
import { endOf } from "../../../effects/testing/fuzz/program_output.ts";
import { readable } from "../../../effects/testing/fuzz/readable.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { withCalls, withMessages, withTinyKvMessages } from "./paper_raft.ts";

const lineOf = (body: object): string => JSON.stringify({ from: 1, to: 2, body });

Deno.test("a quoted message has the name of its type and readable commands, and none of the adapter's ids", () => {
  assertEquals(
    readable(lineOf({ msg_type: 3, to: 2, entries: [{ data: btoa("cmd12") }, { data: "Y21kIQ==" }] })),
    lineOf({ msg_type: "MsgAppend", to: 2, entries: [{ data: "cmd12" }, { data: "Y21kIQ==" }] }),
  );
  assertEquals(readable(lineOf({ type: 8, to: 2 })), lineOf({ type: "MsgHeartbeat", to: 2 }));
  assertEquals(
    readable(lineOf({ type: 8, Data: btoa("state5"), rpcId: 4, success: true, wire: 7 })),
    lineOf({ type: 8, Data: "state5", success: true }),
  );
});

Deno.test("the excerpt of a Go panic has its reason and the frames of the lab", () => {
  const frame = (name: string, file: string): string => `${name}()\n\t${file}:7 +0x1\n`;
  const output = `${"debug\n".repeat(50)}panic: out of range\n${frame("panic", "/go/src/runtime/panic.go")}` +
    frame("raft.Step", "/lab/src/raft/raft.go") + frame("raft.TestFuzz", "/lab/src/raft/tinykv_fuzz_test.go");
  assertEquals(endOf(output), `debug\ndebug\npanic: out of range\n${frame("raft.Step", "/lab/src/raft/raft.go")}`);
});

Deno.test("the usual variants of names in 6.5840 labs are read", () => {
  const reader = new MessageReader();
  const last = { Index: 6, Term: 2 };
  for (const Snapshot of [last, { Metadata: last }, { LastIncludedIndex: 6, LastIncludedTerm: 2 }]) {
    const message = reader.messageIn(lineOf({ rpc: "InstallSnapshot", Term: 3, Snapshot }));
    assertEquals(message?.type === "InstallSnapshot" && [message.snapshot.index, message.snapshot.term], [6, 2]);
  }
  assertEquals(reader.messageIn(lineOf({ rpc: "Status", Term: 3, Snapshot: last })), null);
  const append = reader.messageIn(lineOf({ Term: 3, PrevLogIndex: 0, PrevLogTerm: 0, Logs: [{ CommandTerm: 2 }] }));
  assertEquals(append?.type === "Append" && append.entries[0].term, 2);
  const { term, verdict } = reader.responseIn(lineOf({ rpc: "RequestVoteReply", ReplyTerm: 3, VoteFor: true })) ?? {};
  assertEquals([term, verdict], [3, true]);
});

Deno.test("the advice for an unknown name is one line in the program's language", () => {
  const append = { rpc: "AppendEntries", Term: 1, PrevLogIndex: 0, PrevLogTerm: 0, Entries: [{ BornTerm: 1 }] };
  const advice = (body: object, ...command: string[]): string => adviceOn(lineOf(body), languageOf(command)) ?? "";
  assertStringIncludes(advice(append, "./raft.test", "-test.run"), 'the tag `json:"term"` to the field BornTerm');
  assertStringIncludes(advice(append, "python3", "adapter.py"), 'entry.update(term=entry["BornTerm"])');
  assertStringIncludes(advice(append, "target/debug/raft"), '#[serde(rename = "term")] to the field BornTerm');
  assertStringIncludes(advice(append, "./adapter"), 'add "term" to the JSON of each such entry');
  assertStringIncludes(
    advice({ rpc: "AppendEntriesReply", Term: 1, Err: 2 }, "go"),
    "func (r *AppendEntriesReply) FuzzSuccess() bool { return r.Err == OK }",
  );
  assertEquals(advice({ ...append, Entries: [{ Term: 1 }] }, "go"), "");
});

/** Renames fields on the wire. `fix` gets each message before it is sent. */
function renaming(known: string, own: string, fix: (message: object) => void = () => {}) {
  const renamed = (message: unknown, from: string, to: string) =>
    JSON.parse(JSON.stringify(message).replaceAll(`"${from}`, `"${to}`));
  return (host: RaftHost): FuzzedNode => {
    const send: RaftHost["send"] = (to, original) => {
      const message = renamed(original, known, own);
      fix(message);
      host.send(to, message);
    };
    const node = withMessages()({ ...host, send });
    return { ...node, receive: (message, from) => node.receive(renamed(message, own, known), from) };
  };
}

for (const [known, own] of [["prevLog", "anchor"], ["success", "fine"]]) {
  releaseTest(`the advice for "${own}" in place of "${known}" turns every rule on`, async () => {
    const [gap] = (await fuzzSubject({ create: renaming(known, own) }, { seeds: [1] })).unchecked;
    assertNotMatch(gap, /\bline \d|Log requests/);
    const fix = new Function("message", /Object\.assign\(.*\);/.exec(gap)?.[0] ?? "") as (message: object) => void;
    assertEquals((await fuzzSubject({ create: renaming(known, own, fix) }, { seeds: [1] })).unchecked, []);
  });
}

releaseTest("a loop that ends with a lost call is mentioned beside the missing progress", async () => {
  const create = (host: RaftHost): FuzzedNode => {
    const node = withCalls()({ ...host, clock: { ...host.clock, setInterval: (tick) => (loop(tick), 0) } });
    async function loop(tick: () => unknown): Promise<never> {
      for (;;) {
        await new Promise<void>((resolve) => host.clock.setTimeout(resolve, 10));
        tick();
        if (host.clock.now() % 100 === 0) await host.call(host.peers[0], "ping");
      }
    }
    return { ...node, receive: (message, from) => message === "ping" ? "pong" : node.receive(message, from) };
  };
  const { message } = await assertRejects(() => fuzzRaft(create, { seeds: 20, electionMs: 120 }), FuzzFailure);
  assertMatch(message, /no-progress.*a lost call was not caught/s);
});

landingTest("with electionsOnly, a Raft is not blamed for a log that its vote requests never mention", async () => {
  const create = (host: RaftHost): FuzzedNode => {
    const send: RaftHost["send"] = (to, message) =>
      host.send(to, "candidateId" in Object(message) ? { ...message!, lastLogIndex: 0, lastLogTerm: 0 } : message);
    return withMessages({ hasEmptyEntry: true, bug: "skips the up-to-date check" })({ ...host, send, apply() {} });
  };
  assertEquals((await fuzzRaft(create, { seeds: 2, electionsOnly: true })).seeds, 2);
});

releaseTest("an error that the run does not explain gets no cause", async () => {
  const create = (host: RaftHost): FuzzedNode => ({ ...withMessages()(host), receive: () => fail("not written yet") });
  const { message } = await assertRejects(() => fuzzRaft(create, { seeds: [1] }), FuzzFailure);
  assertMatch(message, /failed: .*not written yet.*\nUsual cause: The log does not show one\.\n/s);
});

releaseTest("a report says that a leader has its own vote only if the log shows its campaign", async () => {
  const reportOn = async (create: (host: RaftHost) => FuzzedNode, seed: number) =>
    (await assertRejects(() => fuzzRaft(create, { seeds: [seed] }), FuzzFailure)).message;
  assertMatch(
    await reportOn(withTinyKvMessages({ bug: "keeps leading in a later term" }), 1),
    /node \d leads term \d+ with no vote from another node, but needs 2, its own vote included/,
  );
  assertMatch(
    await reportOn(withMessages({ bug: "wins with half of the votes" }), 6_000_000_001),
    /node \d leads term \d+ with votes from only nodes \d and \d, but needs 3, its own vote included/,
  );
});
