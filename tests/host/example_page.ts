// One node of the example host in a browser tab, with IndexedDB and a broadcast channel.
/// <reference lib="dom" />
import { proposal } from "../../core/mod.ts";
import { openDatabase } from "../../docs/examples/host/browser_storage.ts";
import { Host } from "../../docs/examples/host/logic.ts";

/** Starts a node. The result's `commands` is its state machine. */
async function startNode(id: number, isNew: boolean) {
  const commands: string[] = [];
  const storage = await openDatabase(`node-${id}`, { isNew });
  const channel = new BroadcastChannel("raft");
  const host = new Host({
    id,
    voters: [1, 2, 3],
    ...storage,
    apply: (command) => commands.push(command),
    save: () => JSON.stringify(commands),
    restore: (state) => commands.splice(0, commands.length, ...JSON.parse(state)),
    snapshotEvery: 4,
    send: (_, json) => channel.postMessage(json),
    stop: (error) => reportError(error),
  });
  channel.onmessage = ({ data }) => host.receive(data);
  setInterval(() => host.tick(Math.random()), 50);
  const propose = (text: string) => host.propose([proposal(new TextEncoder().encode(text))]);
  return { commands, propose, storedWrites: storage.stored };
}

Object.assign(globalThis, { startNode });
