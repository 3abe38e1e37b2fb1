/** The directories and the backup of a service of `stateMachineOf` keep their state and their first replies. */
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as raft from "../../mod.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { withStored } from "./archive.ts";
import { binary } from "./binary_codec.ts";

interface Command {
  readonly reply: string;
  readonly round: string;
}

interface StoredService {
  readonly state: readonly unknown[];
  /** For each round of keyed commands, the outcome of repeating the command for each reply. */
  readonly outcomes: Record<string, Record<string, string>>;
}

/** Each has its own stored form. JSON cannot hold the last one, so only its first caller gets it. */
const REPLIES: Record<string, unknown> = { object: { "grüß 🙂": [1.5, null] }, null: null, undefined, map: new Map() };

function startService(codecs: string, folders: readonly string[]) {
  const network = raft.memoryNetwork(raft.systemClock, raft.seededRandom(1));
  const cluster = Object.fromEntries(folders.map((_, i) => [i + 1, `node-${i + 1}`]));
  const machine: raft.HostMachine<unknown[], Command, unknown> = {
    initial: [],
    apply: (state, command, index) => [[...state, { index, ...command }], REPLIES[command.reply]],
    ...codecs === "bytes" && { commandCodec: binary(), stateCodec: binary() },
  };
  return Promise.all(folders.map((folder, i) =>
    raft.startNode({
      ...{ id: i + 1, cluster, requestTimeoutMs: 60_000 },
      storage: raft.fileStorage(folder),
      transport: network.transport(cluster[i + 1]),
      stateMachine: raft.stateMachineOf(machine, { withTime: (command, time) => ({ ...command, time }) }),
    })
  ));
}

async function restore(folder: string): Promise<void> {
  const backup = right(raft.openBackup(raft.systemDisk(folder), "service.backup", raft.systemClock));
  const options = { id: 1, members: new Map([[1, "node-1"]]), random: raft.seededRandom(1) };
  right(
    await raft.restoreBackup(backup, raft.fileStorage(`${folder}/from-backup`), options)().finally(() =>
      backup.close()
    ),
  );
}

for (const names of [["1", "2", "3"], ["from-backup"], ["restored"]]) {
  landingTest(
    `a service of 396d303d has its state and its replies in ${names.join(", ")}`,
    () =>
      withStored<Record<string, StoredService>>("396d303d/service-adapted.tar.br", async (folder, stored) => {
        await Promise.all(
          Object.entries(stored).map(async ([codecs, { outcomes, state }]) => {
            if (names.includes("from-backup")) await restore(`${folder}/${codecs}`);
            const nodes = await startService(codecs, names.map((name) => `${folder}/${codecs}/${name}`));
            try {
              for (const [round, expected] of Object.entries(outcomes)) {
                for (const reply of Object.keys(REPLIES)) {
                  const result = await nodes[0].propose({ reply, round }, { idempotencyKey: `${round} ${reply}` });
                  assertEquals(
                    E.isLeft(result) ? result.left.type : `${JSON.stringify(result.right)}`,
                    expected[reply],
                  );
                }
              }
              for (const node of nodes) assertEquals(right(await node.read(null)), state);
            } finally {
              await Promise.all(nodes.map((node) => node.close()));
            }
          }),
        );
      }),
  );
}
