// Validates, enumerates and formats seeds. Each seed determines one run.

/** An inclusive range of seeds. */
export interface SeedRange {
  /** The first seed. */
  readonly from: number;
  /** The last seed. */
  readonly to: number;
}

/** A count (seeds 1 to n), a list or a range of seeds. */
export type Seeds = number | readonly number[] | SeedRange;

export const MAX_SEED = 0xffff_ffff;

/** Converts seeds to ranges. Throws a `RangeError` if there are none or one is invalid. `extra` has more valid seeds. */
export function seedRanges(seeds: Seeds, extra: readonly SeedRange[] = []): readonly SeedRange[] {
  const ranges = rangesOf(seeds);
  const allowed = [{ from: 0, to: MAX_SEED }, ...extra];
  const isValid = (range: SeedRange): boolean => allowed.some((limits) => isWithin(range, limits));
  if (ranges.length > 0 && ranges.every(isValid)) return ranges;
  throw new RangeError(
    `seeds must be a count, a list or a range of integers from 0 to ${MAX_SEED}, got ${JSON.stringify(seeds)}.`,
  );
}

function rangesOf(seeds: Seeds): readonly SeedRange[] {
  if (typeof seeds === "number") return [{ from: 1, to: seeds }];
  if (typeof seeds !== "object" || seeds === null) return []; // JavaScript callers can pass anything
  return "from" in seeds ? [seeds] : seeds.map((seed) => ({ from: seed, to: seed }));
}

export function* seedsIn(ranges: readonly SeedRange[]): Generator<number> {
  for (const { from, to } of ranges) for (let seed = from; seed <= to; seed++) yield seed;
}

export function countSeeds(ranges: readonly SeedRange[]): number {
  return ranges.reduce((sum, { from, to }) => sum + to - from + 1, 0);
}

/** Formats seeds in command-line syntax: "1..1000", "3,17". */
export function describeSeeds(ranges: readonly SeedRange[]): string {
  return ranges.map(({ from, to }) => from === to ? `${from}` : `${from}..${to}`).join(",");
}

/** Whether `range` is a range of integers, and a part of `limits`. */
export function isWithin({ from, to }: SeedRange, limits: SeedRange): boolean {
  return Number.isInteger(from) && Number.isInteger(to) && limits.from <= from && from <= to &&
    to <= limits.to;
}
