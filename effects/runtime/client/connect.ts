// The client of a replicated state machine, for any runtime with `fetch`.
//
// A call is encoded here, may join a batch (`batcher.ts`), and is sent to node after node until one answers
// (`retrying_sender.ts`). Every retry identifies the command in the same way, so the cluster applies it once.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { withAnySignal } from "../../base/abortable.ts";
import { after, type Clock, now, wait } from "../../base/clock/clock.ts";
import {
  BOOLEAN,
  CLOCK,
  DURATION,
  FUNCTION,
  LOGGER,
  RANDOM,
  required,
  STRING,
  STRINGS,
} from "../../base/options/types.ts";
import { Slab } from "../../wire/slab.ts";
import { bearer } from "../http/bearer.ts";
import { DirectFetcher, isPlainLoopback } from "../http/direct_fetch.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { ReadOptions, RequestOptions, WatchOptions } from "../node/contract/raft_node.ts";
import { NO_OPTIONS, REQUEST_OPTIONS, requestOptions } from "../node/contract/request_options.ts";
import { strictVariantOf } from "../../machine/codec.ts";
import type { Codec } from "../../machine/state_machine.ts";
import { reasonOf } from "../../base/problem.ts";
import { type Random, systemRandom } from "../../base/random/random.ts";
import { isInstance } from "../../base/realm.ts";
import type { ClientError, Fetch } from "./attempt.ts";
import type { ClientRejected } from "./attempt.ts";
import { Batcher } from "./batcher.ts";
import type { CallHeaders, RequestKind } from "./delivery.ts";
import { CLIENT_CODEC, type ClientCodec, decodeWith } from "./client_codec.ts";
import { ClientWatch } from "./client_watch.ts";
import type { ClientWatchEvent } from "./watch_connection.ts";
import { NodeUrls } from "./node_selector.ts";
import { RetryingSender, type SenderParts } from "./retrying_sender.ts";
import { acceptedBy, mediaTypeOf } from "./value_encoding.ts";
import type { Bytes } from "../../../core/entry.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";

/** Options of {@linkcode connect}. */
export interface ClientOptions<Command, Reply, Query = never, Answer = never> {
  /**
   * The URLs of the nodes' handlers, such as `http://127.0.0.1:8001`. One reachable node is enough if the nodes
   * announce their addresses (the `clients` setting): the client discovers the other members.
   */
  readonly nodes: readonly string[];
  /** Serializes commands, replies, queries and answers. The nodes must use the same codec. */
  readonly codec: ClientCodec<Command, Reply, Query, Answer>;
  /** The bearer token, or a function that returns it. Each `propose` and `read` calls it synchronously. Default: none. */
  readonly token?: string | (() => string);
  /**
   * Sends the token to other computers over plain HTTP too. Default: false, so such a URL in `nodes` is an error, and
   * one that a node announces is ignored.
   */
  readonly insecure?: boolean;
  /**
   * The deadline of a request in milliseconds, including retries. Default: 10,000. A command that may have been applied
   * is retried for at most 40 seconds, because nodes eventually forget that they applied it.
   */
  readonly timeoutMs?: number;
  /** Receives an error when a watch stalls or a node is ignored. Default: errors are written to the console. */
  readonly logger?: Logger;
  /**
   * Replaces the global `fetch`, for example to call a handler with `insecure` directly in tests. It gets the token for
   * any URL, because only it knows how a request travels.
   */
  readonly fetch?: Fetch;
  /** The clock for timeouts and backoff. Default: the system clock. */
  readonly clock?: Pick<Clock, "now" | "after" | "date">;
  /** The random source for idempotency keys and jitter. Default: `systemRandom`. */
  readonly random?: Random;
}

/** A cluster client. Requests never throw or reject: they resolve with a result or an error by their deadline. */
export interface Client<Command, Reply, Query = never, Answer = never> {
  /** Replicates and applies a command. Retries automatically, and applies the command at most once. */
  propose(command: Command, options?: RequestOptions): Promise<Either<ClientError, Reply>>;
  /** Runs a query. Reads are linearizable by default. */
  read(query: Query, options?: ReadOptions): Promise<Either<ClientError, Answer>>;
  /**
   * Streams applied commands, each once and in log order, failing over between nodes. Without `after`, the call
   * immediately asks the cluster for its position, and this client's later commands are included.
   */
  watch(options?: WatchOptions): AsyncIterable<ClientWatchEvent<Command, Reply>>;
  /** Aborts all requests and watches in flight, and rejects new ones. */
  close(): void;
}

/**
 * Creates a client. It connects on the first request. Throws if `nodes` is empty, or if one of its URLs is invalid or
 * would expose the token.
 */
