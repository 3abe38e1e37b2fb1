// Warns about runs without an end record, whose files may be truncated.
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import { describePlace, type PlacedRecord, type Records } from "../../replay/recording/record.ts";
import type { Output } from "../terminal/output.ts";
import { many } from "../../replay/common/describe.ts";

/** Only the latest positions are listed. */
const MAX_LISTED = 3;

/** Collects the positions at which unfinished runs stop. */
export class UnfinishedRuns {
  readonly #places = new Set<string>();

  /** Wraps `recordings` to observe their records as they are read. */
  in(recordings: readonly OpenRecording[]): readonly OpenRecording[] {
    return recordings.map((recording) => ({
      ...recording,
      records: (count) => this.#watched(recording.records(count)),
    }));
  }

  take({ place, record }: PlacedRecord): void {
    if (record.type === "Cut" && record.whole !== true) this.#places.add(describePlace(place));
  }

  /** Prints the warning to standard error. */
  warn(output: Output): void {
    const places = [...this.#places];
    if (places.length === 0) return;
    const named = places.slice(-MAX_LISTED);
    const more = places.length > MAX_LISTED ? ` and ${many(places.length - MAX_LISTED, "place")} before` : "";
    output.err(
      `note: a run has no end record, and was read up to ${named.join(", ")}${more}: ` +
        "the node crashed or is still running, or the file is truncated.",
    );
  }

  async *#watched(records: Records): AsyncGenerator<readonly PlacedRecord[]> {
    for await (const some of records) {
      for (const placed of some) this.take(placed);
      yield some;
    }
  }
}
