// A store that outlives hot reloads. Next.js, Vite and `bun --hot` evaluate a module again in the same process, where the
// first store still holds its directory and port. So this module starts the store once, keeps its promise in `globalThis`,
// and lets it call the latest code.
//
// Call `getStore()` wherever you need the store. A change to the options needs a restart. PM2 and `--watch` start a new
// process, and need none of this.
import { setTimeout as delay } from "node:timers/promises";
import { replicate } from "@raftfold/raftfold";

const code = {
  reducer: (sum: number, add: number) => sum + add,
  work: () => console.log("working"),
};

const shared = globalThis as typeof globalThis & { appCode: typeof code; appStore?: ReturnType<typeof start> };
shared.appCode = code;

function start() {
  const options = { id: 1, cluster: ["127.0.0.1:7096"] };
  return replicate(options, (sum: number, add: number) => shared.appCode.reducer(sum, add), 0, async (signal) => {
    for (; !signal.aborted; await delay(1_000, null, { signal })) await shared.appCode.work();
  });
}

export function getStore() {
  return shared.appStore ??= start().catch((error) => {
    shared.appStore = undefined; // the next call tries again
    throw error;
  });
}
