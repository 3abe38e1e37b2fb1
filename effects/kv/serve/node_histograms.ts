// Latency histograms for log syncs and applies.
import type { Meters } from "../../runtime/node/settings.ts";
import { Histogram, type Metric } from "../../runtime/telemetry/metric.ts";
export class NodeHistograms implements Meters {
  readonly #syncs = new Histogram();
  readonly #applies = new Histogram();

  sync(ms: number): void {
    this.#syncs.observe(ms / 1_000);
  }

  apply(ms: number): void {
    this.#applies.observe(ms / 1_000);
  }
  metrics(): readonly Metric[] {
    return [
      {
        name: "raftfold_log_sync_seconds",
        type: "histogram",
        help: "Latency of log fsyncs.",
        distributions: [{ histogram: this.#syncs }],
      },
      {
        name: "raftfold_apply_seconds",
        type: "histogram",
        help: "Latency of applying a batch of entries.",
        distributions: [{ histogram: this.#applies }],
      },
    ];
  }
}
