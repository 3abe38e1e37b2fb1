// Prints the users that a reducer sees in three concurrent dispatches.
import { AsyncLocalStorage } from "node:async_hooks";
import { replicate } from "../../../mod.ts";
import { simulatedWorld } from "./world.ts";

const { options, run } = simulatedWorld(1);
const user = new AsyncLocalStorage<string>();
const store = await run(replicate(options(1), (_: string, __: null) => `${user.getStore()}`, ""));
const dispatch = (): Promise<string> => store.dispatch(null);
console.log((await run(Promise.all([user.run("ann", dispatch), user.run("bob", dispatch), dispatch()]))).join());
await run(store.close());