export function connect<Command, Reply, Query = never, Answer = never>(
  options: ClientOptions<Command, Reply, Query, Answer>,
): Client<Command, Reply, Query, Answer> {
  return new HttpClient(decodeOrThrow(options, OPTION_TABLE));
}

const OPTION_TABLE: OptionTable<ClientOptions<never, never>> = {
  nodes: required(STRINGS),
  codec: required(CLIENT_CODEC),
  token: { name: "a string or a function", is: (token) => STRING.is(token) || FUNCTION.is(token), isSecret: true },
  insecure: BOOLEAN,
  timeoutMs: DURATION,
  logger: LOGGER,
  fetch: FUNCTION,
  clock: CLOCK,
  random: RANDOM,
};

const CLIENT_REQUEST_OPTIONS: OptionTable = { ...REQUEST_OPTIONS, timeoutMs: DURATION };

const DEFAULT_TIMEOUT_MS = 10_000;

/** How long a request waits for an earlier `watch` call to find its start position. */
const MAX_WATCH_WAIT_MS = 4_000;

const SYSTEM_CLOCK = { after, now, date: () => Date.now() };

class HttpClient<Command, Reply, Query, Answer> implements Client<Command, Reply, Query, Answer> {
  readonly #options: ClientOptions<Command, Reply, Query, Answer>;
  readonly #parts: SenderParts & { readonly random: Random };
  readonly #urls: NodeUrls;
  readonly #sender: RetryingSender;
  /** By path and consistency. */
  readonly #batchers = new Map<string, Batcher>();
  /** Watches whose start position is not fixed yet. */
  readonly #startingWatches = new Set<ClientWatch<Command, Reply>>();
  readonly #bodies = new Slab();
  readonly #loopback = new DirectFetcher();
  #lastHeaders: { readonly token: string | undefined; readonly headers: CallHeaders } | undefined;

