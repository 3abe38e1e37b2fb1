// The endpoints of `clientHandler`, selected by the last path segment.
//
// ```text
// POST propose   a command; answered with its reply       ?timeoutMs=, header Idempotency-Key
// POST read      a query; answered with its answer        ?timeoutMs=, ?consistency=linearizable|stale
// GET  watch     applied commands as server-sent events   ?after=, ?snapshot=true|false, header Last-Event-ID
// ```
//
// With `?firstSentAt=`, a command that arrives too late is refused (`first_attempt.ts`).
//
// Bodies are encoded with the codec. With `?batch=true`, they hold several commands or queries (`batch_format.ts`).
//
// A client that keeps writing replaces idempotency keys with a session:
//
// ```text
// POST propose?session=new                          also opens a session, named in the header Raftfold-Session
// POST propose?session=S&acknowledged=A&number=N    command A + N of session S; replies up to A are dropped
// ```
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { type Clock, dateOf } from "../../base/clock/clock.ts";
import { Slab } from "../../wire/slab.ts";
import { type EventId, formatEventId, parseEventId } from "../http/event_id.ts";
import type { Endpoint, HttpCall, HttpService } from "../http/front_end.ts";
import { readOptions, writeOptions } from "../http/request_options.ts";
import { badRequest, type HttpProblem, problem, quote } from "../http/http_problem.ts";
import { nodeProblem, type RequestKind } from "../http/node_problem.ts";
import { both, enumParameter, type Parameters, parseQuery, positiveIntParameter } from "../http/query_string.ts";
import type { ProposeError, RaftNode, RequestOptions } from "../node/contract/raft_node.ts";
import type { Codec } from "../../machine/state_machine.ts";
import { IN_SESSION, type SessionRequestOptions } from "../node/requests/write_queue.ts";
import { reasonOf } from "../../base/problem.ts";
import { type BatchItem, decodeBatch, DEFERRED, encodeBatch, MAX_BATCH_ITEMS } from "./batch_format.ts";
import { type ClientCodec, decodeWith } from "./client_codec.ts";
import { FIRST_SENT_PARAMETER, isTimely } from "./first_attempt.ts";
import { SESSION_HEADER } from "./routing_hints.ts";
import { accepts, codecFor, mediaTypeOf, SNAPSHOT_TYPE } from "./value_encoding.ts";
import { encodeWatchEvents } from "./watch_events.ts";

/** The methods of a node that `clientHandler` uses. */
export type ServedNode<Command, Reply, Query, Answer> =
  & Pick<
    RaftNode<Command, Reply, Query, Answer>,
    "id" | "propose" | "read" | "status" | "stopped" | "watch"
  >
  & Partial<Pick<RaftNode<Command, Reply, Query, Answer>, "barrier" | "openSession">>;

interface Service<Command, Reply, Query, Answer> extends HttpService {
  readonly node: ServedNode<Command, Reply, Query, Answer>;
  readonly codec: ClientCodec<Command, Reply, Query, Answer>;
  readonly batches: boolean;
  readonly clock: Clock;
}

type Call<Command, Reply, Query, Answer> = HttpCall<Service<Command, Reply, Query, Answer>>;

export function clientEndpoints<Command, Reply, Query, Answer>(): readonly Endpoint<
  Service<Command, Reply, Query, Answer>
>[] {
  return [
    { route: "/propose", handlers: new Map([["POST", propose]]) },
    { route: "/read", handlers: new Map([["POST", read]]) },
    { route: "/watch", handlers: new Map([["GET", watch]]) },
  ];
}

const PROPOSE_PARAMETERS = ["timeoutMs", "batch", "session", "acknowledged", "number", FIRST_SENT_PARAMETER];

function propose<Command, Reply, Query, Answer>(
  call: Call<Command, Reply, Query, Answer>,
): TaskEither<HttpProblem, Response> {
  const { codec, node } = call.service;
  const parameters = parseQuery(call.query, PROPOSE_PARAMETERS);
  if (E.isLeft(parameters)) return TE.left(parameters.left);
  const parsed = parseProposal(call, parameters.right);
  if (E.isLeft(parsed)) return TE.left(parsed.left);
  const { batch, firstSentAt, options, session, singleNumber } = parsed.right;

  const send = (command: Command, number = singleNumber): Promise<Either<ProposeError, Reply>> => {
    const { idempotencyKey: key, timeoutMs } = options;
    const identified: SessionRequestOptions = {
      timeoutMs,
      idempotencyKey: key && batch ? `${key}.${number}` : key,
      [IN_SESSION]: session &&
        { session: session.id, acknowledged: session.acknowledged, sequence: session.acknowledged + number },
    };
    return node.propose(command, identified);
  };
  const codecs = {
    problemOf: session ? sessionProblem : nodeProblem,
    kind: "write",
    requestCodec: codec.command,
    responseCodec: codec.reply,
    isUntimely: () =>
      firstSentAt !== undefined && !isTimely(dateOf(call.service.clock) - firstSentAt, options.timeoutMs ?? 0),
  } as const;
  const open = parameters.right.get("session") === "new" ? () => openSession(node, options) : undefined;
  return (batch ? callNodeWithBatch : callNode)(call, codecs, send, open);
}

