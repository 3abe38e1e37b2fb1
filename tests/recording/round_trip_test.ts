import { assert, assertEquals } from "@std/assert";
import { contentOf } from "../../effects/base/disk/content_of.ts";
import type { Message, Node } from "../../core/mod.ts";
import { exportLines } from "../../effects/recording/export_jsonl.ts";
import { LeftOut } from "../../effects/wire/left_out.ts";
import type { Payloads } from "../../effects/recording/public.ts";
import type { PlacedRecord } from "../../effects/recording/record.ts";
import { readJsonLines } from "../../effects/recording/read_jsonl.ts";
import { canonical } from "../core/properties/canonical.ts";
import type { NodeRunStep } from "./instant_cluster.ts";
import { type NodeRun, randomNodeRuns, record, recordsOn, replayed, serializeSteps } from "./node_runs.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";

const RUNS = times(40, 8);

/** Small enough that in every run there are several segments and keyframes. */
const SMALL = { hashEvery: 5, keyframeEvery: 13, segmentBytes: 2_000, msPerStep: 40 };

const CLUSTERS = randomNodeRuns(RUNS);

landingTest("a recording replays to the same states and outboxes", async () => {
  let steps = 0;
  for (const nodeRuns of ofEachNode()) {
    const { replayer, seen: got } = await replayed(await recordsOn(await record(nodeRuns, SMALL)));
    assertEquals(replayer.differences, []);
    assertEquals(got, serializeSteps(nodeRuns));
    assertEquals(replayer.summary.steps, got.length);
    assertEquals(replayer.summary.runs, nodeRuns.length);
    steps += got.length;
  }
  assert(steps > times(3_000), `${steps} steps`);
});

releaseTest("an export replays to the same states and outboxes", async () => {
  for (const payloads of ["full", "hash", "none"] as const) {
    for (const nodeRuns of ofEachNode(times(20, 4))) {
      const records = await recordsOn(await record(nodeRuns, { ...SMALL, payloads }));
      const again = await throughLines(records);
      assertEquals(canonical(again.map(({ record }) => record)), canonical(records.map(({ record }) => record)));
      const [binary, text] = [await replayed(records), await replayed(again)];
      assertEquals(text.replayer.differences, []);
      assertEquals(text.seen, binary.seen);
    }
  }
});

for (const payloads of ["hash", "none"] as const) {
  landingTest(`payload mode "${payloads}" replays identically except for payloads`, async () => {
    let leftOut = 0;
    for (const nodeRuns of ofEachNode(times(25, 5))) {
      const records = await recordsOn(await record(nodeRuns, { ...SMALL, payloads }));
      const got: string[] = [];
      const { replayer } = await replayed(records, {
        watch: {
          stepped({ after, message, outbox }) {
            leftOut += countLeftOut(message);
            got.push(withoutData({ message, after, outbox }));
          },
        },
      });
      assertEquals(replayer.differences, []);
      assertEquals(got, nodeRuns.flatMap(({ steps }) => steps.map(withoutData)));
    }
    assert(leftOut > times(100), `${leftOut} payloads were left out`);
  });
}

Deno.test("hash mode and full mode record the same hashes", async () => {
  let others = 0;
  for (const nodeRuns of ofEachNode(times(20, 4))) {
    const [full, hash, none] = await Promise.all(
      (["full", "hash", "none"] as const).map((payloads) => hashesOf(nodeRuns, payloads)),
    );
    assertEquals(hash, full);
    if (canonical(none) !== canonical(full)) others++;
  }
  assert(others > times(10), `${others} recordings have other hashes without payloads`);
});

Deno.test("a recording without payloads does not hold them", async () => {
  const secret = new TextEncoder().encode("correct horse battery staple");
  const message: Message = {
    type: "Propose",
    ticket: 1,
    entries: [{ type: "normal", data: secret, size: 2 + secret.length }],
  };
  const [nodeRuns] = ofEachNode();
  const nodeRun: NodeRun = { ...nodeRuns[0], steps: [{ message, after: nodeRuns[0].first, outbox: [] }] };
  for (const payloads of ["full", "hash", "none"] as const) {
    const disk = await record([nodeRun], { payloads });
    const bytes = contentOf(disk.open(disk.list("")[0]));
    assertEquals(new TextDecoder().decode(bytes).includes("battery"), payloads === "full", payloads);
  }
});

/** The non-empty runs of each node of each random cluster. */
function ofEachNode(runs: number = RUNS): readonly (readonly NodeRun[])[] {
  return CLUSTERS.slice(0, runs).flatMap((nodeRuns) =>
    [...new Set(nodeRuns.map(({ id }) => id))]
      .map((id) => nodeRuns.filter((nodeRun) => nodeRun.id === id))
      .filter((nodeRuns) => nodeRuns.some(({ steps }) => steps.length > 0))
  );
}

async function throughLines(records: readonly PlacedRecord[]): Promise<readonly PlacedRecord[]> {
  const again: PlacedRecord[] = [];
  for await (const some of readJsonLines("run.jsonl", exportLines([records]))) again.push(...some);
  return again;
}

async function hashesOf(nodeRuns: readonly NodeRun[], payloads: Payloads): Promise<unknown> {
  // Avoid periodic keyframes: their positions depend on byte counts, and each one resets the hash chains.
  const records = await recordsOn(await record(nodeRuns, { hashEvery: 5, payloads }));
  return records.flatMap(({ record }) => record.type === "Steps" ? [record.hashes, record.checks] : []);
}

/** Serializes a step with each payload replaced by its length. */
function withoutData({ message, after, outbox }: NodeRunStep): string {
  return canonical(blanked({ message, after: { ...after, log: entriesOf(after) }, outbox }));
}

function blanked(value: unknown): unknown {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(blanked);
  const members = Object.entries(value).map(([name, member]) => [name, blanked(member)]);
  const isEntry = "data" in value && "size" in value && "type" in value && value.type === "normal";
  return isEntry && value.data instanceof Uint8Array
    ? { ...Object.fromEntries(members), data: value.data.length }
    : Object.fromEntries(members.map(([name, member]) => name === "inflights" ? [name, null] : [name, member]));
}

function entriesOf({ log }: Node): unknown {
  return { snapshot: log.snapshot, entries: log.slice(log.first, log.last.index) };
}

function countLeftOut(message: Message): number {
  return "entries" in message ? message.entries.filter(({ data }) => data instanceof LeftOut).length : 0;
}
