// Counts the outages of links from the facts about them. A measurement may stop while a link is still down, so a gap
// between two facts does not by itself show that the link worked.
import type { TimedCause } from "./evidence.ts";
import { enclosingSpan, groupNearby, type Span } from "./span.ts";

/** Nodes notice one outage on different ticks, so a shorter gap does not show that the links worked. */
export const MIN_WORKING_MS = 300;

/** The outages of some links, between which all of them are known to have worked. */
export function outagesOf(parts: readonly TimedCause[]): readonly Span[] {
  const outages: Omit<TimedCause, "cause">[] = [];
  for (const next of groupNearby(parts, MIN_WORKING_MS).map(extentOf)) {
    const last = outages.at(-1);
    const continuesLast = last?.isEndUnknown && !hasWorked(parts, { from: last.to, to: next.from });
    if (continuesLast) outages[outages.length - 1] = { ...next, from: last.from };
    else outages.push(next);
  }
  return outages;
}

/** Whether a link of these cuts is known to have carried a message during `span`. */
export function hasWorked(cuts: readonly TimedCause[], span: Span): boolean {
  return cuts.some(({ betweenArrivals: gap }) =>
    gap !== undefined && [gap.from, gap.to].some((at) => at >= span.from && at < span.to)
  );
}

/** The span of all parts. Its end is known if the end of the last part is. */
export function extentOf(parts: readonly TimedCause[]): Omit<TimedCause, "cause"> {
  const isTimeUnknown = parts.every((part) => part.isTimeUnknown);
  const span = { ...enclosingSpan(parts), ...isTimeUnknown && { isTimeUnknown } };
  return parts.some(({ isEndUnknown, to }) => to === span.to && !isEndUnknown) ? span : { ...span, isEndUnknown: true };
}
