// Deletes keys on the small volume at `Deno.args[0]` while a snapshot keeps a WAL that has taken the free space, and
// again after another program has taken it. Prints both outcomes.
import * as E from "fp-ts/lib/Either.js";
import { fileStorage, startNode, tcpTransport } from "../../../mod.ts";
import { kvStateMachine, sqliteStore } from "../../../effects/kv/mod.ts";
import { systemClock, wait } from "../../../effects/runtime/clock/clock.ts";
import { volumeSpace } from "../../../effects/runtime/disk/volume.ts";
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

/** Sends a delete of about `kib`, which is more than the log has preallocated. */
async function remove(kib: number): Promise<string> {
  const keys = Array.from({ length: kib }, (_, i) => bytes(`${i}`.padEnd(1_024)));
  const result = await node.propose({ type: "Delete", cf: "default", keys }, patient);
  return E.isRight(result) ? "deleted" : result.left.type === "Rejected" ? result.left.reason : result.left.type;
}

async function write(filler: number): Promise<void> {
  const pairs = Array.from(
    { length: 500 },
    (_, i) => ({ key: bytes(`${i}`), value: new Uint8Array(4e3).fill(filler) }),
  );
  right(await node.propose({ type: "SetMany", cf: "default", pairs }, patient));
  await store.durability.sync();
}

await write(1);
const snapshot = store.snapshot()[Symbol.asyncIterator]();
await write(2);
await node.compact();
await wait(1_000, systemClock);
fillVolume(1 << 15);
const waiting = remove(200);
await wait(1_000, systemClock);
await snapshot.return?.();
console.log(`own WAL: ${await waiting}`);

fillVolume(1 << 15);
console.log(`another program: ${await remove(6_000)}`); // More than the log and the WAL could ever return.
Deno.removeSync(`${volume}/other`);
await node.close();
await store.close();
