/**
 * The options of a server, and its interface.
 *
 * @module
 */
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../runtime/clock/clock.ts";
import type { Logger } from "../../runtime/logging/logger.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { Random } from "../../runtime/random/random.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import type { InfoSections, RespCounters } from "./context.ts";
import type { RespLimits } from "./limits.ts";
import type { RespNode } from "./node_access.ts";

/** How a server is started. */
export interface RespServerOptions {
  /** Where to listen: host:port; port 0 takes a free one. */
  readonly listen: Address;
  /** The node that carries out the commands. */
  readonly node: RespNode;
  /** The password, if clients need one. It is read for each `AUTH`; clients that are authenticated stay so when it changes. */
  readonly password?: () => Option<string>;
  /** Whether connections begin in `READONLY` mode, in which reads may be stale. False if it is not given. */
  readonly readOnlyDefault?: boolean;
  /**
   * Where clients reach a node; if it is not given, what the nodes tell each other (`clients.resp` in the status). `ROLE` and
   * `INFO` leave out a node of which that is not known; `NOTLEADER` names its address for peers then.
   */
  readonly clientAddress?: (id: NodeId) => Option<Address>;
  /** More sections for `INFO`. */
  readonly info?: () => InfoSections;
  /** Bounds, where they differ from the default ones. */
  readonly limits?: Partial<RespLimits>;
  /** Whether the process can serve one more client, besides what `limits` say. */
  readonly hasRoom?: () => boolean;
  /** Where events go; errors go to standard error if it is not given. */
  readonly logger?: Logger;
  /** Time; by default the machine's. */
  readonly clock?: Clock;
  /** From where the cursors of `SCAN` come; by default the machine's. */
  readonly random?: Random;
}

/** A server that listens. */
export interface RespServer {
  /** Where it listens, with the real port if 0 was asked for; in Node and Bun that is known when it is `listening`. */
  readonly address: Address;
  /**
   * Resolves to its address when it listens; on the left why it cannot, and then it is closed. In Deno it listens from the
   * start: if it cannot, there is no server.
   */
  readonly listening: Promise<Either<Problem, Address>>;
  /** How many clients are connected. */
  readonly connections: number;
  /** What was counted since the start. */
  counters(): Readonly<RespCounters>;
  /** Stops listening, answers the requests that it has, and closes every connection. */
  close(): Promise<void>;
}
