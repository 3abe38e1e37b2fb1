// Arithmetic on time intervals.

/** An interval in milliseconds. `to` is `Infinity` while it is ongoing. */
export interface Span {
  readonly from: number;
  readonly to: number;
  /** Set if the interval began before `from`, while no observer was running. */
  readonly isStartUnknown?: boolean;
}

/** The interval from the start of `first` to `to`. */
export function spanFrom(first: Span, to: number): Span {
  return { from: first.from, to, ...first.isStartUnknown && { isStartUnknown: true } };
}

export function lengthOf({ from, to }: Span): number {
  return Math.max(0, to - from);
}

/** Whether two spans overlap or are at most `gap` apart. */
export function overlaps(a: Span, b: Span, gap = 0): boolean {
  return a.from <= b.to + gap && b.from <= a.to + gap;
}

/** The shortest span that contains all of `spans`. */
export function enclosingSpan(spans: readonly Span[]): Span {
  const first = spans.reduce((a, b) => b.from < a.from ? b : a, { from: Infinity, to: Infinity });
  return spanFrom(first, maxOf(spans, ({ to }) => to));
}

/** `Math.max` for lists that are too long to spread. */
export function maxOf<A>(items: readonly A[], value: (item: A) => number): number {
  return items.reduce((max, item) => Math.max(max, value(item)), -Infinity);
}

/** Groups spans that are at most `gap` apart, in chronological order. */
export function groupNearby<A extends Span>(spans: readonly A[], gap: number): readonly (readonly A[])[] {
  const groups: A[][] = [];
  let end = -Infinity;
  for (const span of spans.toSorted((a, b) => a.from - b.from)) {
    if (groups.length > 0 && span.from <= end + gap) groups[groups.length - 1].push(span);
    else groups.push([span]);
    end = Math.max(end, span.to);
  }
  return groups;
}

/** The number of milliseconds of `span` that lie within any of `others`. */
export function coveredMs(span: Span, others: readonly Span[]): number {
  const union = groupNearby(others.filter((other) => overlaps(span, other)), 0).map(enclosingSpan);
  return intersect([span], union).reduce((sum, part) => sum + lengthOf(part), 0);
}

/** The intersection of two sorted lists of disjoint spans. */
export function intersect(left: readonly Span[], right: readonly Span[]): readonly Span[] {
  const found: Span[] = [];
  let j = 0;
  for (let i = 0; i < left.length && j < right.length;) {
    const a = left[i];
    const b = right[j];
    const span = spanFrom(a.from > b.from ? a : b, Math.min(a.to, b.to));
    if (span.from < span.to) found.push(span);
    if (a.to < b.to) i++;
    else j++;
  }
  return found;
}

/** Removes `others` from `spans`. Both are sorted lists of disjoint spans. */
export function subtract(spans: readonly Span[], others: readonly Span[]): readonly Span[] {
  const ends = [-Infinity, ...others.map(({ to }) => to)];
  return intersect(spans, ends.map((from, i) => ({ from, to: others[i]?.from ?? Infinity })));
}
