// Counters, gauges and latency histograms, and their output in the text format that Prometheus reads (version 0.0.4).

/** The label names and values that identify a time series. */
export type Labels = Readonly<Record<string, string>>;

/** One time series of a counter or gauge. */
export interface Sample {
  /** The labels of the series. Default: none. */
  readonly labels?: Labels;
  /** The current value. */
  readonly value: number;
}

/** One time series of a histogram. */
export interface Distribution {
  /** The labels of the series. Default: none. */
  readonly labels?: Labels;
  /** The observations. */
  readonly histogram: Histogram;
}

/** The name and help text of a metric. */
export interface Described {
  /** In snake case, ending in the unit and, for counters, `_total`. */
  readonly name: string;
  /** A one-sentence description. */
  readonly help: string;
}

/** A counter, gauge or histogram. */
export type Metric =
  | Described & { readonly type: "counter" | "gauge"; readonly samples: readonly Sample[] }
  | Described & { readonly type: "histogram"; readonly distributions: readonly Distribution[] };

/** The content type of {@linkcode metricsText}. */
export const METRICS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/**
 * Formats metrics for Prometheus. A metric without samples gets only its HELP and TYPE lines.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { metricsText } from "./metric.ts";
 *
 * const text = metricsText([{ name: "raftfold_term", type: "gauge", help: "The term.", samples: [{ value: 7 }] }]);
 * assertEquals(text, "# HELP raftfold_term The term.\n# TYPE raftfold_term gauge\nraftfold_term 7\n");
 * ```
 */
export function metricsText(metrics: readonly Metric[]): string {
  const lines: string[] = [];
  for (const metric of metrics) {
    lines.push(`# HELP ${metric.name} ${escapeHelp(metric.help)}`, `# TYPE ${metric.name} ${metric.type}`);
    if (metric.type === "histogram") {
      for (const distribution of metric.distributions) writeDistribution(lines, metric.name, distribution);
    } else {
      for (const { labels, value } of metric.samples) {
        lines.push(`${metric.name}${labelsText(labels)} ${numberText(value)}`);
      }
    }
  }
  return lines.map((line) => `${line}\n`).join("");
}

function writeDistribution(lines: string[], name: string, { labels, histogram }: Distribution): void {
  let count = 0;
  histogram.bounds.forEach((bound, i) => {
    count += histogram.counts[i];
    lines.push(`${name}_bucket${labelsText({ ...labels, le: numberText(bound) })} ${count}`);
  });
  lines.push(`${name}_bucket${labelsText({ ...labels, le: "+Inf" })} ${histogram.count}`);
  lines.push(`${name}_sum${labelsText(labels)} ${numberText(histogram.sum)}`);
  lines.push(`${name}_count${labelsText(labels)} ${histogram.count}`);
}

function labelsText(labels: Labels | undefined): string {
  const pairs = Object.entries(labels ?? {}).map(([name, value]) => `${name}="${escapeLabel(value)}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

function numberText(value: number): string {
  if (value === Infinity) return "+Inf";
  return value === -Infinity ? "-Inf" : String(value);
}

function escapeHelp(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}

function escapeLabel(text: string): string {
  return escapeHelp(text).replaceAll('"', '\\"');
}

/** The default bucket bounds in seconds, from a local read to a request that waited for an election. */
export const DEFAULT_BUCKETS: readonly number[] = [
  0.0001,
  0.00025,
  0.0005,
  0.001,
  0.0025,
  0.005,
  0.01,
  0.025,
  0.05,
  0.1,
  0.25,
  0.5,
  1,
  2.5,
  5,
  10,
];

/** Counts observations in fixed buckets. */
export class Histogram {
  /** The inclusive upper bounds of the buckets, in ascending order. */
  readonly bounds: readonly number[];
  readonly #counts: number[];
  #sum = 0;
  #count = 0;

  /** Creates an empty histogram. */
  constructor(bounds: readonly number[] = DEFAULT_BUCKETS) {
    this.bounds = bounds;
    this.#counts = new Array(bounds.length).fill(0);
  }

  /** The count per bucket, not cumulative. Values above the last bound appear only in `count`. */
  get counts(): readonly number[] {
    return this.#counts;
  }

  /** The sum of all observations. */
  get sum(): number {
    return this.#sum;
  }

  /** The number of all observations. */
  get count(): number {
    return this.#count;
  }

  /** Adds an observation. */
  observe(value: number): void {
    this.#sum += value;
    this.#count++;
    const { bounds } = this;
    for (let i = 0; i < bounds.length; i++) {
      if (value <= bounds[i]) {
        this.#counts[i]++;
        return;
      }
    }
  }
}
