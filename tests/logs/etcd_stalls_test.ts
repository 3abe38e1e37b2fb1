// A log of an earlier release replays as that release ran, even where today's reducer takes another step.
import { assertEquals } from "@std/assert";
import { withEtcdReads, withEtcdSilence, withEtcdStalls, withEtcdTrust } from "../../core/etcd_quirks.ts";
import { bootstrap, NODE_OPTIONS } from "../../core/mod.ts";
import { foldLog, Node, scanLog } from "../../effects/logs/public.ts";
import { LogReader } from "../../effects/logs/native/log_reader.ts";
import { LogWriter } from "../../effects/recorder/log_writer.ts";
import { node as recordedNode } from "../../effects/recording/json_dialect.ts";
import { right } from "../support/either.ts";

const VERSIONS = {
  "1.2": withEtcdStalls(NODE_OPTIONS),
  "1.6": withEtcdTrust(NODE_OPTIONS),
  "1.7": withEtcdReads(NODE_OPTIONS),
  "1.8": withEtcdSilence(NODE_OPTIONS),
  "1.9": NODE_OPTIONS,
};

for (const [version, options] of Object.entries(VERSIONS)) {
  const fresh = right(bootstrap({ id: 1, options }, [1]));

  Deno.test(`a message log keeps the options of a node that takes the steps of version ${version}`, () => {
    for (const node of [fresh, { ...fresh, term: 3 }]) {
      const [header] = new LogWriter().begin(node);
      assertEquals(JSON.parse(header).version, version);
      const [{ happened }] = new LogReader("log").take(header);
      assertEquals(happened.kind === "state" && happened.state.options, options);
    }
  });

  Deno.test(`both JSON codecs keep the options of a node that takes the steps of version ${version}`, () => {
    for (const codec of [Node, recordedNode]) assertEquals(right(codec.decode(codec.encode(fresh))).options, options);
  });
}

Deno.test("a heartbeat of term 0 lowers a candidate's term only in logs up to version 1.6", () => {
  // A state as 0.8.0 wrote it, which says nothing about etcd's trust.
  const state = { id: 1, term: 4, options: { etcdStalls: false } };
  const termIn = (version?: string) =>
    right(foldLog(
      [
        { version, nodes: [1, 2, 3] },
        { node: 1, state },
        { node: 1, message: { type: "Campaign" } },
        { type: "Heartbeat", from: 2, to: 1, term: 0 },
      ].map((line) => JSON.stringify(line)).join("\n"),
    )).get(1)?.term;
  assertEquals(["1.3", "1.6", "1.7", undefined].map(termIn), [0, 0, 5, 5]);
});

Deno.test("a sole voter confirms a read before it has committed in its term only in logs up to version 1.7", () => {
  const heldReadsIn = (version?: string) =>
    right(foldLog(
      [
        { version, nodes: [1], disk: "logged" },
        { node: 1, message: { type: "Campaign" } },
        { type: "RequestVoteResponse", from: 1, to: 1, term: 1, granted: true },
        { node: 1, message: { type: "ReadIndex" } },
      ].map((line) => JSON.stringify(line)).join("\n"),
    )).get(1)?.heldReads.length;
  assertEquals(["1.2", "1.6", "1.7", "1.8", undefined].map(heldReadsIn), [0, 0, 0, 1, 1]);
});

Deno.test("a node ignores a leader of an older term only in logs up to version 1.8", () => {
  const effectsIn = (version?: string) =>
    right(scanLog(
      [
        { version, nodes: [1, 2, { id: 3, term: 4 }], disk: "logged" },
        { type: "Heartbeat", from: 1, to: 3, term: 2 },
      ].map((line) => JSON.stringify(line)).join("\n"),
    ))[0].outbox.length;
  assertEquals(["1.2", "1.7", "1.8", "1.9", undefined].map(effectsIn), [0, 0, 0, 1, 1]);
});

Deno.test("a state that a program stored with 0.8.0 gets today's steps, and a recorded one keeps the old steps", () => {
  const fresh = right(bootstrap({ id: 1, options: NODE_OPTIONS }, [1]));
  const { options } = Node.encode(fresh) as { options: object };
  assertEquals(Object.keys(options).filter((name) => name.startsWith("etcd")), ["etcdStalls"]);
  const recorded = { ...recordedNode.encode(fresh) as object, options };
  assertEquals(right(recordedNode.decode(recorded)).options, withEtcdTrust(NODE_OPTIONS));
});