interface Proposal {
  readonly options: RequestOptions;
  readonly batch: boolean;
  readonly session: { readonly id: number; readonly acknowledged: number } | undefined;
  /** The number of a command in a session that is sent alone. */
  readonly singleNumber: number;
  readonly firstSentAt: number | undefined;
}

function parseProposal<Command, Reply, Query, Answer>(
  call: Call<Command, Reply, Query, Answer>,
  parameters: Parameters,
): Either<HttpProblem, Proposal> {
  const request = both(writeOptions(call, parameters), isBatch(call.service, parameters));
  if (E.isLeft(request)) return request;
  const position = both(
    sessionOf(call.service.node, parameters),
    positiveIntParameter(parameters, "number", MAX_BATCH_ITEMS),
  );
  if (E.isLeft(position)) return position;
  const firstSentAt = timeParameter(parameters, FIRST_SENT_PARAMETER);
  if (E.isLeft(firstSentAt)) return firstSentAt;
  const [options, batch] = request.right;
  const [session, singleNumber = 1] = position.right;
  return E.right({ options, batch, session, singleNumber, firstSentAt: firstSentAt.right });
}

function read<Command, Reply, Query, Answer>(
  call: Call<Command, Reply, Query, Answer>,
): TaskEither<HttpProblem, Response> {
  const { codec: { answer, query }, node } = call.service;
  if (answer === undefined || query === undefined) return TE.left(NO_QUERIES);
  const parameters = parseQuery(call.query, ["timeoutMs", "consistency", "batch"]);
  if (E.isLeft(parameters)) return TE.left(parameters.left);
  const parsed = both(readOptions(call, parameters.right), isBatch(call.service, parameters.right));
  if (E.isLeft(parsed)) return TE.left(parsed.left);
  const [options, batch] = parsed.right;
  const codecs = { problemOf: nodeProblem, kind: "read", requestCodec: query, responseCodec: answer } as const;
  return (batch ? callNodeWithBatch : callNode)(call, codecs, (query) => node.read(query, options));
}

const NO_QUERIES = problem(404, "UnknownPath", "Cannot read: this node's codec has no `query` and `answer`.");

function watch<Command, Reply, Query, Answer>(
  { query, request, service }: Call<Command, Reply, Query, Answer>,
): TaskEither<HttpProblem, Response> {
  const { codec, node, streams } = service;
  return pipe(
    parseQuery(query, ["after", "snapshot"]),
    E.flatMap((parameters) =>
      both(enumParameter(parameters, "snapshot", ["true", "false"]), resumePosition(request, parameters))
    ),
    E.flatMap(([snapshot, given]) => {
      const status = node.status();
      const { index = status.applied, epoch } = given ?? {};
      return streams.reply(
        request,
        formatEventId({ index, epoch: epoch ?? status.epoch }),
        (signal) =>
          encodeWatchEvents(
            node.watch({ after: index, epoch, snapshot: snapshot === "true", signal }),
            { command: codecFor(request, codec.command), reply: codecFor(request, codec.reply) },
            accepts(request, SNAPSHOT_TYPE),
          ),
      );
    }),
    TE.fromEither,
  );
}

/** The position to resume from. The header wins, because `EventSource` reconnects with its original URL. */
function resumePosition(request: Request, parameters: Parameters): Either<HttpProblem, EventId | undefined> {
  const header = request.headers.get("last-event-id");
  const text = header ?? parameters.get("after");
  if (text === undefined) return E.right(undefined);
  const id = parseEventId(text);
  if (id === undefined || id.part !== undefined) {
    return E.left(badRequest(`The watch position must be an event id or a log index, got ${quote(text)}.`));
  }
  // An event id without an epoch is from epoch 0. A plain index in `after` may be from any epoch.
  return E.right(header !== null ? { ...id, epoch: id.epoch ?? 0 } : id);
}

