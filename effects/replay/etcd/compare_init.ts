/**
 * Checks that `start` produces the state in which etcd constructed a node.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Entry, Log, type Outbox, start } from "../../../core/mod.ts";
import { compareNode } from "./compare_node.ts";
import type { Differences } from "./difference.ts";
import { describeEntry, toSnapshot } from "./entries.ts";
import type { ExpectedState } from "./expected.ts";
import type { RecordedInit } from "./recorded.ts";
import type { RunCache } from "./run_cache.ts";
import { toOptions } from "./to_node.ts";

/** Starts a node from its recorded storage, adds any differences to `found` and returns the outbox. */
export function compareInit(init: RecordedInit, expected: ExpectedState, cache: RunCache, found: Differences): Outbox {
  const { id, options, log, snapshot, timeout } = expected;
  const { hardState, applied, confState } = init;
  const started = start({ id, options: toOptions(options) }, {
    hardState: hardState === null ? O.none : O.some({
      term: hardState.term,
      vote: hardState.vote === 0 ? O.none : O.some(hardState.vote),
      commit: hardState.commit,
    }),
    log: Log.of(log.snapshot, log.entries),
    snapshot: snapshot === null ? O.none : O.some(toSnapshot(snapshot, cache)),
    applied,
    configuration: confState,
  });
  if (E.isLeft(started)) {
    found.add("init", "a node", started.left);
    return [];
  }
  const [after, outbox] = started.right;
  compareNode({ before: undefined, after, expected, set: {}, drew: [timeout], cache }, found);
  const applies: readonly Entry[] = outbox.flatMap((effect) => effect.type === "Apply" ? [...effect.entries] : []);
  const due = after.log.slice(after.applied + 1, after.commit);
  if (applies.length !== due.length || applies.some((one, i) => one !== due[i])) {
    found.add("init: Apply", due.map(describeEntry), outbox.map(({ type }) => type));
  }
  return outbox;
}
