// What replay.md of 0.5.0 says about the verdicts and exit codes of `replay` for a node's recording.
import assert from "node:assert/strict";
import { fileRecorder } from "../../../../effects/replay/recording/mod.ts";
import * as raft from "../../../../mod.ts";
import { type Machine, program, raftfold } from "./machine.ts";
import { right } from "./world.ts";

/** Records a node that commits a command and shuts down. Returns the path of the recording. */
async function record(m: Machine): Promise<string> {
  const directory = m.path("recording");
  const node = await m.single({ recorder: fileRecorder({ disk: raft.systemDisk(directory), clock: m.clock }) });
  right(await m.wait(node.propose(1)));
  await m.wait(node.close());
  const names = [...Deno.readDirSync(directory)].map(({ name }) => name).filter((name) => name.endsWith(".recording"));
  assert.equal(names.length, 1, names.join());
  return `${directory}/${names[0]}`;
}

program("a truncated recording exits with 1, and with 0 if --unfinished allows it", async (m) => {
  const file = await record(m);
  assert.match(await m.exits(0, "replay", file), /steps, as recorded/);
  Deno.truncateSync(file, Deno.statSync(file).size - 2);
  const { code, err } = await m.wait(raftfold("replay", file));
  assert.equal(code, 1);
  assert.match(err, /--unfinished/);
  await m.exits(1, "replay", "--json", file);
  assert.match(await m.exits(0, "replay", "--unfinished", file), /steps, as recorded/);
});

program("a reducer that differs from the recording exits with 1, even with --unfinished", async (m) => {
  const file = await record(m);
  const reducer = m.file("ignores_messages.js", "export const step = (state) => [state, []];");
  for (const flags of [[], ["--unfinished"]]) {
    assert.match(await m.exits(1, "replay", "--with", reducer, ...flags, file), /not as recorded/);
  }
});
