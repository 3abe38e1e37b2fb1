// Checks two storages on Deno KV, which takes 64 KiB in a value, and 800 KiB or 1,000 changes in a transaction. Prints the
// verdicts as JSON. It needs --unstable-kv, and its argument is the path of the database.
/// <reference lib="deno.unstable" />
import { checkStorage, type HostStorage, type HostWrite, startHost } from "../../effects/host/mod.ts";

const PART_BYTES = 60_000;
const kv = await Deno.openKv(Deno.args[0]);

function partsOf(write: HostWrite): readonly Uint8Array[] {
  const bytes = new TextEncoder().encode(`${JSON.stringify(write)}\n`);
  const length = Math.ceil(bytes.length / PART_BYTES);
  return Array.from({ length }, (_, i) => bytes.slice(i * PART_BYTES, (i + 1) * PART_BYTES));
}

/** The parts from `first` to before `end` are the stored writes. */
interface Pointer {
  readonly first: number;
  readonly end: number;
}

/** `commit` stores the parts from `before.end` on, switches the pointer, and deletes the parts before `after.first`. */
function storageWith(
  commit: (name: string, parts: readonly Uint8Array[], before: Pointer, after: Pointer) => Promise<unknown>,
): (name: string) => HostStorage {
  return (name) => {
    let pointer: Pointer = { first: 0, end: 0 };
    return {
      async read() {
        pointer = (await kv.get<Pointer>([name, "pointer"])).value ?? pointer;
        const range = { start: [name, pointer.first], end: [name, pointer.end] };
        const parts = await Array.fromAsync(kv.list<Uint8Array<ArrayBuffer>>(range), ({ value }) => value);
        return (await new Blob(parts).text()).split("\n").slice(0, -1).map((line) => JSON.parse(line));
      },
      async write(write) {
        const parts = partsOf(write);
        const after = { first: write.snapshot === null ? pointer.first : pointer.end, end: pointer.end + parts.length };
        await commit(name, parts, pointer, after);
        pointer = after;
      },
    };
  };
}

const inOneTransaction = storageWith((name, parts, before, after) => {
  const transaction = kv.atomic().set([name, "pointer"], after);
  parts.forEach((part, i) => transaction.set([name, before.end + i], part));
  for (let i = before.first; i < after.first; i++) transaction.delete([name, i]);
  return transaction.commit();
});

/** The pattern that the reference describes. */
const partsThenPointer = storageWith(async (name, parts, before, after) => {
  for (const [i, part] of parts.entries()) await kv.set([name, before.end + i], part);
  await kv.set([name, "pointer"], after);
  for (let i = before.first; i < after.first; i++) await kv.delete([name, i]);
});

/** Takes a snapshot of 2 MB, and returns the size of the state after a restart. */
async function restartedSize(storage: () => HostStorage): Promise<number> {
  const machine = { initial: "", apply: (state: string, text: string) => [state + text, null] as const };
  const start = () => startHost({ id: 1, voters: [1], storage: storage(), send() {}, machine, tickMs: 5 });
  const host = await start();
  await host.waitForLeader();
  for (let i = 0; i < 20; i++) await host.propose("x".repeat(100_000));
  host.takeSnapshot().then(() => host.close());
  await host.stopped;
  await using restarted = await start();
  return restarted.state.length;
}

const verdicts: Record<string, unknown> = {};
for (const [name, open] of Object.entries({ inOneTransaction, partsThenPointer })) {
  const check = (large: boolean) => checkStorage(open, { large, sequences: 1 }).then(() => "passes", String);
  const host = await restartedSize(() => open(name)).catch(String);
  verdicts[name] = { usual: await check(false), large: await check(true), host };
}
kv.close();
console.log(JSON.stringify(verdicts));
