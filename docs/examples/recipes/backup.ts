// Backs up a store of one process, and restores it into another directory. Run it in an empty directory:
//
//   deno run -A backup.ts
import { open } from "node:fs/promises";
import * as E from "fp-ts/lib/Either.js";
import {
  fileStorage,
  openBackup,
  replicate,
  restoreBackup,
  systemClock,
  systemDisk,
  systemRandom,
} from "@raftfold/raftfold";

function orThrow<A>(result: E.Either<unknown, A>): A {
  if (E.isLeft(result)) throw result.left;
  return result.right;
}

const address = "127.0.0.1:7041";
const start = (dataDir: string) => replicate({ id: 1, cluster: [address], dataDir }, (sum, n: number) => sum + n, 0);

const store = await start("original");
await store.dispatch(5);

// Back up: copy the snapshot into a new file, and fsync it.
const snapshot = orThrow(await store.node.backup());
const file = await open("monday.backup", "wx", 0o600);
try {
  const buffer = new Uint8Array(1 << 20);
  for (let at = 0; at < snapshot.size;) {
    await snapshot.prefetch?.(at);
    const length = snapshot.read(buffer, at);
    await file.writeFile(buffer.subarray(0, length));
    at += length;
  }
  await file.sync();
} finally {
  snapshot.close();
  await file.close();
}
await store.close();

// Restore: once for each initial member, with its own id and directory.
const backup = orThrow(openBackup(systemDisk("."), "monday.backup", systemClock));
const members = new Map([[1, address]]);
orThrow(await restoreBackup(backup, fileStorage("restored"), { id: 1, members, random: systemRandom })());
backup.close();

const restored = await start("restored");
console.log(await restored.read()); // 5
await restored.close();
