// Measures the figures of "A large state" in docs/reference/replicate.md, in CPU milliseconds. For Node and Bun, run the
// output of `deno bundle`.
//
//   store_cost.ts dispatch            one dispatch, for each shape of 100,000 items
//   store_cost.ts fill DIR ITEMS      stores an array of ITEMS, and then 300 appends
//   store_cost.ts restart DIR         a restart in that directory, until the first read
import process from "node:process";
import { memoryStorage, replicate } from "../../../effects/mod.ts";

const [command, dataDir, items] = process.argv.slice(2);
const MEMBER = { id: 1, cluster: ["127.0.0.1:7001"] };
const BUCKETS = 316;

const item = (id: number) => ({ id, text: "x".repeat(80) });
const list = (length: number) => Array.from({ length }, (_, id) => item(id));
const record = (length: number) => Object.fromEntries(list(length).map((one) => [`key${one.id}`, one]));
const append = (all: readonly unknown[], count: number) => [...all, ...list(count)];
const setKey = (all: object, n: number) => ({ ...all, [`key${n % BUCKETS}`]: item(-n) });
const setInBucket = (all: readonly object[], n: number) => all.with(n % BUCKETS, setKey(all[n % BUCKETS], n));

function cpuMs(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1_000;
}

async function dispatchMs<State>(reducer: (state: State, n: number) => State, initial: State): Promise<string> {
  const store = await replicate({ ...MEMBER, storage: memoryStorage() }, reducer, initial);
  let n = 0;
  const meanOver = async (ms: number): Promise<number> => {
    const [began, first] = [cpuMs(), n];
    while (cpuMs() - began < ms) await store.dispatch(++n);
    return (cpuMs() - began) / (n - first);
  };
  await store.read();
  await meanOver(500);
  const mean = await meanOver(1_500);
  await store.close();
  return mean.toFixed(1);
}

if (command === "dispatch") {
  console.log("buckets", await dispatchMs(setInBucket, Array.from({ length: BUCKETS }, () => record(BUCKETS))));
  console.log("array", await dispatchMs<readonly unknown[]>((all) => append(all, 1), list(100_000)));
  console.log("object", await dispatchMs<object>(setKey, record(100_000)));
} else {
  const began = cpuMs();
  const store = await replicate<readonly unknown[], number>({ ...MEMBER, dataDir }, append, []);
  if (command === "fill") {
    for (const count of [Number(items), ...Array(300).fill(1)]) await store.dispatch(count, { timeoutMs: Infinity });
  } else console.log((await store.read()).length, "items:", Math.round(cpuMs() - began));
  await store.close();
}
