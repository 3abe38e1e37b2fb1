/** Snapshots whose chunks exceed the storage's chunk size. */
import { assertEquals } from "@std/assert";
import * as t from "io-ts";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { jsonCodec } from "../../../../effects/machine/json_codec.ts";
import type { StateMachine } from "../../../../effects/machine/state_machine.ts";
import { startNode } from "../../../../effects/runtime/start_node.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import { memoryNetwork } from "../../../../effects/runtime/transport/memory/memory_network.ts";
import { right } from "../../../support/either.ts";

/** A list of strings. */
function notes(): StateMachine<string, number, null, readonly string[]> {
  let all: string[] = [];
  return {
    codec: { command: jsonCodec(t.string), reply: jsonCodec(t.number) },
    apply: ({ commands }) => commands.map((note) => all.push(note)),
    query: () => all,
    async *snapshot() {
      yield new TextEncoder().encode(JSON.stringify(all));
    },
    async restore(chunks) {
      const [pieces, decoder] = [await Array.fromAsync(chunks), new TextDecoder()];
      all = JSON.parse(pieces.map((piece) => decoder.decode(piece, { stream: true })).join(""));
    },
  };
}

Deno.test("a large snapshot chunk is split, and `restore` may retain the pieces", async () => {
  const clock = new SimulatedClock();
  const storage = fileStorage("memory", { disk: memoryDisk(), clock });
  const start = () =>
    startNode({
      id: 1,
      cluster: { 1: "one" },
      storage,
      transport: memoryNetwork(clock, seededRandom(1)).transport("one"),
      stateMachine: notes(),
      clock,
      random: seededRandom(1),
    });
  const node = await clock.waitFor(start());
  const written = ["a", "b"].map((letter) => letter.repeat(800_000));
  for (const note of written) right(await clock.waitFor(node.propose(note)));
  const index = await clock.waitFor(node.compact());
  assertEquals([node.status().snapshot, node.status().applied], [index, index]);
  await clock.waitFor(node.close());

  const again = await clock.waitFor(start());
  const read = right(await clock.waitFor(again.read(null)));
  assertEquals(read.map((note) => note.length), [800_000, 800_000]);
  assertEquals(read.join("") === written.join(""), true, "the state is another one");
  await clock.waitFor(again.close());
});
