// Nodes of `startNode`, whose work is counted through the options `stateMachine`, `storage` and `transport`.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import {
  type Disk,
  fileStorage,
  jsonCodec,
  memoryDisk,
  memoryNetwork,
  silentLogger,
  startNode,
  type StateMachine,
  type Transport,
} from "../../../effects/mod.ts";
import type { Work } from "./bounds.ts";
import type { Shell } from "./rounds.ts";

const SEGMENT_BYTES = 32_768;

export const meteredNodes: Shell = ({ limit, seed, size, stateBytes }, clock, random) => {
  const ids = Array.from({ length: size }, (_, i) => i + 1);
  const cluster = new Map(ids.map((id) => [id, `node-${id}`]));
  const disks = ids.map(() => memoryDisk());
  const network = memoryNetwork(clock, random, { minDelayMs: 1, maxDelayMs: 1 });
  const keep = limit / (seed % 3 === 0 ? 10 : 2);
  return {
    // A segment is filled with zeros before its use, and the next one is prepared early.
    costs: {
      entriesPerSnapshot: limit - keep,
      bytesPerEntry: 40,
      bytesPerBatch: 200 + 300 * size, // Each sync rewrites the mark, which describes all members.
      logCopies: 2,
      fixedBytes: 2 * SEGMENT_BYTES,
      idleMessagesPerSecond: 12,
    },
    isolate: (id) => id === null ? network.healAll() : network.partition([[id], ids.filter((other) => other !== id)]),
    async start(id, work) {
      const stateMachine = new MeteredCounter(work, stateBytes);
      const node = await startNode({
        ...{ id, cluster, clock, random, stateMachine, logger: silentLogger, compaction: { entries: limit, keep } },
        storage: fileStorage("data", { disk: meteredDisk(disks[id - 1], work), clock, segmentBytes: SEGMENT_BYTES }),
        transport: meteredTransport(network.transport(`node-${id}`), work),
      });
      return {
        count: () => stateMachine.query(),
        isLeader: () => node.status().role === "leader",
        propose: (command) => node.propose(command),
        stop: () => node.close({ transferLeadership: false }),
      };
    },
  };
};

class MeteredCounter implements StateMachine<string, null, null, number> {
  readonly codec = { command: jsonCodec(t.string), reply: jsonCodec(t.null) };
  #count = 0;

  constructor(readonly work: Work, readonly stateBytes: number) {}

  apply({ commands }: { readonly commands: readonly string[] }): readonly null[] {
    this.work.commandsApplied += commands.length;
    this.#count += commands.length;
    return commands.map(() => null);
  }

  query(): number {
    return this.#count;
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    this.work.snapshotsTaken++;
    yield new TextEncoder().encode(`${this.#count}`.padEnd(this.stateBytes));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.work.snapshotsRestored++;
    for await (const chunk of chunks) this.#count = Number(new TextDecoder().decode(chunk));
  }
}

function meteredDisk(disk: Disk, work: Work): Disk {
  return {
    ...disk,
    open(path, options) {
      const file = disk.open(path, options);
      const write = file.write.bind(file);
      file.write = (bytes, at) => {
        work.bytesWritten += bytes.length;
        write(bytes, at);
      };
      return file;
    },
  };
}

function meteredTransport(transport: Transport, work: Work): Transport {
  return {
    async open(local, handler) {
      const opened = await transport.open(local, handler);
      if (E.isLeft(opened)) return opened;
      const open = opened.right;
      const { request, send, sendSnapshot } = open;
      open.send = (message) => {
        work.messagesSent++;
        if (message.type === "Append") work.entriesSent += message.entries.length;
        send.call(open, message);
      };
      open.request = (...args) => {
        work.messagesSent++;
        return request.apply(open, args);
      };
      open.sendSnapshot = (...args) => {
        work.snapshotsOffered++;
        return sendSnapshot.apply(open, args);
      };
      return opened;
    },
  };
}
