// Counts the async resources of a closed store that Jest's `--detectOpenHandles` would blame, by its rule.
import { createHook } from "node:async_hooks";
import { memoryStorage, replicate, silentLogger } from "../../../mod.ts";

const open = new Set<number>();
let createdCount = 0;
createHook({
  init(id, type, _trigger, resource: { hasRef?(): boolean }) {
    if (type !== "raftfold") return;
    createdCount++;
    if (resource.hasRef?.() !== false) open.add(id);
  },
  destroy: (id) => void open.delete(id),
}).enable();

const options = { id: 1, cluster: ["127.0.0.1:0"], storage: memoryStorage(), logger: silentLogger };
// The export keeps the store from the garbage collector, as a test's variable does.
export const store = await replicate(options, (sum: number, by: number) => sum + by, 0);
store.subscribe(() => {});
await store.dispatch(1);
await store.close();
setTimeout(() => console.log(createdCount === 0 ? "no resource was created" : `${open.size} open`));
