// A regression test from a message log. It fails until the host no longer makes the mistake that the log shows:
//
//   deno run -RW @raftfold/raftfold/cli shrink logs    # writes shrunk.jsonl
//   deno test -R host/log_test.ts
//
// For your own host, rewrite `start`, and copy rerun.ts as it is. docs/guides/replay.md explains both.
import { peerMessageFor } from "@raftfold/raftfold/host";
import { Host } from "./logic.ts";
import { rerun, type StartHost } from "./rerun.ts";

/** Keep a log for each mistake that you have fixed. Paths after `--` on the command line replace this list. */
const LOGS = Deno.args.length > 0 ? Deno.args : ["shrunk.jsonl"];

/** Starts a host from what is in `store`, and returns the function that gives it an input from outside. */
const start: StartHost = ({ delay, fail, id, send, step, store, voters }) => {
  const writes = (): unknown[] => store.get<unknown[]>("writes") ?? [];
  const host = new Host({
    id,
    voters,
    stored: writes(),
    async write(json, replacesAll) {
      await delay();
      store.set("writes", replacesAll ? [json] : [...writes(), json]);
    },
    send: (_to, json) => send(json),
    stop: fail,
    // The mistakes that a log shows do not depend on the state machine.
    apply() {},
    save: () => "",
    restore() {},
    snapshotEvery: Infinity, // the log decides when to compact
  }, step);
  return (input) => {
    if ("from" in input) return host.receive(peerMessageFor(id).encode(input));
    switch (input.type) {
      case "Tick":
        return host.tick(input.random);
      case "Propose":
        return host.propose(input.entries);
      case "ReadIndex":
        return host.read();
      case "SnapshotAvailable":
      case "Compact":
        return host.compact();
      default:
        throw new Error(`This host has no method for ${input.type}.`);
    }
  };
};

for (const path of LOGS) {
  Deno.test(`the host does not repeat the mistake in ${path}`, () => rerun(Deno.readTextFileSync(path), start));
}
