// Decides which entries in another Raft's log may change the membership, so that the majority rules can allow for them.
// `entry_kinds.ts` has classified each entry alone. What a numeric type means shows only in the whole run. A position
// is an index into the list of the run's RPCs.
import type { EntryId } from "../../../../core/entry.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import type { Rpcs } from "./rpc_lists.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";

/** An entry that has a numeric type or a word for a membership change, and the position of the first RPC with it. */
interface TypedEntry {
  readonly at: number;
  readonly entry: EntryId;
  readonly kind: "change" | number;
}

/** The entries that may change the membership, by the position of the first RPC that carries each. */
export function possibleChanges(rpcs: Rpcs): ReadonlyMap<number, readonly EntryId[]> {
  const typed = typedEntriesIn(rpcs);
  const types = new Set(typed.map(({ kind }) => kind).filter((kind) => kind !== "change"));
  // Types 0 and 1 are usually a command and a leader's empty entry. If entries with data have both, and there is no
  // other type, either one may be a change.
  const hasOnlyTypes0And1 = types.size > 1 && [...types].every((type) => type <= 1);
  const changes = new Map<number, EntryId[]>();
  for (const { at, entry, kind } of typed) {
    if (kind === "change" || kind > 1 || hasOnlyTypes0And1) pushTo(changes, at, entry);
  }
  return changes;
}

/** Each typed entry once, except for the empty entry with which a leader begins its term. */
function typedEntriesIn(rpcs: Rpcs): readonly TypedEntry[] {
  const found = new Map<string, TypedEntry>();
  rpcs.forEach(({ entryKinds, request }, at) => {
    if (entryKinds === undefined || request?.type !== "Append") return;
    for (const [i, kind] of entryKinds.entries()) {
      if (kind === null) continue;
      const entry = request.entries[i];
      const previous = request.entries[i - 1] ?? request.prev;
      const isEmptyFirst = kind !== "change" && entry.data.length === 0 && entry.term > previous.term;
      if (!isEmptyFirst) entryOf(found, `${entry.index}/${entry.term}`, () => ({ at, entry, kind }));
    }
  });
  return [...found.values()];
}
