// Sends a request that needs the full token to a node's HTTP port, and waits for as long as that node is alive.
import * as E from "fp-ts/lib/Either.js";
import type * as t from "io-ts";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { orThrow, type Problem, reasonOf } from "../../base/problem.ts";
import { PLAINTEXT_HEADER } from "../../runtime/http/access_policy.ts";
import { isExposed } from "../../runtime/http/direct_fetch.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { Failure } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import {
  authorizationHeaders,
  clientToken,
  fetchFromNode,
  schemeOf,
  type TlsChoice,
  TOKEN_ADVICE,
  tokenFromEnvironment,
} from "./client_token.ts";

/** The node counts as frozen if it answers no health check for this long. */
const SILENCE_MS = 30_000;
const HEALTH_CHECK_MS = 5_000;

/** How a command reaches its node. */
export interface Connection extends TlsChoice {
  readonly http: Address;
  readonly tokenFile: string | undefined;
  readonly insecure: boolean;
  readonly waitSeconds: number;
}

/** Dependencies that tests can replace. */
export interface RequestParts {
  readonly clock: Clock;
  /** With a `body`, it posts that JSON text. */
  readonly ask: (
    url: string,
    headers: Readonly<Record<string, string>>,
    signal: AbortSignal,
    body?: string,
  ) => Promise<Response>;
  /** Reads the token from the environment. */
  readonly token: () => string | undefined;
}

export function systemParts(tls: TlsChoice): RequestParts {
  return {
    clock: systemClock,
    ask: (url, headers, signal, body) =>
      fetchFromNode(tls, url, { headers, signal, ...body !== undefined && { method: "POST", body } }),
    token: tokenFromEnvironment,
  };
}

export interface NodeRequest {
  readonly path: string;
  /** Makes the request a POST. */
  readonly body?: object;
  /** Begins each error, as in "Cannot take a backup from a:9001:". */
  readonly prefix: string;
  readonly timeoutMs: number;
  /** Completes the error at that timeout. */
  readonly whyOverdue: string;
  /** Called every few seconds while the node works, with the time since the request. */
  readonly onWaiting?: (ms: number) => void;
}

const EXPOSED_TOKEN = "the token and the data would cross the network in clear text. Pass --tls-ca or --tls if the " +
  "node has a certificate, run the command over loopback, or pass --insecure.";

/** Throws a `Failure` if the node freezes or takes too long. */
export async function requestFromNode(
  connection: Connection,
  request: NodeRequest,
  parts: RequestParts,
): Promise<Response> {
  const { body, path, prefix } = request;
  const origin = `${schemeOf(connection)}://${connection.http}`;
  const token = orThrow(clientToken(connection.tokenFile, parts));
  const headers: Record<string, string> = { ...authorizationHeaders(token) };
  if (connection.insecure) headers[PLAINTEXT_HEADER] = "true";
  else if ("authorization" in headers && isExposed(origin)) throw new BadInput(`${prefix} ${EXPOSED_TOKEN}`);
  if (body !== undefined) headers["content-type"] = "application/json";

  const sent = new AbortController();
  const watch = new AbortController();
  let outcome: Response | string;
  try {
    const response = parts.ask(`${origin}${path}`, headers, sent.signal, body && JSON.stringify(body));
    outcome = await Promise.race([response, watchNode(origin, request, parts, watch.signal)]);
  } catch (error) {
    if (error instanceof BadInput) throw error;
    throw new Failure(`Cannot reach ${origin}${path.split("?")[0]}: ${reasonOf(error)}`);
  } finally {
    watch.abort();
  }
  if (typeof outcome !== "string") return outcome;
  sent.abort();
  throw new Failure(`${prefix} ${outcome}`);
}

/**
 * A node sends nothing while it works, which can take minutes, so its health is checked meanwhile. Resolves with the reason
 * to stop waiting.
 */
async function watchNode(
  origin: string,
  { onWaiting, timeoutMs, whyOverdue }: NodeRequest,
  { ask, clock }: RequestParts,
  signal: AbortSignal,
): Promise<string> {
  const began = clock.now();
  const deadline = began + timeoutMs;
  let answeredAt = began;
  while (true) {
    await wait(Math.min(HEALTH_CHECK_MS, deadline - clock.now()), clock, signal);
    if (signal.aborted || clock.now() >= deadline) return whyOverdue;
    if (clock.now() - answeredAt >= SILENCE_MS) {
      return `it has not answered for ${SILENCE_MS / 1_000} seconds. Try another node.`;
    }
    onWaiting?.(clock.now() - began);
    ask(`${origin}/health`, {}, signal).then((response) => {
      answeredAt = clock.now();
      return response.body?.cancel();
    }).catch(() => {}); // A failed check counts as silence.
  }
}

/** The status of a response that has failed, and the `error` in its body. */
export interface NodeError {
  readonly status: number;
  readonly message: string;
  readonly type?: unknown;
}

export async function errorIn(response: Response): Promise<NodeError> {
  const { status } = response;
  try {
    const { message, type } = (await response.json()).error;
    return { status, message: typeof message === "string" ? message : "", type };
  } catch {
    return { status, message: "" };
  }
}

/** A missing or invalid token counts as invalid usage. */
export function problemOf(prefix: string, { message, status }: NodeError): Problem {
  if (status === 401) return new BadInput(`${prefix} the token is missing or invalid. ${TOKEN_ADVICE}`);
  if (status === 200) return new Failure(`${prefix} the response is not from a raftfold node.`);
  return new Failure(`${prefix} it answered ${status}. ${message}`.trim());
}

/** A request of an operator, whose response is JSON. */
export interface Action<A> extends Pick<NodeRequest, "body" | "path"> {
  /** Completes "Cannot …". */
  readonly what: string;
  readonly result: t.Type<A, unknown>;
}

/** The node's own timeout comes first, because its error says more. */
const ANSWER_MARGIN_MS = 10_000;

/** Resolves with the decoded response. A POST gets `waitSeconds` as its `timeoutMs`. */
export async function runAction<A>(
  connection: Connection,
  { body, path, result, what }: Action<A>,
  output: Output,
  parts: RequestParts,
): Promise<A> {
  const timeoutMs = 1_000 * connection.waitSeconds;
  const prefix = `Cannot ${what} at ${connection.http}:`;
  const response = await requestFromNode(connection, {
    path: body === undefined ? path : `${path}${path.includes("?") ? "&" : "?"}timeoutMs=${timeoutMs}`,
    body,
    prefix,
    timeoutMs: timeoutMs + ANSWER_MARGIN_MS,
    whyOverdue: `it has not finished in ${connection.waitSeconds} seconds, but still may. Check \`raftfold status\`.`,
    onWaiting(ms) {
      if (output.terminal) output.err(`Waiting for the cluster (${Math.round(ms / 1_000)} s).`);
    },
  }, parts);
  if (response.status !== 200) {
    const error = await errorIn(response);
    // The node has refused the arguments, or the client.
    const isWrongUse = error.status === 400 || error.status === 403;
    throw isWrongUse ? new BadInput(`${prefix} ${error.message}`) : problemOf(prefix, error);
  }
  const decoded = result.decode(await response.json().catch(() => undefined));
  if (E.isLeft(decoded)) throw problemOf(prefix, { status: 200, message: "" });
  return decoded.right;
}
