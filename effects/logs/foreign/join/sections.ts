// Combines the files of one run of another Raft into one sequence of events for each section. A section is the output
// of one test, or the lines outside of any test. If each node has its own file, the sections with the same test name
// are joined, their RPCs are resolved, and their events are merged in causal order.
import type { Gap } from "../../../checks/mod.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { type ResolvedRpcs, resolveRpcs } from "../formats/resolve_rpcs.ts";
import type { Events } from "../../events/log_event.ts";
import { mergeStreams } from "./merge_order.ts";
import type { TestReader } from "../test_output/test_reader.ts";
import type { Section } from "../test_output/test_list.ts";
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

type UnresolvedSection = Omit<Section, "line"> & { readonly events: Events };

/** Responses are paired with their requests across all files, before the files are merged. */
export function fillSections(
  files: readonly LogFile[],
): Omit<ResolvedRpcs, "runs"> & { readonly sections: readonly FilledSection[] } {
  const isSingleFile = files.length === 1;
  const unresolved = isSingleFile ? splitIntoSections(files[0]) : joinSections(files);

  const statedBase = Object.assign({}, ...files.map(({ output }) => output.statedBase));
  const isDriven = unresolved.map(({ driven }) => isSingleFile && driven?.isComplete === true);
  const logged = unresolved.map(({ events }) => events);
  const { runs, ...resolution } = resolveRpcs(logged, statedBase, files[0].output.isGo, isDriven);

  const sections = unresolved.map((section, i) => ({
    ...section,
    events: isSingleFile ? runs[i] : mergeStreams(splitByFile(runs[i], files)),
  }));
  return { ...resolution, sections };
}

function splitIntoSections({ events, offset, output: { sections } }: LogFile): readonly UnresolvedSection[] {
  const eventsUpTo = (line: number): number => countUpTo(events.length, (i) => events.get(i).line, line + offset);
  return sections.map((section, i) => {
    const nextLine = sections[i + 1]?.line ?? Infinity;
    return { ...section, events: events.slice(eventsUpTo(section.line), eventsUpTo(nextLine)) };
  });
}

/** Concatenates the sections of the same test. A node has no section for a test that runs without it. */
function joinSections(files: readonly LogFile[]): readonly UnresolvedSection[] {
  const joined = new Map<string, UnresolvedSection>();
  for (const file of files) {
    // A test may run several times, so its name alone does not identify it.
    const occurrences = new Map<string, number>();
    for (const section of splitIntoSections({ ...file, events: withCallerAsWriter(file.events) })) {
      const name = section.test?.name ?? "";
      occurrences.set(name, (occurrences.get(name) ?? 0) + 1);
      const key = section.test === null ? "" : `${occurrences.get(name)} ${name}`;
      const earlier = joined.get(key);
      joined.set(key, earlier ? { ...earlier, events: LazyList.concat([earlier.events, section.events]) } : section);
    }
  }
  return [...joined.values()];
}

function splitByFile(events: Events, files: readonly LogFile[]): readonly Events[] {
  return files.map(({ offset }, i) => {
    const end = files[i + 1]?.offset ?? Infinity;
    return events.filter(({ line }) => line > offset && line <= end);
  });
}

/** If the callers wrote a file, each of its RPCs was logged when the call returned, and not when it was delivered. */
function withCallerAsWriter(events: Events): Events {
  const writers = writersOf(events);
  return events.map((event) => {
    const { happened, node } = event;
    if (happened.kind !== "rpc" || writers.has(node)) return event;
    return { ...event, happened: { kind: "rpc", rpc: { ...happened.rpc, stage: "returned" } } };
  });
}
