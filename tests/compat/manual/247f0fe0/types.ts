// The types that 0.5.0 added, as programs write and infer them. This file is only type-checked.
import * as raft from "../../../../mod.ts";
import type { LogFormat, SafetyRule } from "../../../../effects/replay/message_log/mod.ts";

type Same<A, B> = [A] extends [B] ? [B] extends [A] ? true : { missing: Exclude<B, A> } : { added: Exclude<A, B> };
type Holds<Claims extends readonly true[]> = Claims;

export type Unions = Holds<[
  Same<
    SafetyRule,
    | "two-leaders"
    | "two-votes"
    | "log-matching"
    | "leader-without-majority"
    | "vote-for-stale-log"
    | "acked-entry-lost"
    | "false-ack"
    | "commit-without-majority"
    | "commit-of-older-term"
    | "figure-2"
    | "contradicts-reducer"
    | "invariant"
  >,
  Same<Extract<LogFormat, "figure-2">, "figure-2">,
  Same<raft.MemberOptions["monitor"], string | raft.MonitorOptions | undefined>,
  Same<raft.MemberOptions["fastFailover"], boolean | undefined>,
  Same<raft.MemberStatus["part"], "voter" | "learner" | "outgoing">,
  Same<Parameters<raft.StoreJob<number, string>>, [AbortSignal, number, raft.ReplicatedStore<number, string>]>,
]>;

export const monitors: raft.MonitorOptions[] = [
  { listen: "" },
  { listen: "", advertise: "", token: "", insecure: true, hosts: [""], origins: [""] },
  { listen: "", token: { file: "" }, readToken: { env: "" }, tls: { ca: "", cert: "", key: "" } },
];

export const leaders: raft.Status["leader"][] = [undefined, { id: 1, address: "" }, {
  id: 1,
  address: "",
  clients: { api: "" },
}];

/** A job of `runOnLeader` also fits a store. */
export const asStoreJob = (job: raft.LeaderJob): raft.StoreJob<number, string> => job;

/** The reducer alone determines the types in the job. */
export const start = (): Promise<raft.ReplicatedStore<number, number>> =>
  raft.replicate(
    { address: "", cluster: [""], onLeaderChange: (leader) => console.log(leader?.id, leader?.clients?.["api"]) },
    (_, next: number) => next,
    0,
    (signal, fence, store) => store.dispatch(store.state + fence, { signal }),
  );

/** A stub of the store, as a unit test of a job writes it. */
export const stub = (node: raft.ClusterMember["node"]): raft.ReplicatedStore<number, number> => ({
  node,
  state: 0,
  isLeader: true,
  stopped: Promise.resolve(),
  dispatch: () => Promise.resolve(0),
  read: () => Promise.resolve(0),
  subscribe: () => () => {},
  close: () => Promise.resolve(),
  [Symbol.asyncDispose]: () => Promise.resolve(),
});
