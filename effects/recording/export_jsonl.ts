// Writes a recording as JSON Lines, as `export` does and FORMAT.md describes. Every line but a step is "sealed" with a
// checksum of all text so far, so that a reader notices a line that was edited, lost or moved.
import type { RecordingRecord, Records, StepsRecord } from "./record.ts";
import { addToChecksum, finalizeChecksum, INITIAL_CHECKSUM, JSON_VERSION, LINE_CODECS } from "./json_record.ts";
import { hex32 } from "../wire/hash.ts";

/** Formats one recording. Call `header`, then `record` for each record, then `end`. */
export class LineWriter {
  #sum = INITIAL_CHECKSUM;

  /** The first line. */
  header(): string {
    return this.#plain(LINE_CODECS.recording.encode({ recording: JSON_VERSION }));
  }

  /** The lines of the next record, in order. */
  *record(record: RecordingRecord): Generator<string> {
    switch (record.type) {
      case "Segment": {
        const { type: _, missing: _missing, ...segment } = record;
        return yield this.#sealed(LINE_CODECS.segment.encode({ segment }));
      }
      case "Keyframe": {
        const { type: _, ...keyframe } = record;
        return yield this.#sealed(LINE_CODECS.keyframe.encode({ keyframe }));
      }
      case "Entries": {
        const { prev, entries } = record;
        return yield this.#sealed(LINE_CODECS.entries.encode({ entries: { prev, entries } }));
      }
      case "Steps":
        return yield* this.#steps(record);
      case "Gap": {
        const { before, steps } = record;
        return yield this.#sealed(LINE_CODECS.gap.encode({ gap: { before, steps } }));
      }
      case "End": {
        const { before, why } = record;
        return yield this.#sealed(LINE_CODECS.end.encode({ end: { before, ...(why === undefined ? {} : { why }) } }));
      }
      case "Cut": {
        const { before, bytes, whole } = record;
        return yield this.#sealed(LINE_CODECS.cut.encode({ cut: { before, bytes, whole } }));
      }
    }
  }

  /** The last line. */
  end(): string {
    return this.#sealed(LINE_CODECS.complete.encode({ complete: true, skippable: true }));
  }

  *#steps({ before, ms, times, messages, checks, hashes }: StepsRecord): Generator<string> {
    for (let i = 0; i < messages.length; i++) {
      const step = { number: before + i + 1, ms: times?.[i] ?? ms, message: messages[i], check: checks[i] };
      yield this.#plain(LINE_CODECS.step.encode({ step }));
    }
    const isEarlier = ms < (times?.[0] ?? ms);
    yield this.#sealed(LINE_CODECS.hashes.encode(isEarlier ? { hashes, ms } : { hashes }));
  }

  #plain(value: unknown): string {
    return this.#add(JSON.stringify(value));
  }

  /** Appends a checksum of all text so far to the line. */
  #sealed(value: unknown): string {
    const text = this.#add(JSON.stringify(value).slice(0, -1));
    return `${text},"text":"${hex32(finalizeChecksum(this.#sum))}"}`;
  }

  #add(text: string): string {
    this.#sum = addToChecksum(this.#sum, text);
    return text;
  }
}

/** Yields the lines of a whole recording, in batches. */
export async function* exportLines(
  records: Records,
): AsyncGenerator<readonly string[]> {
  const writer = new LineWriter();
  yield [writer.header()];
  for await (const batch of records) {
    const lines: string[] = [];
    for (const { record } of batch) lines.push(...writer.record(record));
    yield lines;
  }
  yield [writer.end()];
}
