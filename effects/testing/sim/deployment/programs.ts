// The programs that pods run. Each starts through a real entry point, and keeps a list of the values written to it.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { parseJson } from "../../../base/parse_json.ts";
import type { WhyWaiting } from "../../../../core/forming/reasons.ts";
import { describeStop } from "../../../runtime/node/contract/failures.ts";
import { jsonCodec } from "../../../machine/json_codec.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { discover } from "../../../runtime/node/forming/discovery.ts";
import {
  type ClusterMember,
  type DiscoveringMemberOptions,
  type LeaderJob,
  type MemberOptions,
  replicate,
  type ReplicatedStore,
  StoreError,
} from "../../../embedded/mod.ts";
import { startNode } from "../../../runtime/start_node.ts";
import type { Process } from "../simulated_host/machine.ts";

/** What a deployment passes to each start of its program. */
export type ProgramOptions =
  & (MemberOptions | DiscoveringMemberOptions)
  & Process["settings"]
  & Required<Pick<MemberOptions, "logger" | "random">>
  & Pick<DiscoveringMemberOptions, "cluster" | "ephemeralMember" | "expect">;

export type WriteOutcome = "answered" | "rejected" | "unknown";

/** A program that has started. One without state has neither `write` nor `values`. */
export interface RunningProgram extends Pick<ClusterMember, "close" | "node" | "stopped"> {
  /** Appends a value. Null is a request that changes nothing, where the program has such requests. */
  write?(value: number | null): Promise<WriteOutcome>;
  /** Reads the list linearizably. It is empty if the read fails. */
  values?(): Promise<readonly number[]>;
}

export const WRITE_OPTIONS = { timeoutMs: 3_000 };
export const READ_OPTIONS = { timeoutMs: 20_000 };

export function outcomeOf(result: E.Either<{ readonly type: string }, unknown>): WriteOutcome {
  if (E.isRight(result)) return "answered";
  return result.left.type === "Rejected" ? "rejected" : "unknown";
}

export type RunningStore =
  & RunningProgram
  & Pick<ReplicatedStore<{ readonly values: readonly number[] }, never>, "state" | "subscribe">;

/** Runs `replicate`. With `paddingBytes`, the initial state alone fills several log segments. */
export async function startStore(options: ProgramOptions, job?: LeaderJob, paddingBytes = 0): Promise<RunningStore> {
  const store = await replicate(
    options,
    (state, value: number | null) => value === null ? state : { ...state, values: [...state.values, value] },
    { values: new Array<number>(), padding: "x".repeat(paddingBytes) },
    job,
  );
  const outcomeOfError = (error: unknown): WriteOutcome => {
    if (!(error instanceof StoreError)) throw error;
    return error.reason === "OutcomeUnknown" ? "unknown" : "rejected";
  };
  return Object.assign(store, {
    write: (value: number | null) =>
      store.dispatch(value, WRITE_OPTIONS).then(() => "answered" as const, outcomeOfError),
    values: () => store.read(READ_OPTIONS).then(({ values }) => values, () => []),
  });
}

/** Runs the discovery of `discoverCluster`, and `startNode`. */
export async function startLedger(
  { address, cluster: peers, expect, ...common }: ProgramOptions,
  onReason: (why?: WhyWaiting) => void,
): Promise<RunningProgram> {
  const onWait = (_text: string, _state?: string, _met?: unknown, why?: WhyWaiting): void => onReason(why);
  const discovered = await discover({ ...common, address, expect, peers, onWait }, {});
  const node = await startNode({ ...common, ...discovered, stateMachine: ledger() });
  return {
    node,
    stopped: node.stopped.then((reason) => Promise.reject(new Error(describeStop(reason)))),
    close: () => node.close(),
    write: async (value) => outcomeOf(await node.propose(value ?? 0, WRITE_OPTIONS)),
    values: async () => E.getOrElseW(() => [])(await node.read(null, READ_OPTIONS)),
  };
}

/** Remembers every command. */
function ledger(): StateMachine<number, null, null, readonly number[]> {
  let values: number[] = [];
  return {
    codec: { command: jsonCodec(t.number), reply: jsonCodec(t.null) },
    apply({ commands }) {
      for (const value of commands) values.push(value);
      return commands.map(() => null);
    },
    query: () => values,
    snapshot() {
      const bytes = new TextEncoder().encode(JSON.stringify(values));
      return (async function* () {
        yield bytes;
      })();
    },
    async restore(chunks) {
      let text = "";
      for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
      values = parseJson(text);
    },
  };
}
