// Checks that acknowledged writes survive, using keys to which a single client appends.
import type { Operation } from "../../../effects/testing/history/operation.ts";

/**
 * Compares a key's final `value` with one client's `appends` and returns the problems. Acknowledged appends must appear
 * once and in order, those with an unknown outcome at most once, and nothing else.
 */
export function missingWrites(appends: readonly Operation[], value: string | null): readonly string[] {
  const found = (value ?? "").split(/(?<=;)/).filter((piece) => piece !== "");
  const count = new Map<string, number>();
  for (const piece of found) count.set(piece, (count.get(piece) ?? 0) + 1);
  const problems: string[] = [];
  for (const { key, value, ok } of appends) {
    const piece = value ?? "";
    const times = count.get(piece) ?? 0;
    count.delete(piece);
    if (ok === true && times === 0) problems.push(`${key}: ${piece} was acknowledged but is missing.`);
    if (ok === false && times > 0) problems.push(`${key}: ${piece} was rejected but is present.`);
    if (times > 1) problems.push(`${key}: ${piece} appears ${times} times.`);
  }
  const key = appends.at(0)?.key ?? "";
  for (const piece of count.keys()) problems.push(`${key}: ${piece} is present but was never written.`);
  if (problems.length > 0) return problems;
  // Only acknowledged appends are ordered: one with an unknown outcome may be applied late.
  const order = new Map(found.map((piece, at) => [piece, at]));
  const places = appends.filter(({ ok }) => ok === true).map(({ value }) => order.get(value ?? "") ?? -1);
  return places.some((place, i) => i > 0 && place < places[i - 1])
    ? [`${key}: acknowledged appends are out of order.`]
    : [];
}
