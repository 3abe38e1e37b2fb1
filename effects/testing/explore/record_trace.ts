// Writes a trace in the recording format of running nodes.
import { SimulatedClock } from "../../runtime/clock/simulated_clock.ts";
import type { Disk } from "../../runtime/disk/disk.ts";
import { fileRecorder } from "../../replay/recording/file_recorder.ts";
import type { Trace } from "./exploration.ts";

/** Writes one recording per active node to `disk`, in directories named after the node IDs. */
export async function recordTrace({ runs }: Trace, disk: Disk): Promise<void> {
  for (let i = 0; i < runs.length; i++) {
    const folder = `${i + 1}`;
    for (const { node, outbox, steps } of runs[i]) {
      if (steps.length === 0) continue;
      const clock = new SimulatedClock();
      const recorder = fileRecorder({ disk, folder, clock, cluster: "an exploration", payloads: "full" });
      recorder.begin(node, outbox);
      for (const { message, after, outbox } of steps) recorder.folded(message, after, outbox);
      await clock.waitFor(recorder.close());
    }
  }
}
