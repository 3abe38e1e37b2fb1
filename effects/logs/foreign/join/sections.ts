// Combines the files of one run into one sequence of events for each test.
import type { Gap } from "../../../checks/mod.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { type ResolvedRpcs, resolveRpcs } from "../formats/resolve_rpcs.ts";
import type { Events } from "../../events/log_event.ts";
import { mergeStreams } from "./foreign_merge.ts";
import type { Section, TestReader } from "../test_output/test_reader.ts";
import type { NumberedRun } from "../../fold/host_contract/lost_steps.ts";
import { writersOf } from "../../events/event_nodes.ts";

/** A file's events and what its test runner says about them. Its lines follow line `offset` of the combined log. */
export interface LogFile {
  readonly events: Events;
  readonly output: TestReader;
  readonly offset: number;
}

export interface FilledSection extends Omit<Section, "line"> {
  readonly events: Events;
  /** Why deliveries are missing from this section, if that is known. */
  readonly gap?: Gap;
  /** Further deliveries of a recorded run, in any order, whose receivers are in unknown states. */
  readonly unfolded?: Events | undefined;
  /** Set for a joined run with numbered lines. */
  readonly numbered?: NumberedRun | undefined;
  /** Whether it needed no join, although the other runs in its files did. */
  readonly isOneLog?: boolean | undefined;
}

/** Responses are paired with their requests across all files, before the files are merged. */
export function fillSections(
  files: readonly LogFile[],
): Omit<ResolvedRpcs, "runs"> & { readonly sections: readonly FilledSection[] } {
  const hasSeveralFiles = files.length > 1;
  const parts = new Map<string | number, Omit<Section, "line"> & { events: Events }>();
  for (const { events: logged, offset, output: { sections } } of files) {
    const events = hasSeveralFiles ? withCallerAsWriter(logged) : logged;
    const upTo = (line: number): number => countUpTo(events.length, (at) => events.get(at).line, line + offset);
    const occurrences = new Map<string, number>();
    sections.forEach((section, i) => {
      // Each node prints the same markers, except in the tests that run without it.
      const name = section.test?.name ?? "";
      occurrences.set(name, (occurrences.get(name) ?? 0) + 1);
      const key = !hasSeveralFiles ? i : section.test === null ? "" : `${occurrences.get(name)} ${name}`;
      const own = events.slice(upTo(section.line), upTo(sections[i + 1]?.line ?? Infinity));
      const part = parts.get(key) ?? { ...section, events: LazyList.of([]) };
      parts.set(key, { ...part, events: LazyList.concat([part.events, own]) });
    });
  }
  const stated = Object.assign({}, ...files.map(({ output }) => output.statedBase));
  const isDriven = [...parts.values()].map(({ driven }) => !hasSeveralFiles && driven?.isComplete === true);
  const { runs, ...rest } = resolveRpcs(
    [...parts.values()].map(({ events }) => events),
    stated,
    files[0].output.isGo,
    isDriven,
  );
  const streamsOf = (events: Events): readonly Events[] =>
    files.map(({ offset }, i) =>
      events.filter(({ line }) => line > offset && line <= (files[i + 1]?.offset ?? Infinity))
    );
  const sections = [...parts.values()].map((part, i) => ({
    ...part,
    events: hasSeveralFiles ? mergeStreams(streamsOf(runs[i])) : runs[i],
  }));
  return { ...rest, sections };
}

function withCallerAsWriter(events: Events): Events {
  const writers = writersOf(events);
  return events.map((event) => {
    const { happened, node } = event;
    if (happened.kind !== "rpc" || writers.has(node)) return event;
    return { ...event, happened: { kind: "rpc", rpc: { ...happened.rpc, stage: "returned" } } };
  });
}
