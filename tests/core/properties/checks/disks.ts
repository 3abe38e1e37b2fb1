// Checks the nodes' messages and state against the simulated disks.
import * as O from "fp-ts/lib/Option.js";
import { sameId } from "../../../../core/entry.ts";
import type { AppendResponse, Log } from "../../../../core/mod.ts";
import type { Node } from "../../../../core/node.ts";
import {
  assertDurableCommit,
  assertDurableLog,
  assertDurablePromise,
  describeMissingMajority,
  DISK_INVARIANTS,
  type DiskLookup,
} from "../../../../effects/checks/invariants/disks.ts";
import { describeEntry, isSameEntry, position } from "../../../../effects/checks/entries.ts";
import { type Check, violated } from "../check.ts";
import type { Host } from "../host.ts";

/** A node is elected only by durable votes of a majority (§5.2); in a joint configuration, of both majorities (§6). */
export function electionsAreDurable(): Check {
  return {
    name: DISK_INVARIANTS.elections,
    stepped({ before, after }, world) {
      if (after.role !== "leader" || before.role === "leader") return;
      assertDurableVotes(after, (id) => world.host(id).disk);
    },
  };
}

/** A committed entry is on the disks of a majority (§5.3); in a joint configuration, of both majorities (§6). */
export function commitsAreDurable(): Check {
  return {
    name: DISK_INVARIANTS.commits,
    stepped({ before, after }, world) {
      if (after.role !== "leader" || after.commit === before.commit) return;
      const { id, configuration, log, commit } = after;
      assertDurableCommit(id, configuration, log.at(commit), (other) => world.host(other).disk);
    },
  };
}

/**
 * A node promises only what is durable: it grants a vote after writing the vote of that term, and accepts an `Append`
 * after writing the log of that term's leader up to the acknowledged index.
 */
export function promisesAreDurable(): Check {
  const name = DISK_INVARIANTS.promises;
  const logs = new Map<number, Log>();
  return {
    name,
    stepped({ before, after }) {
      if (after.role === "leader" && (after.log !== before.log || before.role !== "leader")) {
        logs.set(after.term, after.log);
      }
    },
    released(message, host) {
      assertDurablePromise(message, host.disk);
      if (message.type === "AppendResponse" && O.isNone(message.hint)) demandLeadersLog(message, host);
    },
  };

  function demandLeadersLog({ index, term }: AppendResponse, { id, disk }: Host): void {
    const log = logs.get(term);
    for (let at = disk.log.first; at <= index; at++) {
      const ours = disk.log.at(at);
      if (log === undefined) return violated(name, `node ${id} acknowledged index ${at} in a term without a leader`);
      if (at < log.first) continue;
      if (at <= log.last.index && isSameEntry(ours, log.at(at))) continue;
      violated(
        name,
        `${id} acknowledges ${index} in term ${term}, and the leader does not have ${describeEntry(ours)}`,
      );
    }
  }
}

/** A node's log is on disk up to its `stable` index. */
export function stableIsDurable(): Check {
  return {
    name: DISK_INVARIANTS.stable,
    stepped({ host: { disk }, before, after }) {
      if (after.stable > before.stable) assertDurableLog(before, after, disk);
    },
  };
}

/** Once all writes are flushed, the disk matches the node. */
export function writesAddUp(): Check {
  const name = DISK_INVARIANTS.writes;
  return {
    name,
    acted(world) {
      for (const { id, node, disk, isIdle } of world.hosts) {
        if (node === null || !isIdle) continue;
        const hard = disk.hardState ?? { term: 0, vote: O.none, commit: 0 };
        if (hard.term !== node.term || !sameId(hard.vote, node.vote)) {
          violated(name, `${id} has lost its term or vote`);
        }
        // After a restart, the applied index may raise the commit index above the stored one.
        if (hard.commit > node.commit) violated(name, `the disk of ${id} has another commit index`);
        const { last } = node.log;
        const { last: durable } = disk.log;
        if (durable.index !== last.index || durable.term !== last.term) {
          violated(name, `the log of ${id} ends at ${position(last)} and on its disk at ${position(durable)}`);
        }
        for (const entry of disk.log.slice(disk.log.first, durable.index)) {
          if (entry.index >= node.log.first && !isSameEntry(entry, node.log.at(entry.index))) {
            violated(name, `the disk of ${id} holds ${describeEntry(entry)}, its log does not`);
          }
        }
      }
    },
  };
}

/** Asserts that a new leader has durable votes from a quorum (§5.2, §6). */
export function assertDurableVotes({ id, term, configuration }: Node, diskOf: DiskLookup): void {
  const missing = describeMissingMajority(configuration, diskOf, ({ hardState }) =>
    // A node in a later term has overwritten its vote, so assume that it granted it.
    hardState !== null &&
    (hardState.term > term || (hardState.term === term && O.isSome(hardState.vote) && hardState.vote.value === id)));
  if (missing === null) return;
  violated(
    DISK_INVARIANTS.elections,
    `node ${id} leads term ${term} without durable votes from a majority of ${missing}`,
  );
}
