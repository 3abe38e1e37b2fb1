/**
 * Mutants of the shell's client handling: proposals, sessions, reads and leases.
 *
 * @module
 */
import { NETWORK, PARTITIONS, PARTITIONS_WITH_LEASES, SCRIPTS, SLOW_LEADERS, SNAPSHOTS } from "../detectors.ts";
import type { Mutant } from "../mutant.ts";

export const CLIENTS: readonly Mutant[] = [
  {
    name: "lease-without-a-quorum",
    area: "shell",
    file: "effects/runtime/node/lease.ts",
    find: "    const position = message.read.value;\n",
    replace:
      "    const position = message.read.value;\n    this.#grants.set(message.to, { sentAt: this.#now(), promiseMs: this.#parts.promiseMs(message.to) });\n",
    description: "The lease is renewed when a heartbeat is sent instead of when a quorum has responded, so a " +
      "partitioned leader keeps serving reads.",
    detector: PARTITIONS_WITH_LEASES,
    expected: ["Leader Work", "Real-Time Order", "Reads are linearizable"],
  },
  {
    name: "reads-before-it-has-applied",
    area: "shell",
    file: "effects/runtime/node/reads.ts",
    find: "this.#serveUpTo(this.#parts.applier.index);",
    replace: "this.#serveUpTo(Infinity);",
    description: "A read is answered before the state machine has applied the log up to the read index.",
    detector: PARTITIONS,
    expected: ["Real-Time Order"],
  },
  {
    name: "reads-what-an-earlier-round-saw",
    area: "shell",
    file: "effects/runtime/node/reads.ts",
    find: "for (const waiter of batch.waiters) waiter.discardPrepared();\n",
    replace: "",
    description: "A deposed leader returns the query result that it computed in advance, although the new leader " +
      "confirmed the read.",
    detector: PARTITIONS,
    expected: ["Real-Time Order"],
  },
  {
    name: "reply-to-another-proposal",
    area: "shell",
    file: "effects/runtime/node/writes.ts",
    find: "      if (appended.term === id.term) appended.pending.waiter.resolve(outcome);",
    replace: "      if (appended.term > 0) appended.pending.waiter.resolve(outcome);",
    also: [{
      file: "effects/runtime/node/writes.ts",
      find: "      if (index < first.index) continue;",
      replace: "      if (index < Infinity) continue;",
    }],
    description:
      "A client receives the reply to the entry that overwrote its own, so its write is acknowledged but lost.",
    detector: PARTITIONS,
    expected: ["Lasting Writes", "Right Replies"],
  },
  {
    name: "replies-in-another-order",
    area: "shell",
    file: "effects/runtime/node/writes.ts",
    find: "      for (let i = 0; i < batch.length; i++) this.#appended.add(batch[i], index + i, term);",
    replace:
      "      for (let i = 0; i < batch.length; i++) this.#appended.add(batch[i], index + batch.length - 1 - i, term);",
    description: "Clients whose proposals were sent in one batch get each other's replies.",
    detector: PARTITIONS,
    expected: ["Right Replies"],
  },
  {
    name: "batch-in-another-order",
    area: "shell",
    file: "effects/runtime/node/apply_batch.ts",
    find: "        const position = this.#commands.push(decoded.right) - 1;",
    replace: "        const position = this.#commands.unshift(decoded.right) - 1;",
    description: "The commands of a batch are applied out of log order, so replicas diverge.",
    detector: PARTITIONS,
    expected: ["Complete Watches", "Equal Replicas", "Right Replies"],
  },
  {
    name: "request-carried-out-twice",
    area: "shell",
    file: "effects/runtime/node/peer_rpc.ts",
    find: "    if (counter <= window.highest - WINDOW || window.seen.has(counter)) return false;",
    replace: "    if (counter <= window.highest - WINDOW) return false;",
    description: "A forwarded request that the network duplicates is executed twice.",
    detector: NETWORK,
    expected: ["Exactly Once"],
  },
  {
    name: "no-answer-is-a-no",
    area: "shell",
    file: "effects/runtime/node/peer_rpc.ts",
    find: "    return pipe(response,",
    replace: `    if (O.isNone(response)) return O.some(E.left("NoLeader"));
    return pipe(response,`,
    description:
      "A forwarded request that got no response counts as rejected and is sent again, so it can be executed twice.",
    detector: NETWORK,
    expected: ["Rejected Is Not Applied", "Exactly Once"],
  },
  {
    name: "replaced-by-a-snapshot-is-a-no",
    area: "shell",
    file: "effects/runtime/node/writes.ts",
    find: `{ type: "Unknown", message: "A snapshot took the place of the entry.", index: at }`,
    replace: `{ type: "Rejected", reason: "Replaced", leader: { _tag: "None" } }`,
    description:
      "A proposal whose entry was replaced by a snapshot is reported as rejected, although its outcome is unknown.",
    detector: SNAPSHOTS,
    expected: ["Rejected Is Not Applied"],
  },
  {
    name: "session-forgets-replies",
    area: "shell",
    file: "effects/runtime/session/sessions.ts",
    find: '    if (known !== undefined) return { type: "Repeat", kept: known };\n',
    replace: "    void known;\n",
    description: "A command that a client retries is applied a second time (thesis §6.3).",
    detector: NETWORK,
    expected: ["Exactly Once"],
  },
  {
    name: "time-goes-back",
    area: "shell",
    file: "effects/runtime/session/log_time.ts",
    find: "Math.max(this.#now, time);",
    replace: "time;",
    also: [{
      file: "effects/runtime/node/time.ts",
      find: "Math.max(date, previous + elapsedMs * SLEW_RATE)",
      replace: "date",
    }],
    description: "Log time decreases when the wall clocks jump backward.",
    detector: PARTITIONS,
    expected: ["Equal Replicas"],
  },
  {
    name: "deadline-by-the-own-clock",
    area: "shell",
    file: "effects/kv/machine/key_changes.ts",
    find: "return time + lifetime.ms;",
    replace: "return Math.floor(time + performance.now() * 1_000 % lifetime.ms);",
    description: "A key's expiry time depends on the clock of the node that applies the command.",
    detector: NETWORK,
    expected: ["Integrity checks pass", "Equal Replicas", "Same as One Machine"],
  },
  {
    name: "transaction-without-conditions",
    area: "shell",
    file: "effects/kv/machine/transaction.ts",
    find: "if (!preconditionHolds(space, expectation)) return",
    replace: "if (unexpected < 0) return",
    description: "A transaction is executed although a watched key has changed.",
    detector: NETWORK,
    expected: ["Application"],
  },
  {
    name: "lease-read-after-a-pause",
    area: "shell",
    file: "effects/runtime/node/lease.ts",
    find: "{ sentAt: round.sentAt, promiseMs }",
    replace: "{ sentAt: this.#now(), promiseMs }",
    also: [{
      file: "effects/runtime/node/lease.ts",
      find: " || round.sentAt < (this.#grants.get(from)?.sentAt ?? -Infinity)",
      replace: "",
    }],
    description: "The lease is measured from the response instead of the request. After a pause between the two, " +
      "another node may already be the leader.",
    detector: SLOW_LEADERS,
    expected: ["Leader Work", "Real-Time Order"],
  },
  {
    name: "watch-misses-overwrites",
    area: "shell",
    file: "effects/kv/machine/key_space.ts",
    find: "if (this.registries.watches.size > 0) this.registries.watches.delete(key);",
    replace: "void key;",
    description: "WATCH notices only whether a key exists, not that it was written.",
    detector: SCRIPTS,
    expected: ["Application"],
  },
  {
    name: "redis-reads-locally",
    area: "shell",
    file: "effects/kv/redis/backend.ts",
    find: "stale ? STALE : LINEARIZABLE",
    replace: "STALE",
    description: "Redis reads are answered from the local replica without confirming the leader.",
    detector: SCRIPTS,
    expected: ["Application"],
  },
];
