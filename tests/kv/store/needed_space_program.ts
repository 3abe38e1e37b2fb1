// Blocks a flush on the small volume at `Deno.args[0]`, and then frees exactly the space that the store asks for.
import { randomBytes } from "node:crypto";
import { volumeSpace } from "../../../effects/base/disk/volume.ts";
import { stateAbilities } from "../../../effects/machine/abilities.ts";
import { bytes } from "../../support/bytes.ts";
import { waitFor } from "../../support/wait.ts";
import { openSqlite } from "./sqlite_support.ts";

const [volume] = Deno.args;

function leaveFree(freeBytes: number): void {
  const size = Deno.statSync(`${volume}/other`).size + volumeSpace(volume)!.freeBytes - freeBytes;
  if (size > Deno.statSync(`${volume}/other`).size) Deno.writeFileSync(`${volume}/other`, new Uint8Array(size));
  else Deno.truncateSync(`${volume}/other`, size);
}

async function rewrite(index: number, step: number): Promise<void> {
  for (let i = 0; i < 2_000; i += step) store.put("default", bytes(`${i}`.padStart(4)), randomBytes(2_000));
  await store.commit(index, []);
  await store.durability.sync();
}

let store = await openSqlite(`${volume}/kv`);
await rewrite(1, 1);
await store.close();
store = await openSqlite(`${volume}/kv`);
Deno.writeTextFileSync(`${volume}/other`, "");
leaveFree(1 << 20);
const rewritten = rewrite(2, 2);
const neededBytes = (): number => stateAbilities(store.durability).obstacle()?.neededBytes ?? 0;
await waitFor("the blocked flush", () => neededBytes() > 0);
console.log(`needs ${Math.ceil(neededBytes() / 2 ** 20)} MiB`);
leaveFree(neededBytes());
await waitFor("the flush", () => store.durability.durable() === 2);
await rewritten;
console.log("flushed");
await store.close();
