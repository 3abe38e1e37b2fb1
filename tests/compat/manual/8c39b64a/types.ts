// The types that 0.7.0 added, as programs write and infer them. This file is only type-checked.
import type * as raft from "../../../../mod.ts";
import type { FuzzFailure, fuzzRaft, RaftHost } from "../../../../effects/testing/sim/mod.ts";

export const lease: Required<raft.LeaseOptions> = { leaseEndsOnDisconnect: true };

export const options: Parameters<typeof fuzzRaft>[1] = {
  seeds: [17],
  nodes: 5,
  tickMs: 10,
  electionMs: 250,
  globals: true,
  without: ["loss", "duplicates", "delays", "partitions", "restarts"],
};

/** A program's own unit tests build a host from these fields. */
export function copyOf({ apply, call, clock, id, peers, random, send, store }: RaftHost): RaftHost {
  return { apply, call, clock, id, peers, random, send, store };
}

export function fieldsOf({ log, rule, seed }: FuzzFailure): [string, string, number] {
  return [log, rule, seed];
}
