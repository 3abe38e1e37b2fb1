// Deletes keys on the small volume at `Deno.args[0]` while a snapshot keeps a WAL that has taken the free space, and
// again after another program has taken it. Prints the outcomes.
import * as E from "fp-ts/lib/Either.js";
import { fileStorage, startNode, tcpTransport } from "../../../mod.ts";
import { kvStateMachine, sqliteStore } from "../../../effects/kv/mod.ts";
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { volumeSpace } from "../../../effects/base/disk/volume.ts";
import { bytes } from "../../support/bytes.ts";
import { right } from "../../support/either.ts";

const [volume] = Deno.args;
const store = right(await sqliteStore({ folder: `${volume}/kv` }));
const node = await startNode({
  id: 1,
  cluster: { 1: "127.0.0.1:0" },
  storage: fileStorage(`${volume}/raft`, { segmentBytes: 1 << 16 }),
  transport: tcpTransport({ listen: "127.0.0.1:0" }),
  stateMachine: kvStateMachine(store),
  logger: { log: () => {} },
});
const patient = { timeoutMs: 60_000 };

/** Acts as another program that leaves `freeBytes` of the volume. */
function fillVolume(freeBytes: number): void {
  const size = Math.max(0, volumeSpace(volume)!.freeBytes - freeBytes);
  Deno.writeFileSync(`${volume}/other`, new Uint8Array(size), { append: true });
}

/** Sends a delete whose log entry takes about `kib`. */
async function remove(kib: number): Promise<string> {
  const keys = Array.from({ length: kib }, (_, i) => bytes(`${i}`.padEnd(1_024)));
  const result = await node.propose({ type: "Delete", cf: "default", keys }, patient);
  return E.isRight(result) ? "deleted" : result.left.type === "Rejected" ? result.left.reason : result.left.type;
}

/** Rewrites 3 MB with short commands, so that compacting the log can free next to nothing. */
async function write(round: number): Promise<void> {
  for (let i = 0; i < 6; i++) {
    const pair = { key: bytes(`${i}`), value: bytes("v") };
    right(await node.propose({ type: "SetRange", cf: "default", offset: 500_000 + round, ...pair }, patient));
  }
  await store.durability.sync();
}

await write(1);
await write(2); // From now on, a checkpoint needs no room for the database to grow.
const snapshot = store.snapshot()[Symbol.asyncIterator]();
await write(3);
fillVolume(1 << 15);
const waiting = remove(500);
console.log(`during the snapshot: ${await Promise.race([waiting, wait(1_000, systemClock).then(() => "waits")])}`);
await snapshot.return?.();
console.log(`after it: ${await waiting}`);

fillVolume(1 << 15);
console.log(`another program: ${await remove(6_000)}`); // More than the log and the WAL could ever return.
Deno.removeSync(`${volume}/other`);
await node.close();
await store.close();
