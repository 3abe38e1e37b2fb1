/**
 * The endpoints of `clientHandler`, selected by the last path segment.
 *
 * ```text
 * POST propose   a command; answered with its reply       ?timeoutMs=, header Idempotency-Key
 * POST read      a query; answered with its answer        ?timeoutMs=, ?consistency=linearizable|stale
 * GET  watch     applied commands as server-sent events   ?after=, ?snapshot=true|false, header Last-Event-ID
 * ```
 *
 * Bodies are encoded with the codec.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../core/entry.ts";
import { type EventId, formatEventId, parseEventId } from "../http/event_id.ts";
import type { Endpoint, HttpCall, HttpService } from "../http/front_end.ts";
import { badRequest, type HttpProblem, problem, quote } from "../http/http_problem.ts";
import { nodeProblem, type RequestKind } from "../http/node_problem.ts";
import { both, enumParameter, type Parameters, parseQuery } from "../http/query_string.ts";
import { readOptions, writeOptions } from "../http/request_options.ts";
import type { ProposeError, RaftNode } from "../node/raft_node.ts";
import type { Codec } from "../node/state_machine.ts";
import { reasonOf } from "../problem.ts";
import { type ClientCodec, decodeWith } from "./client_codec.ts";
import { encodeWatchEvents } from "./watch_codec.ts";

/** The methods of a node that `clientHandler` uses. */
export type ServedNode<Command, Reply, Query, Answer> =
  & Pick<
    RaftNode<Command, Reply, Query, Answer>,
    "id" | "propose" | "read" | "status" | "stopped" | "watch"
  >
  & Partial<Pick<RaftNode<Command, Reply, Query, Answer>, "barrier">>;

interface Service<Command, Reply, Query, Answer> extends HttpService {
  readonly node: ServedNode<Command, Reply, Query, Answer>;
  readonly codec: ClientCodec<Command, Reply, Query, Answer>;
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

function propose<Command, Reply, Query, Answer>(
  call: Call<Command, Reply, Query, Answer>,
): TaskEither<HttpProblem, Response> {
  const { codec, node } = call.service;
  return pipe(
    parseQuery(call.query, ["timeoutMs"]),
    E.match(E.left, (parameters) => writeOptions(call, parameters)),
    E.match(
      TE.left,
      (options) =>
        callNode(
          call,
          { kind: "write", requestCodec: codec.command, responseCodec: codec.reply },
          (command) => node.propose(command, options),
        ),
    ),
  );
}

function read<Command, Reply, Query, Answer>(
  call: Call<Command, Reply, Query, Answer>,
): TaskEither<HttpProblem, Response> {
  const { codec: { answer, query }, node } = call.service;
  if (answer === undefined || query === undefined) return TE.left(NO_QUERIES);
  return pipe(
    parseQuery(call.query, ["timeoutMs", "consistency"]),
    E.match(E.left, (parameters) => readOptions(call, parameters)),
    E.match(
      TE.left,
      (options) =>
        callNode(
          call,
          { kind: "read", requestCodec: query, responseCodec: answer },
          (query) => node.read(query, options),
        ),
    ),
  );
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
      const formatId = acceptsEpochs(request) ? formatEventId : (id: EventId): string => `${id.index}`;
      return streams.reply(
        request,
        formatId({ index, epoch: epoch ?? status.epoch }),
        (signal) =>
          encodeWatchEvents(
            node.watch({ after: index, epoch, snapshot: snapshot === "true", signal }),
            codec,
            formatId,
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
  return E.right(header !== null && acceptsEpochs(request) ? { ...id, epoch: id.epoch ?? 0 } : id);
}

/** Clients of release 0.1.0 parse event ids as numbers. Unlike newer ones and `EventSource`, they omit this header. */
function acceptsEpochs({ headers }: Request): boolean {
  return headers.get("accept")?.includes("text/event-stream") ?? false;
}

/** Decodes the body, calls the node and encodes the result. Avoids `flatMap`, which adds 10 % to a small request. */
function callNode<Command, Reply, Query, Answer, Input, Output>(
  { request, service: { admission, limits, replies } }: Call<Command, Reply, Query, Answer>,
  { requestCodec, kind, responseCodec }: {
    readonly kind: RequestKind;
    readonly requestCodec: Codec<Input>;
    readonly responseCodec: Codec<Output>;
  },
  node: (input: Input) => Promise<Either<ProposeError, Output>>,
): TaskEither<HttpProblem, Response> {
  return admission.withBody(request, limits.maxBodySize, (body) => {
    const input = decodeWith(requestCodec, body);
    if (E.isLeft(input)) return TE.left(badRequest(`Cannot read the body: ${input.left}`));
    return admission.admit(async () => {
      const result = await node(input.right);
      if (E.isLeft(result)) return E.left(nodeProblem(result.left, kind));
      const executed = kind === "write" ? "perhaps" : "no";
      return pipe(
        encoded(responseCodec, result.right),
        E.match(E.left, (bytes) => replies.bytes(request, new Uint8Array(bytes), responseCodec.mediaType)),
        E.mapLeft((problem): HttpProblem => ({ ...problem, error: { ...problem.error, executed } })),
      );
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
