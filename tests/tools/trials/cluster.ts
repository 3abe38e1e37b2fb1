// The interface that lets the same fault-injection trial run on simulated nodes and on processes.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import type { OperationOutcome, OperationRequest } from "../../../effects/testing/history/operation.ts";
import type { Links } from "../../../effects/testing/trials/links.ts";

/** A cluster of RaftKV nodes. */
export interface TrialCluster {
  readonly ids: readonly NodeId[];
  /** The clock for clients and faults: simulated or real. */
  readonly clock: Clock;
  /** Controls the faults on each link. */
  readonly links: Links;
  /** Starts a stopped node on its existing data, or returns an error message. */
  start(id: NodeId): Promise<Either<string, unknown>>;
  /** Kills nodes without a graceful shutdown. */
  kill(...ids: readonly NodeId[]): Promise<void>;
  /** Pauses nodes until `resume` is called. Their connections stay open. */
  pause(...ids: readonly NodeId[]): void;
  /** Resumes paused nodes. */
  resume(...ids: readonly NodeId[]): void;
  /** Waits until one of the nodes in `among` (default: all) reports that it is the leader. */
  leader(options: { readonly timeoutMs: number; readonly among?: readonly NodeId[] }): Promise<Option<NodeId>>;
  /** The connection from `client` to a node, or none if the node is unreachable. */
  connect(id: NodeId, client: number): Promise<Option<Connection>>;
  /** One message for each node that exited without being killed. */
  unexpectedExits(): readonly string[];
}

/** Starts every stopped node. Returns the first error, if any. */
export async function startAll(cluster: Pick<TrialCluster, "ids" | "start">): Promise<Either<string, void>> {
  const started = await Promise.all(cluster.ids.map((id) => cluster.start(id)));
  return started.find(E.isLeft) ?? E.right(undefined);
}

/** A client's connection to one node. */
export interface Connection {
  /** Makes a request. Reads are linearizable. */
  invoke(request: OperationRequest, timeoutMs: number): Promise<OperationOutcome>;
  /** Reads the node's local, possibly stale values. Returns none on timeout. */
  localValues(keys: readonly string[], timeoutMs: number): Promise<Option<readonly (string | null)[]>>;
}
