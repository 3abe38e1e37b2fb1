// Runs the host's logic in `fuzzRaft`, which simulates the network, the clock and crashes:
//
//   deno run host/fuzz.ts
import { proposal } from "@raftfold/raftfold/core";
import { fuzzRaft, type RaftHost } from "@raftfold/raftfold/sim";
import { Host, type StateMachine, type Storage } from "./logic.ts";

const MAX_WRITE_MS = 10;

/** A write takes time, so that messages arrive meanwhile, and a crash can lose it. */
function slowStorage({ clock, random, store }: RaftHost): Storage {
  let count = store.get<number>("count") ?? 0;
  return {
    stored: Array.from({ length: count }, (_, i) => store.get(`write ${i}`)),
    async write(json, replacesAll) {
      await new Promise<void>((resolve) => clock.setTimeout(resolve, random() * MAX_WRITE_MS));
      if (replacesAll) count = 0;
      store.set(`write ${count}`, json);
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
function reportingMachine(fuzzer: RaftHost): StateMachine & { compact(index: number, snapshot: string): void } {
  let history: Applied[] = [];
  return {
    apply(command, index) {
      history.push({ index, command });
      fuzzer.apply(index, command);
    },
    save: () => JSON.stringify(history),
    restore(state) {
      const lastReported = history.at(-1)?.index ?? 0;
      history = JSON.parse(state);
      for (const { command, index } of history) {
        if (index > lastReported) fuzzer.apply(index, command);
      }
    },
    compact(index, snapshot) {
      history = [{ index, command: { snapshot } }, ...history.filter((applied) => applied.index > index)];
    },
  };
}

/** The fuzzer calls this whenever a node starts or restarts. */
export function createNode(fuzzer: RaftHost) {
  const machine = reportingMachine(fuzzer);
  const host = new Host({
    id: fuzzer.id,
    voters: [fuzzer.id, ...fuzzer.peers],
    ...slowStorage(fuzzer),
    ...machine,
    snapshotEvery: Infinity, // the fuzzer decides when to compact
    send: fuzzer.send,
    stop(error) {
      // A write's callback has no caller, so a timer passes the error on to the fuzzer.
      fuzzer.clock.setTimeout(() => {
        throw error;
      });
    },
  });
  return {
    receive(json: unknown): void {
      if (!host.receive(json)) throw new Error("The host refused the message of a correct peer.");
    },
    tick(): void {
      host.tick(fuzzer.random());
    },
    propose(command: string): void {
      host.propose([proposal(new TextEncoder().encode(command))]); // the fuzzer watches what is applied
    },
    compact(index: number, snapshot: string): void {
      machine.compact(index, snapshot);
      host.compact();
    },
  };
}

if (import.meta.main) {
  const { coverage } = await fuzzRaft(createNode, { exerciseSnapshots: true });
  console.log(coverage);
}
