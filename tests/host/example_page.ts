// One host in a browser tab, with IndexedDB and a broadcast channel.
/// <reference lib="dom" />
import { openDatabase } from "../../docs/examples/host/browser_storage.ts";
import { checkStorage, startHost } from "../../effects/host/mod.ts";

async function startNode(id: number, isNew: boolean) {
  const storage = await openDatabase(`node-${id}`, { isNew });
  const storedWrites = await storage.read();
  const channel = new BroadcastChannel("raft");
  const host = await startHost({
    id,
    voters: [1, 2, 3],
    storage,
    send: (_, json) => channel.postMessage(json),
    machine: { initial: "", apply: (commands, command: string) => [commands + command, null] },
    snapshotEvery: 4,
    tickMs: 50,
  });
  channel.onmessage = ({ data }) => host.receive(data);
  const propose = async (text: string) => (await host.propose(text))._tag === "Right";
  return { host, propose, storedWrites };
}

Object.assign(globalThis, { checkDatabase: () => checkStorage(openDatabase, { large: true }), startNode });
