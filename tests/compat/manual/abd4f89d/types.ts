// The types that 0.8.0 added, as programs write and infer them. This file is only type-checked.
import * as raft from "../../../../mod.ts";
import { fuzzRaft } from "../../../../effects/testing/sim/mod.ts";

export const options: raft.StartJobOptions[] = [
  { local: "reports" },
  { local: "reports", dataDir: "/var/lib/app", electionMs: 60_000, closeOnSignal: true },
  { id: 1, cluster: ["a:7001"], heartbeatMs: 500, leaseEndsOnDisconnect: false },
  { cluster: ["app:7001"], address: "a:7001", ephemeralMember: true, expect: 3, monitor: "127.0.0.1:9061" },
];

export const handle: raft.JobHandle = raft.startJob(options[0], (_signal: AbortSignal, _fence: number) => {});

/** A program's own unit tests replace the handle. */
export const stub: raft.JobHandle = {
  node: undefined,
  isLeader: false,
  stopped: Promise.resolve(),
  close: () => Promise.resolve(),
  [Symbol.asyncDispose]: () => Promise.resolve(),
};

export async function coverageOf(create: Parameters<typeof fuzzRaft>[0]): Promise<string | undefined> {
  return (await fuzzRaft(create, { electionsOnly: true })).coverage;
}
