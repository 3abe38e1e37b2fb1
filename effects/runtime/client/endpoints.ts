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
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { dateOf } from "../../base/clock/clock.ts";
import { type EventId, formatEventId, parseEventId } from "../http/event_id.ts";
import type { Endpoint } from "../http/front_end.ts";
import { readOptions, writeOptions } from "../http/request_options.ts";
import { badRequest, type HttpProblem, problem, quote } from "../http/http_problem.ts";
import { nodeProblem } from "../http/node_problem.ts";
import { both, enumParameter, type Parameters, parseQuery, positiveIntParameter } from "../http/query_string.ts";
import type { ProposeError, RequestOptions } from "../node/contract/raft_node.ts";
import { IN_SESSION, type SessionRequestOptions } from "../node/requests/write_queue.ts";
import { MAX_BATCH_ITEMS } from "./batch_format.ts";
import { FIRST_SENT_PARAMETER, isTimely } from "./first_attempt.ts";
import { accepts, codecFor, SNAPSHOT_TYPE } from "./value_encoding.ts";
import { encodeWatchEvents } from "./watch_events.ts";
import { type Call, callNode, callNodeWithBatch, type Service } from "./call_node.ts";
import { openSession, sessionOf, sessionProblem } from "./served_sessions.ts";

export type { ServedNode } from "./call_node.ts";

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

function timeParameter(parameters: Parameters, name: string): Either<HttpProblem, number | undefined> {
  const given = parameters.get(name);
  if (given === undefined) return E.right(undefined);
  if (/^-?\d{1,16}$/.test(given)) return E.right(Number(given));
  return E.left(badRequest(`${name} must be a time in Unix milliseconds, got ${quote(given)}.`));
}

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
