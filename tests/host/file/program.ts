// Runs a node on the file storage, in any runtime: DIRECTORY new|old|check. With `new`, it runs until it is killed.
import process from "node:process";
import { openFileStorage } from "../../../effects/host/file/mod.ts";
import { checkStorage, startHost } from "../../../effects/host/mod.ts";

const [directory, mode] = process.argv.slice(2);
if (mode === "check") {
  await checkStorage((name, options) => openFileStorage(`${directory}/${name}`, options), {
    sequences: 1,
    large: true,
  });
  console.log("passes");
} else {
  const storage = await openFileStorage(`${directory}/node.jsonl`, { isNew: mode === "new" });
  const machine = { initial: 0, apply: (count: number, _command: null) => [count + 1, count + 1] as const };
  const host = await startHost({ id: 1, voters: [1], storage, send() {}, machine, tickMs: 5, snapshotEvery: 3 });
  await host.waitForLeader({ timeoutMs: Infinity });
  do {
    const outcome = await host.propose(null, { timeoutMs: Infinity });
    if (outcome._tag === "Right") console.log(String(outcome.right));
  } while (mode === "new");
  await host.close();
}
