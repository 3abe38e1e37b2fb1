// Turns the samples of all rounds into medians and ratios.
import { median } from "../tools/trials/failover.ts";
import type { Sample } from "./parts.ts";

export interface SystemSample extends Sample {
  readonly system: string;
}

export interface Row {
  readonly figure: string;
  readonly system: string;
  readonly median: number;
  readonly min: number;
  readonly max: number;
  /** raftfold's median divided by this one. Null for raftfold itself. */
  readonly ratio: number | null;
  readonly samples: number;
  /** The number of samples during which other programs were busy. They count like the others. */
  readonly disturbed: number;
}

const MAX_OTHER_CORES = 0.25;

/** `systems` gives the order of the rows of a figure. Its first name is raftfold's. */
export function summarize(samples: readonly SystemSample[], systems: readonly string[]): readonly Row[] {
  return [...Map.groupBy(samples, ({ figure }) => figure)].flatMap(([figure, ofFigure]) => {
    const samplesOf = (system: string): SystemSample[] => ofFigure.filter((one) => one.system === system);
    const valuesOf = (system: string): number[] => samplesOf(system).map(({ value }) => value);
    return systems.filter((system) => samplesOf(system).length > 0).map((system): Row => {
      const values = valuesOf(system);
      return {
        figure,
        system,
        median: median(values),
        min: Math.min(...values),
        max: Math.max(...values),
        ratio: system === systems[0] ? null : median(valuesOf(systems[0])) / median(values),
        samples: values.length,
        disturbed: samplesOf(system).filter(({ otherCores }) => otherCores > MAX_OTHER_CORES).length,
      };
    });
  });
}

export function formatRows(rows: readonly Row[]): string {
  const line = (name: string, columns: readonly string[]): string =>
    name.padEnd(36) + columns.map((column) => column.padStart(10)).join("");
  const number = (value: number): string => value < 10 ? value.toFixed(1) : Math.round(value).toLocaleString("en");
  const tables = [...Map.groupBy(rows, ({ figure }) => figure)].flatMap(([figure, ofFigure]) => [
    figure,
    ...ofFigure.map(({ disturbed, max, median, min, ratio, samples, system }) => {
      const warning = disturbed > 0 ? `  other programs were busy in ${disturbed} of ${samples} samples` : "";
      return (line(`  ${system}`, [...[median, min, max].map(number), ratio?.toFixed(2) ?? ""]) + warning).trimEnd();
    }),
  ]);
  const legend = "A ratio is raftfold's median divided by the median in its row.\n" +
    "For writes/s, a ratio above 1 favors raftfold. For the other figures, a ratio below 1 does.";
  return [line("", ["median", "min", "max", "ratio"]), ...tables, "", legend].join("\n");
}
