// A program on `startHost`: a replicated key-value store with files, WebSockets on loopback, snapshots and
// membership changes. Copy it together with the directory host/.
//
//   deno run -A host.ts 1 --new
//   curl -L localhost:7101/kv -d colour=red
//   curl -L localhost:7101/kv/colour
//   deno run -A host.ts 4 --new
//   curl -L -X PUT localhost:7101/members/4
//
// Start the nodes 1, 2 and 3 in separate terminals, and omit --new at later starts. Each line of a request's body is one
// command. Node N listens on port 7100 + N, or on PORT_N if that variable is set.
//
// DELETE removes a member, and answers as soon as the change is committed. The remaining nodes may not know that yet, so
// before you stop a leader that has removed itself, wait until a write to them succeeds.
//
// A follower redirects each request to the leader. With --forward, it serves /kv itself.
//
// With --record, a node appends each of its inputs to logs/node-ID.jsonl, for `raftfold replay logs`. With --numbered,
// it records numbered lines, which `replay` also reads after a logger or a rotation has handled them.
import * as raft from "@raftfold/raftfold/core";
import { recordLog, startHost } from "@raftfold/raftfold/host";
import { openFile } from "./host/file_storage.ts";
import { type KeyValueHost, keyValueMachine } from "./host/machine.ts";
import { portOf, sendToPeer } from "./host/peers.ts";
import { handle } from "./host/server.ts";

const USAGE = "Usage: [SNAPSHOT_EVERY=ENTRIES] host.ts ID [--new] [--forward] [--record] [--numbered]";
const FIRST_VOTERS = [1, 2, 3];

/** Returns a `step` that also logs its input. All runs of a node append to one file, where `replay` sees its restarts. */
async function recordingStep(id: number, numbered: boolean): Promise<typeof raft.step> {
  await Deno.mkdir("logs", { recursive: true });
  // The write is synchronous, so that a killed process has logged the cause of every message that it has sent.
  const write = (line: string): void => Deno.writeTextFileSync(`logs/node-${id}.jsonl`, `${line}\n`, { append: true });
  return recordLog({ now: Date.now, numbered, write }).step;
}

async function main(): Promise<void> {
  const id = Number(Deno.args[0]);
  const snapshotEvery = Deno.env.get("SNAPSHOT_EVERY");
  if (!(id >= 1 && Number(snapshotEvery ?? 1) >= 1)) throw new Error(USAGE);
  const forward = Deno.args.includes("--forward");

  // Listening comes before opening the file, so that a new node whose port is taken can be started with --new again.
  const started = Promise.withResolvers<KeyValueHost>();
  Deno.serve(
    { hostname: "127.0.0.1", port: portOf(id) },
    async (request) => handle(request, await started.promise, { forward }),
  );

  const numbered = Deno.args.includes("--numbered");
  const host = await startHost({
    id,
    voters: FIRST_VOTERS,
    storage: await openFile(`node-${id}.jsonl`, { isNew: Deno.args.includes("--new") }),
    send: sendToPeer,
    machine: keyValueMachine,
    forward,
    // Without this option, the host also considers the sizes of the log and of the last snapshot.
    ...snapshotEvery === undefined ? {} : { snapshotEvery: Math.ceil(Number(snapshotEvery)) },
    step: numbered || Deno.args.includes("--record") ? await recordingStep(id, numbered) : raft.step,
  });
  started.resolve(host);
  await host.stopped; // a failed write ends the process
}

if (import.meta.main) await main();
