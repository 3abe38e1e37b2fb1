// Writes for the tests of the file storage.
import type { HostWrite } from "../../../effects/host/mod.ts";

const CONFIGURATION = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };

export function vote(term: number): HostWrite {
  return { hardState: { term, vote: 1, commit: 0, owner: "id 1, voters 1" }, snapshot: null, entries: [] };
}

export function append(index: number, data: string): HostWrite {
  return { ...vote(1), entries: [{ index, term: 1, type: "normal", data }] };
}

export function snapshot(index: number, data: string): HostWrite {
  return { ...vote(1), snapshot: { index, term: 1, configuration: CONFIGURATION, data } };
}

/** What `read` must return after these writes. */
export function storedAfter(writes: readonly HostWrite[]): readonly HostWrite[] {
  return writes.slice(Math.max(writes.findLastIndex(({ snapshot }) => snapshot !== null), 0));
}
