/**
 * Metrics in the text format that Prometheus reads (version 0.0.4).
 *
 * @module
 */
import type { Histogram } from "./histogram.ts";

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
  return value === Infinity ? "+Inf" : value === -Infinity ? "-Inf" : String(value);
}

function escapeHelp(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll("\n", "\\n");
}

function escapeLabel(text: string): string {
  return escapeHelp(text).replaceAll('"', '\\"');
}
