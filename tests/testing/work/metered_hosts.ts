// Hosts of `startHost`, whose work is counted through the options `machine`, `storage` and `send`.
import * as E from "fp-ts/lib/Either.js";
import { type HostMachine, memoryHostStorage, type RunningHost, startHost } from "../../../effects/host/mod.ts";
import type { Work } from "./bounds.ts";
import type { Shell } from "./rounds.ts";

export const meteredHosts: Shell = ({ limit, size, stateBytes }, clock, random) => {
  const voters = Array.from({ length: size }, (_, i) => i + 1);
  const storages = voters.map(() => memoryHostStorage());
  const hosts = new Map<number, RunningHost<number, string, null>>();
  let isolated: number | null = null;
  return {
    costs: {
      entriesPerSnapshot: limit,
      bytesPerEntry: 60,
      bytesPerBatch: 350,
      logCopies: 1,
      fixedBytes: 1_000,
      idleMessagesPerSecond: 10,
    },
    isolate: (id) => isolated = id,
    async start(id, work) {
      const storage = storages[id - 1];
      const host = await startHost({
        ...{ id, voters, clock, random, forward: true, snapshotEvery: limit },
        machine: counter(work, stateBytes),
        strictReplay: false, // marks call the codec too, and tests/host/guard_test.ts bounds their number
        storage: {
          ...storage,
          write(write) {
            work.bytesWritten += JSON.stringify(write).length;
            storage.write(write);
            return new Promise<void>((resolve) => clock.after(1, resolve));
          },
        },
        send(to, json) {
          const message = JSON.parse(JSON.stringify(json));
          work.messagesSent++;
          if (message.type === "Append") work.entriesSent += message.entries.length;
          if (message.type === "InstallSnapshot") work.snapshotsOffered++;
          if (isolated !== id && isolated !== to) clock.after(1, () => hosts.get(to)?.receive(message));
        },
      });
      hosts.set(id, host);
      return {
        count: () => host.state,
        isLeader: () => host.node.role === "leader",
        propose: host.propose,
        stop: host.close,
      };
    },
  };
};

/** A start copies the initial state through the codec, which does not count as a snapshot. */
function counter(work: Work, stateBytes: number): HostMachine<number, string, null> {
  return {
    initial: 0,
    apply(count) {
      work.commandsApplied++;
      return [count + 1, null];
    },
    stateCodec: {
      encode(count) {
        if (count > 0) work.snapshotsTaken++;
        return new TextEncoder().encode(`${count}`.padEnd(stateBytes));
      },
      decode(bytes) {
        const count = Number(new TextDecoder().decode(bytes));
        if (count > 0) work.snapshotsRestored++;
        return E.right(count);
      },
    },
  };
}
