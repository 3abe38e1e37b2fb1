// Adds rows to the user in its second argument until the volume in its first one is full, and starts it again. Another program's
// reader prevents every checkpoint until then. It prints the last committed index, and what the start finds.
import fs from "node:fs";
import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import { setTimeout as delay } from "node:timers/promises";
import { USERS } from "./users.ts";

const [volume, name] = process.argv.slice(2);
const { file, open } = USERS[name];
const path = `${volume}/data/${file}`;

const first = await open(`${volume}/data`);
await first.write(1, 1);
await first.durability.sync();
const reader = new DatabaseSync(path, { readOnly: true });
reader.exec("BEGIN; SELECT * FROM sqlite_schema");
let written = 1;
// RaftKV waits for space, and a machine fails.
while (await Promise.race([first.write(written + 1, written + 1).then(() => true, () => false), delay(3_000)])) {
  written++;
}
reader.close();
await first[Symbol.asyncDispose]();

const second = await open(`${volume}/data`);
const { index } = second.durability;
const rows = await Promise.all(Array.from({ length: index }, (_, i) => second.read(i + 1)));
await second.durability.sync();
const walBytes = fs.statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? 0;
console.log(JSON.stringify([written, index, rows.filter((row, i) => row !== i + 1).length, walBytes]));
process.exit(0);
