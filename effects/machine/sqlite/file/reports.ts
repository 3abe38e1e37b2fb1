// Runs reports, each in a process of its own if possible, because only that can be stopped.
//
// SQLite reuses the WAL only at a moment without readers, which reports that overlap never leave. So a long WAL begins a *reset*:
// it waits for the reads in progress, and then empties the WAL. A report that arrives meanwhile runs at once, because the
// reset may take hours. If it is still running at the end of that wait, it is stopped, and runs again on the later state.
import { raceWithAbort, withAnySignal } from "../../../base/abortable.ts";
import { type SqlRow, toBound } from "../sql/values.ts";
import type { Report } from "../store.ts";
import type { Readers } from "./readers.ts";
import type { Thread } from "./thread.ts";
import { Workers } from "./workers.ts";
import type { Writer } from "./writer.ts";

/** Further reports wait, because each takes a core. */
const MAX_REPORTS = 4;

/** How long the process of a report waits for the next one. */
const IDLE_MS = 30_000;

interface Reset {
  /** Aborts when only later reports keep the WAL. */
  readonly signal: AbortSignal;
  /** Never rejects. */
  readonly done: Promise<unknown>;
}

export class Reports {
  /** A restore replaces the writer. */
  readonly #writer: () => Writer;
  readonly #readers: Readers;
  readonly #workers = new Workers(IDLE_MS);
  /** Each resolves when its report has ended, and not only been aborted. */
  readonly #slots = new Set<Promise<unknown>>();
  readonly #closing = new AbortController();
  #reset: Reset | null = null;
  #hasWarned = false;

  constructor(writer: () => Writer, readers: Readers) {
    this.#writer = writer;
    this.#readers = readers;
  }

  async run(report: Report, signal?: AbortSignal): Promise<SqlRow[]> {
    report.values.forEach(toBound); // A worker could not even receive some of the invalid values.
    return await withAnySignal([signal, this.#closing.signal], async (stop) => {
      while (this.#slots.size >= MAX_REPORTS) await raceWithAbort(Promise.race(this.#slots), stop);
      const result = this.#runInSlot(report, stop);
      const slot: Promise<unknown> = result.catch(() => {}).then(() => this.#slots.delete(slot));
      this.#slots.add(slot);
      return await raceWithAbort(result, stop);
    });
  }

  tick(ms: number): void {
    this.#workers.tick(ms);
  }

  close(): Promise<void> {
    this.#closing.abort(new Error("The report was aborted, because the node has stopped."));
    return this.#workers.close();
  }

  async #runInSlot(report: Report, signal: AbortSignal): Promise<SqlRow[]> {
    if (this.#writer().isWalLong) this.#reset ??= this.#beginReset();
    const reset = this.#reset;
    if (reset === null) return await this.#attempt(report, signal);
    try {
      return await withAnySignal([signal, reset.signal], (either) => this.#attempt(report, either, reset));
    } catch (error) {
      if (signal.aborted || error !== reset.signal.reason) throw error;
    }
    await reset.done;
    return await this.#attempt(report, signal);
  }

  /** Settles when the worker has stopped working on the report. */
  async #attempt(report: Report, signal: AbortSignal, reset?: Reset): Promise<SqlRow[]> {
    signal.throwIfAborted();
    const { result, returned } = this.#workers.lend(async (thread) => {
      await thread.preferProcess();
      // A thread could not be stopped for the reset.
      if (reset !== undefined && !thread.isProcess) await raceWithAbort(reset.done, signal);
      return await this.#writer().read(thread, () => this.#rowsOf(report, thread, signal), signal);
    });
    await returned;
    return await result;
  }

  async #rowsOf(report: Report, thread: Thread, signal: AbortSignal): Promise<SqlRow[]> {
    const warn = (): void => this.#warnOfAbort(thread);
    signal.throwIfAborted();
    signal.addEventListener("abort", warn);
    const time = this.#writer().node?.presentTime() ?? 0;
    await thread.run("beginReport", report, time).finally(() => signal.removeEventListener("abort", warn));
    const rows: SqlRow[] = [];
    for (let page = await thread.run("nextRows"); page.length > 0; page = await thread.run("nextRows")) {
      rows.push(...page);
    }
    return rows;
  }

  #warnOfAbort({ whyNoProcess }: Thread): void {
    if (whyNoProcess === null || this.#hasWarned) return;
    this.#hasWarned = true;
    this.#writer().node?.warn(
      `An aborted report runs to its end, and keeps one of ${MAX_REPORTS} slots until then, because ${whyNoProcess}`,
    );
  }

  #beginReset(): Reset {
    const stop = new AbortController();
    const done = this.#readers.ended().then(async () => {
      stop.abort(new Error("The WAL is being emptied."));
      await this.#readers.aborted();
      await this.#writer().sync().catch(() => {}); // The connection keeps the failure.
      this.#reset = null;
    });
    return { signal: stop.signal, done };
  }
}
