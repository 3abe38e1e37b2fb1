// Passes the body of a client's request to the node, and turns the result into a response. A body holds one command or
// query, or a batch of them (`batch_format.ts`). `endpoints.ts` has already parsed the rest of the request.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { Slab } from "../../wire/slab.ts";
import type { HttpCall, HttpService } from "../http/front_end.ts";
import { badRequest, type HttpProblem, problem } from "../http/http_problem.ts";
import type { nodeProblem, RequestKind } from "../http/node_problem.ts";
import type { ProposeError, RaftNode } from "../node/contract/raft_node.ts";
import type { Codec } from "../../machine/state_machine.ts";
import { reasonOf } from "../../base/problem.ts";
import { type BatchItem, decodeBatch, DEFERRED, encodeBatch, MAX_BATCH_ITEMS } from "./batch_format.ts";
import { type ClientCodec, decodeWith } from "./client_codec.ts";
import { SESSION_HEADER } from "./routing_hints.ts";
import { codecFor, mediaTypeOf } from "./value_encoding.ts";

/** The methods of a node that `clientHandler` uses. */
export type ServedNode<Command, Reply, Query, Answer> =
  & Pick<
    RaftNode<Command, Reply, Query, Answer>,
    "id" | "propose" | "read" | "status" | "stopped" | "watch"
  >
  & Partial<Pick<RaftNode<Command, Reply, Query, Answer>, "barrier" | "openSession">>;

export interface Service<Command, Reply, Query, Answer> extends HttpService {
  readonly node: ServedNode<Command, Reply, Query, Answer>;
  readonly codec: ClientCodec<Command, Reply, Query, Answer>;
  readonly batches: boolean;
  readonly clock: Clock;
}

export type Call<Command, Reply, Query, Answer> = HttpCall<Service<Command, Reply, Query, Answer>>;

/** What differs between a proposal and a read. */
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

/** Beyond this size, the remaining results of a batch are deferred. */
const MAX_BATCH_RESPONSE_BYTES = 4 * 1024 * 1024;

const ENCODER = new TextEncoder();

const REPLIES = new Slab();

/**
 * Decodes the body, calls the node and encodes the result. `open` returns the name of a new session. Avoids `flatMap`,
 * which adds 10 % to a small request.
 */
export function callNode<Command, Reply, Query, Answer, Input, Output>(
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
      const response = pipe(
        encoded(codecFor(request, responseCodec), result.right),
        E.match(E.left, (bytes) => replies.bytes(request, new Uint8Array(bytes), mediaTypeOf(responseCodec, bytes))),
        E.mapLeft((problem) => afterExecution(problem, kind)),
      );
      if (session !== null && E.isRight(response)) response.right.headers.set(SESSION_HEADER, session);
      return response;
    });
  });
}

/** Like {@linkcode callNode} for each item of the body. */
export function callNodeWithBatch<Command, Reply, Query, Answer, Input, Output>(
  { request, service: { admission, limits, replies } }: Call<Command, Reply, Query, Answer>,
  { requestCodec, isUntimely, kind, problemOf, responseCodec }: Codecs<Input, Output>,
  node: (input: Input, number: number) => Promise<Either<ProposeError, Output>>,
  open?: () => Promise<string | null>,
): TaskEither<HttpProblem, Response> {
  return admission.withBody(request, limits.maxBodySize, (body) => {
    if (isUntimely?.()) return TE.left(UNTIMELY);
    const items = decodeBatch(body, MAX_BATCH_ITEMS) ?? [];
    if (items.length === 0 || !hasIncreasingNumbers(items)) {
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
      const common = commonProblem(results);
      if (common !== undefined) return E.left(common);
      const answers = encodeResults(results, codecFor(request, responseCodec));
      if (session !== null) answers.push({ tag: 200, bytes: ENCODER.encode(session) });
      return pipe(replies.bytes(request, encodeBatch(answers)), E.mapLeft((problem) => afterExecution(problem, kind)));
    });
  });
}

/** In a request, an item's tag is its number. */
function hasIncreasingNumbers(items: readonly BatchItem[]): boolean {
  return items.every(({ tag }, i) => tag > (i === 0 ? 0 : items[i - 1].tag) && tag <= MAX_BATCH_ITEMS);
}

/** If no result is final, one error lets the client back off, try another node or replace its session. */
function commonProblem(results: readonly Either<HttpProblem, unknown>[]): HttpProblem | undefined {
  const problems = results.filter(E.isLeft).map(({ left }) => left).filter(isTransient);
  if (problems.length < results.length) return undefined;
  return problems.find(({ error }) => error.executed === "perhaps") ?? problems[0];
}

function isTransient({ error, status }: HttpProblem): boolean {
  return status === 421 || status === 429 || status > 500 || error.reason === "SessionExpired";
}

/** Marks a problem with the response. The node has executed the request by then, so a write must not count as rejected. */
function afterExecution(problem: HttpProblem, kind: RequestKind): HttpProblem {
  return { ...problem, error: { ...problem.error, executed: kind === "write" ? "perhaps" : "no" } };
}

/** In a response, an item's tag is its HTTP status, or `DEFERRED`. */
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

function encoded<A>(codec: Codec<A>, value: A): Either<HttpProblem, Bytes> {
  return E.tryCatch(
    () => codec.encode(value),
    (error): HttpProblem => ({
      status: 500,
      error: { type: "Unknown", message: `Cannot encode the response: ${reasonOf(error)}`, executed: "perhaps" },
    }),
  );
}
