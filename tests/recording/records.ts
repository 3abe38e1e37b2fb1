// Turns runs into records, and replays records.
import type { PlacedRecord, Records } from "../../effects/recording/record.ts";
import { Replayer, type ReplayOptions } from "../../effects/recording/replayer.ts";
import type { Reducer, Run } from "../../effects/recording/run.ts";
import { recordsOf } from "../../effects/recording/write_run.ts";

/** The records of `runs`, with positions in a file called `name`. */
export function placedRecordsOf(runs: readonly Run[], name: string, reducer?: Reducer): readonly PlacedRecord[] {
  return [...recordsOf(runs, reducer)].map((record, i) => ({ record, place: { file: name, at: i + 1, unit: "line" } }));
}

export async function replayRecords(records: Records, options: ReplayOptions = {}): Promise<Replayer> {
  const replayer = new Replayer(options);
  for await (const some of records) for (const placed of some) replayer.take(placed);
  return replayer;
}
