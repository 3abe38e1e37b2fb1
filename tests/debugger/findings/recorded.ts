/** Simulated nodes that record, and what `explain` says about them. */
import { assertEquals } from "@std/assert";
import { textLogger } from "../../../effects/base/logging/writers.ts";
import { fileRecorder } from "../../../effects/recording/file_recorder.ts";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { type MemoryDisk, memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import type { Recorder } from "../../../effects/runtime/node/contract/settings.ts";
import { run } from "../../cli/replay/command_line.ts";
import { memoryStorage } from "../../../mod.ts";
import { Cluster, type Wishes } from "../../runtime/node/cluster.ts";
import { tempDirectory } from "../../support/directory.ts";

const START_DATE = Date.UTC(2026, 0);

export class RecordedCluster extends Cluster {
  /** The recordings, by directory name. */
  readonly recordings = new Map<string, MemoryDisk>();
  /** The recording that each node writes to, if it is not `node-<id>`. */
  readonly names = new Map<number, string>();
  readonly logLines: string[] = [];
  readonly #cutOff = new Map<number, () => void>();

  /** Starts the nodes, and lets node 1 lead. */
  async led(wishes: (id: number) => Wishes = () => ({})): Promise<this> {
    for (const id of this.members.keys()) await this.start(id, wishes(id));
    await this.waitFor((await this.leader()).transferLeadership(1));
    await this.clock.advance(1_000);
    return this;
  }

  override start(id: number, wishes: Wishes = {}): ReturnType<Cluster["start"]> {
    const name = this.names.get(id) ?? `node-${id}`;
    const disk = this.recordings.get(name) ?? memoryDisk();
    this.recordings.set(name, disk);
    const date = (): number => START_DATE + this.clock.now();
    const wall = (): string => new Date(date()).toISOString();
    const inner = fileRecorder({ disk, clock: this.clock, wall, segmentBytes: 4_096 });
    let isRecording = true;
    this.#cutOff.set(id, () => isRecording = false);
    const recorder: Recorder = {
      begin: (...start) => inner.begin(...start),
      folded: (...step) => void (isRecording && inner.folded(...step)),
      close: (why) => isRecording ? inner.close(why) : Promise.resolve(),
    };
    const logger = textLogger((line) => void this.logLines.push(line), { wall });
    return super.start(id, { recorder, logger, ...wishes });
  }

  /** Ends a node's recording without an end record. */
  stopRecording(id: number): void {
    this.#cutOff.get(id)?.();
  }

  async crash(id: number): Promise<void> {
    this.stopRecording(id);
    await this.stop(id);
    // The recorder was never closed, so only a copy of its files is unlocked for the next run.
    const name = this.names.get(id) ?? `node-${id}`;
    const copy = memoryDisk();
    for (const file of diskFiles(this.recordings.get(name)!)) {
      const target = copy.open(file.name, { create: true });
      let at = 0;
      for await (const chunk of file.chunks()) target.write(chunk, at), at += chunk.length;
      target.close();
    }
    this.recordings.set(name, copy);
  }

  /** Ends all recordings at once, as copying them from running nodes does, and stops the nodes. */
  async finish(): Promise<this> {
    for (const id of this.nodes.keys()) this.stopRecording(id);
    const { length } = this.logLines;
    await this.close();
    await this.clock.advance(1_000);
    this.logLines.length = length;
    return this;
  }
}

/** Runs `explain`. `LOGS` stands for the clusters' logs. With `pruned`, the first segment of each recording is missing. */
export async function explained(
  clusters: readonly RecordedCluster[],
  { args = [], pruned = false }: { readonly args?: readonly string[]; readonly pruned?: boolean } = {},
): Promise<string> {
  const folder = tempDirectory();
  for (const [i, { recordings }] of clusters.entries()) {
    for (const [name, disk] of recordings) {
      await Deno.mkdir(`${folder}/${i}-${name}`);
      for (const file of [...diskFiles(disk)].slice(pruned ? 1 : 0)) {
        const path = `${folder}/${i}-${name}/${file.name.split("/").at(-1)}`;
        await Deno.writeFile(path, ReadableStream.from(file.chunks()));
      }
    }
  }
  await Deno.writeTextFile(`${folder}/all.log`, clusters.flatMap(({ logLines }) => logLines).join("\n"));
  const { code, err, out } = await run(
    "explain",
    folder,
    ...args.map((arg) => arg.replace("LOGS", `${folder}/all.log`)),
  );
  assertEquals(code, 0, err);
  return out;
}

/** Runs an empty, unrecorded node in the place of `id`, until the other empty founders have met it. */
export async function standInFor(cluster: Cluster, id: number): Promise<void> {
  await Cluster.prototype.start.call(cluster, id, { storage: memoryStorage() });
  await cluster.met();
  await cluster.stop(id);
}
