// Runs a host in `fuzzRaft`, which simulates the network, the clock and crashes. A program on `startHost` does not need
// this file. It shows how to connect a handwritten host.
//
//   deno run host/fuzz.ts
import * as E from "fp-ts/lib/Either.js";
import { type HostMachine, type HostStorage, startHost } from "@raftfold/raftfold/host";
import { fuzzRaft, type RaftHost } from "@raftfold/raftfold/sim";
import { keyValueMachine } from "./machine.ts";

const MAX_WRITE_MS = 10;

/** A write takes time, so that messages arrive meanwhile, and a crash can lose it. */
function slowStorage({ clock, random, store }: RaftHost): HostStorage {
  let count = store.get<number>("count") ?? 0;
  return {
    read: () => Array.from({ length: count }, (_, i) => store.get(`write ${i}`)),
    async write(write) {
      await new Promise<void>((resolve) => clock.setTimeout(resolve, random() * MAX_WRITE_MS));
      if (write.snapshot !== null) count = 0;
      store.set(`write ${count}`, write);
      store.set("count", ++count);
    },
  };
}

interface Applied {
  readonly index: number;
  readonly command: string | { readonly snapshot: string };
}

/**
 * A state machine that reports to the fuzzer. The fuzzer compacts at any applied index, while the host saves only its
 * latest state, so that state is the fuzzer's snapshot followed by the later commands.
 */
function reportingMachine(fuzzer: RaftHost) {
  let history: Applied[] = [];
  const machine: HostMachine<null, string, null> = {
    initial: null,
    apply(_, command, index) {
      history.push({ index, command });
      fuzzer.apply(index, command);
      return [null, null];
    },
    commandCodec: keyValueMachine.commandCodec, // the fuzzer looks for its commands as plain text
    stateCodec: {
      encode: () => new TextEncoder().encode(JSON.stringify(history)),
      decode(bytes) {
        const lastReported = history.at(-1)?.index ?? 0;
        history = JSON.parse(new TextDecoder().decode(bytes));
        for (const { command, index } of history) {
          if (index > lastReported) fuzzer.apply(index, command);
        }
        return E.right(null);
      },
    },
  };
  const compact = (index: number, snapshot: string): void => {
    history = [{ index, command: { snapshot } }, ...history.filter((applied) => applied.index > index)];
  };
  return { compact, machine };
}

/** The fuzzer calls this whenever a node starts or restarts. */
export async function createNode(fuzzer: RaftHost) {
  const { compact, machine } = reportingMachine(fuzzer);
  const host = await startHost({
    id: fuzzer.id,
    voters: [fuzzer.id, ...fuzzer.peers],
    storage: slowStorage(fuzzer),
    send: fuzzer.send,
    machine,
    tickMs: 10,
    snapshotEvery: Infinity, // the fuzzer decides when to compact
    random: { next: fuzzer.random },
    clock: {
      after(ms, callback) {
        const timer = fuzzer.clock.setTimeout(callback, ms);
        return () => fuzzer.clock.clearTimeout(timer);
      },
    },
  });
  // A timer passes the error on to the fuzzer.
  host.stopped.catch((error) =>
    fuzzer.clock.setTimeout(() => {
      throw error;
    })
  );
  return {
    receive(json: unknown): void {
      if (!host.receive(json)) throw new Error("The host refused the message of a correct peer.");
    },
    propose(command: string): void {
      host.propose(command); // the fuzzer watches what is applied
    },
    compact(index: number, snapshot: string): void {
      compact(index, snapshot);
      host.takeSnapshot();
    },
  };
}

if (import.meta.main) {
  const { coverage } = await fuzzRaft(createNode, { exerciseSnapshots: true });
  console.log(coverage);
}