interface Codecs<Input, Output> {
  readonly kind: RequestKind;
  readonly problemOf: typeof nodeProblem;
  readonly requestCodec: Codec<Input>;
  readonly responseCodec: Codec<Output>;
  /** Called once the body has arrived, because a proxy can also delay that. */
  readonly isUntimely?: () => boolean;
}

const UNTIMELY = problem(
  409,
  "Untimely",
  "The request has arrived too late to be recognized as a retry, or the clocks of the client and the node differ.",
);

function timeParameter(parameters: Parameters, name: string): Either<HttpProblem, number | undefined> {
  const given = parameters.get(name);
  if (given === undefined) return E.right(undefined);
  if (/^-?\d{1,16}$/.test(given)) return E.right(Number(given));
  return E.left(badRequest(`${name} must be a time in Unix milliseconds, got ${quote(given)}.`));
}

/**
 * Decodes the body, calls the node and encodes the result. `open` returns the name of a new session. Avoids `flatMap`,
 * which adds 10 % to a small request.
 */
function callNode<Command, Reply, Query, Answer, Input, Output>(
  { request, service: { admission, limits, replies } }: Call<Command, Reply, Query, Answer>,
  { requestCodec, isUntimely, kind, problemOf, responseCodec }: Codecs<Input, Output>,
  node: (input: Input) => Promise<Either<ProposeError, Output>>,
  open?: () => Promise<string | null>,
): TaskEither<HttpProblem, Response> {
  return admission.withBody(request, limits.maxBodySize, (body) => {
    if (isUntimely?.()) return TE.left(UNTIMELY);
    const input = decodeWith(requestCodec, body);
    if (E.isLeft(input)) return TE.left(badRequest(`Cannot read the body: ${input.left}`));
    return admission.admit(async () => {
      const [result, session] = await Promise.all([node(input.right), open?.() ?? null]);
      if (E.isLeft(result)) return E.left(problemOf(result.left, kind));
      const executed = kind === "write" ? "perhaps" : "no";
      const response = pipe(
        encoded(codecFor(request, responseCodec), result.right),
        E.match(E.left, (bytes) => replies.bytes(request, new Uint8Array(bytes), mediaTypeOf(responseCodec, bytes))),
        E.mapLeft((problem): HttpProblem => ({ ...problem, error: { ...problem.error, executed } })),
      );
      if (session !== null && E.isRight(response)) response.right.headers.set(SESSION_HEADER, session);
      return response;
    });
  });
}

function encoded<A>(codec: Codec<A>, value: A): Either<HttpProblem, Bytes> {
  return E.tryCatch(
    () => codec.encode(value),
    (error): HttpProblem => ({
      status: 500,
      error: { type: "Unknown", message: `Cannot encode the response: ${reasonOf(error)}`, executed: "perhaps" },
    }),
  );
}

// ---- Batches ----

/** Beyond this size, the remaining results of a batch are deferred. */
const MAX_BATCH_RESPONSE_BYTES = 4 * 1024 * 1024;

const ENCODER = new TextEncoder();
const REPLIES = new Slab();

/** Without the option, a batch is refused, because it would carry commands past middleware that checks the body. */
function isBatch({ batches }: { readonly batches: boolean }, parameters: Parameters): Either<HttpProblem, boolean> {
  const batch = enumParameter(parameters, "batch", ["false", "true"]);
  if (E.isLeft(batch)) return batch;
  return batch.right === "true" && !batches
    ? E.left(
      badRequest("This node does not accept batches. Send single requests, or set `batches` in `clientHandler`."),
    )
    : E.right(batch.right === "true");
}