  constructor(options: ClientOptions<Command, Reply, Query, Answer>) {
    const { clock = SYSTEM_CLOCK, insecure, logger = defaultLogger, nodes, random = systemRandom, token } = options;
    const fetch = options.fetch ?? ((url, init) => this.#fetch(url, init));
    this.#options = options;
    this.#parts = { clock, fetch, random };
    const protectsToken = Boolean(token) && !insecure && options.fetch === undefined;
    this.#urls = new NodeUrls(nodes, { protectsToken, logger });
    this.#sender = new RetryingSender(this.#urls, this.#parts);
  }

  propose(command: Command, options: RequestOptions = NO_OPTIONS): Promise<Either<ClientError, Reply>> {
    return this.#request(options, () => {
      const { command: commandCodec, reply: responseCodec } = this.#options.codec;
      const requestCodec = strictVariantOf(commandCodec);
      return { path: "propose", key: options.idempotencyKey, input: command, requestCodec, responseCodec };
    });
  }

  read(query: Query, options: ReadOptions = NO_OPTIONS): Promise<Either<ClientError, Answer>> {
    return this.#request(options, () => {
      const { query: requestCodec, answer: responseCodec } = this.#options.codec;
      if (requestCodec === undefined || responseCodec === undefined) {
        throw new TypeError("The codec has no `query` and `answer`.");
      }
      const { consistency = "linearizable" } = options;
      return { path: "read", consistency, input: query, requestCodec, responseCodec };
    });
  }

  watch(options: WatchOptions = {}): AsyncIterable<ClientWatchEvent<Command, Reply>> {
    const decoded = E.tryCatch(() => requestOptions(options, CLIENT_REQUEST_OPTIONS), invalidRequest);
    if (E.isLeft(decoded)) return singleEvent(decoded.left);
    const { codec, logger = defaultLogger } = this.#options;
    const parts = {
      ...this.#parts,
      urls: this.#urls,
      codec,
      logger,
      headers: () => new Headers(authorization(this.#token())),
      closed: this.#sender.closed,
    };
    const watch = new ClientWatch(parts, decoded.right);
    this.#startingWatches.add(watch);
    void watch.started.then(() => this.#startingWatches.delete(watch));
    return watch;
  }

  close(): void {
    this.#sender.close();
    for (const batcher of this.#batchers.values()) batcher.flush();
    this.#loopback.close();
  }

  #fetch(url: string, init: RequestInit): Promise<Response> {
    return isPlainLoopback(url) ? this.#loopback.fetch(url, init) : fetch(url, init);
  }

  /** Encodes a request, sends it and decodes the response. An exception from `exchange` becomes `InvalidRequest`. */
  async #request<Input, Output>(
    options: RequestOptions,
    exchange: () => Exchange<Input, Output>,
  ): Promise<Either<ClientError, Output>> {
    const prepared = E.tryCatch(() => this.#encode(options, exchange), invalidRequest);
    if (E.isLeft(prepared)) return prepared;
    const { body, headers, request, signal, timeoutMs } = prepared.right;
    const waitedMs = this.#startingWatches.size === 0 ? 0 : await this.#awaitWatches(timeoutMs / 2, signal);
    const answer = await this.#batcherFor(request).send(body, headers, timeoutMs - waitedMs, signal);
    if (E.isLeft(answer)) return answer;
    return pipe(
      decodeWith(request.responseCodec, answer.right),
      E.mapLeft((why): ClientError => ({
        type: "Unknown",
        message:
          `Cannot decode the response to "${request.path}" (${why}). The client and the nodes must use the same codec.`,
      })),
    );
  }

  /** Throws if the options, the input or the token are invalid. */
  #encode<Input, Output>(
    options: RequestOptions,
    exchange: () => Exchange<Input, Output>,
  ): EncodedCall & { readonly request: Exchange<Input, Output> } {
    const defaultTimeoutMs = this.#options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    const { signal, timeoutMs = defaultTimeoutMs } = requestOptions(options, CLIENT_REQUEST_OPTIONS);
    const request = exchange();
    const body = request.requestCodec.encode(request.input);
    if (!isInstance(body, Uint8Array)) throw new TypeError("The codec's `encode` must return a Uint8Array.");
    // The token is fetched now, because it may depend on the caller's async context.
    const headers = this.#callHeaders(mediaTypeOf(request.requestCodec, body), request);
    // A copy, because the call may wait in a queue while the codec reuses its buffer.
    return { request, body: this.#bodies.copy(body), headers, signal, timeoutMs };
  }

  #batcherFor<Input, Output>({ consistency, path }: Exchange<Input, Output>): Batcher {
    const name = consistency === undefined ? path : `${path} ${consistency}`;
    let batcher = this.#batchers.get(name);
    if (batcher === undefined) {
      const parameters: RequestKind["parameters"] = consistency === undefined ? {} : { consistency };
      batcher = new Batcher({ path, parameters }, { ...this.#parts, sender: this.#sender });
      this.#batchers.set(name, batcher);
    }
    return batcher;
  }

  /** Keeps a request from overtaking an earlier `watch` call. Returns the time waited. */
  async #awaitWatches(maxMs: number, signal: AbortSignal | undefined): Promise<number> {
    const { clock } = this.#parts;
    const startedAt = clock.now();
    const watches = [...this.#startingWatches];
    const done = new AbortController();
    void Promise.all(watches.map(({ started }) => started)).then(() => done.abort());
    await withAnySignal([done.signal, signal], (stop) => wait(Math.min(maxMs, MAX_WATCH_WAIT_MS), clock, stop));
    for (const watch of watches) if (!signal?.aborted && this.#startingWatches.delete(watch)) watch.markLate();
    return Math.min(maxMs, clock.now() - startedAt);
  }

  /** Consecutive calls mostly have the same headers, so those are built and checked only once. */
  #callHeaders<Input, Output>(mediaType: string, { key, responseCodec }: Exchange<Input, Output>): CallHeaders {
    const accept = acceptedBy(responseCodec);
    const token = this.#token();
    let last = this.#lastHeaders;
    if (last?.headers["content-type"] !== mediaType || last.headers.accept !== accept || last.token !== token) {
      const headers = validatedHeaders({ "content-type": mediaType, accept, ...authorization(token) });
      this.#lastHeaders = { token, headers };
      last = this.#lastHeaders;
    }
    return key === undefined ? last.headers : validatedHeaders({ ...last.headers, "idempotency-key": key });
  }

  #token(): string | undefined {
    const { token } = this.#options;
    return typeof token === "function" ? token() : token;
  }
}

function authorization(token: string | undefined): { authorization?: string } {
  return token === undefined ? {} : { authorization: bearer(token) };
}

/** Throws if a value cannot be sent. */
function validatedHeaders(headers: CallHeaders): CallHeaders {
  new Headers({ ...headers });
  return headers;
}

async function* singleEvent<A>(event: A): AsyncIterable<A> {
  yield event;
}

function invalidRequest(error: unknown): ClientRejected {
  return { type: "Rejected", reason: "InvalidRequest", message: `Cannot send the request: ${reasonOf(error)}` };
}

/** A request with the codecs for its body and its response. */
interface Exchange<Input, Output> {
  readonly path: RequestKind["path"];
  readonly consistency?: ReadOptions["consistency"];
  /** The caller's own idempotency key. */
  readonly key?: string | undefined;
  readonly input: Input;
  readonly requestCodec: Codec<Input>;
  readonly responseCodec: Codec<Output>;
}

interface EncodedCall {
  readonly body: Bytes;
  readonly headers: CallHeaders;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
}