/** Like {@linkcode callNode} for each item of the body. */
function callNodeWithBatch<Command, Reply, Query, Answer, Input, Output>(
  { request, service: { admission, limits, replies } }: Call<Command, Reply, Query, Answer>,
  { requestCodec, isUntimely, kind, problemOf, responseCodec }: Codecs<Input, Output>,
  node: (input: Input, number: number) => Promise<Either<ProposeError, Output>>,
  open?: () => Promise<string | null>,
): TaskEither<HttpProblem, Response> {
  return admission.withBody(request, limits.maxBodySize, (body) => {
    if (isUntimely?.()) return TE.left(UNTIMELY);
    const items = decodeBatch(body, MAX_BATCH_ITEMS) ?? [];
    const isInOrder = items.every(({ tag }, i) => tag > (i === 0 ? 0 : items[i - 1].tag) && tag <= MAX_BATCH_ITEMS);
    if (items.length === 0 || !isInOrder) {
      return TE.left(badRequest(`A batch must have 1 to ${MAX_BATCH_ITEMS} complete items with increasing numbers.`));
    }
    const call = async ({ bytes, tag }: BatchItem): Promise<Either<HttpProblem, Output>> => {
      const input = decodeWith(requestCodec, bytes.slice()); // a copy, because a codec may keep its input
      if (E.isLeft(input)) return E.left(badRequest(`Cannot read the body: ${input.left}`));
      const result = await node(input.right, tag);
      return E.isLeft(result) ? E.left(problemOf(result.left, kind)) : result;
    };
    return admission.admit(async () => {
      const [results, session] = await Promise.all([Promise.all(items.map(call)), open?.() ?? null]);
      // If nothing is final, one error lets the client back off, try another node or replace its session.
      const problems = results.filter(E.isLeft).map(({ left }) => left).filter(isTransient);
      if (problems.length === results.length) {
        return E.left(problems.find(({ error }) => error.executed === "perhaps") ?? problems[0]);
      }
      const answers = encodeResults(results, codecFor(request, responseCodec));
      if (session !== null) answers.push({ tag: 200, bytes: ENCODER.encode(session) });
      const executed = kind === "write" ? "perhaps" : "no";
      return pipe(
        replies.bytes(request, encodeBatch(answers)),
        E.mapLeft((problem): HttpProblem => ({ ...problem, error: { ...problem.error, executed } })),
      );
    });
  });
}

function encodeResults<Output>(results: readonly Either<HttpProblem, Output>[], codec: Codec<Output>): BatchItem[] {
  let size = 0;
  return results.map((result) => {
    if (E.isRight(result) && size > MAX_BATCH_RESPONSE_BYTES) return { tag: DEFERRED, bytes: NO_BYTES };
    const bytes = E.isLeft(result) ? result : encoded(codec, result.right);
    if (E.isLeft(bytes)) {
      return { tag: bytes.left.status, bytes: ENCODER.encode(JSON.stringify({ error: bytes.left.error })) };
    }
    size += bytes.right.length;
    return { tag: 200, bytes: REPLIES.copy(bytes.right) }; // a copy, because a codec may reuse its buffer
  });
}

/** An expired session refuses this attempt. Only the client knows whether there was an earlier one. */
function sessionProblem(error: ProposeError, kind: RequestKind): HttpProblem {
  const problem = nodeProblem(error, kind);
  return problem.error.reason === "SessionExpired"
    ? { ...problem, error: { ...problem.error, executed: "no" } }
    : problem;
}

function isTransient({ error, status }: HttpProblem): boolean {
  return status === 421 || status === 429 || status > 500 || error.reason === "SessionExpired";
}

/**
 * A session's id is a log index, which a restored or recreated cluster gives out again. The name therefore includes the
 * cluster's history, or two clients could share a session and receive each other's replies.
 */
function historyOf(node: Pick<RaftNode<never, never, never, never>, "status">): string | null {
  const { clusterId, epoch = 0 } = node.status();
  return clusterId === undefined ? null : `${clusterId}-${epoch}`;
}

/** Returns null if the session cannot be opened now. The client then keeps using idempotency keys. */
async function openSession<Command, Reply, Query, Answer>(
  node: ServedNode<Command, Reply, Query, Answer>,
  { timeoutMs }: RequestOptions,
): Promise<string | null> {
  const history = historyOf(node);
  const session = history === null ? undefined : await node.openSession?.({ timeoutMs });
  return session === undefined || E.isLeft(session) ? null : `${session.right.id}.${history}`;
}

/** The session of the request's commands, or undefined if they use idempotency keys. */
function sessionOf<Command, Reply, Query, Answer>(
  node: ServedNode<Command, Reply, Query, Answer>,
  parameters: Parameters,
): Either<HttpProblem, { readonly id: number; readonly acknowledged: number } | undefined> {
  const name = parameters.get("session") ?? "new";
  if (name === "new" && !parameters.has("acknowledged")) return E.right(undefined);
  const [, id, history] = /^(\d{1,15})\.(.+)$/.exec(name) ?? [];
  const count = parameters.get("acknowledged") ?? "";
  if (id === undefined || !/^\d{1,15}$/.test(count)) {
    return E.left(badRequest("session must be a name that a node returned, and acknowledged a non-negative integer."));
  }
  const ownHistory = historyOf(node);
  // A node that has not yet applied the cluster's first entries cannot tell, so the client should try another.
  if (history !== ownHistory) {
    const reason = ownHistory === null ? "NoLeader" : "SessionExpired";
    return E.left(sessionProblem({ type: "Rejected", reason, leader: O.none }, "write"));
  }
  return E.right({ id: Number(id), acknowledged: Number(count) });
}
