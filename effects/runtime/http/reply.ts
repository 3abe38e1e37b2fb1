// Constructors for HTTP responses.
import type { Bytes } from "../../../core/entry.ts";
import { type HttpProblem, problem } from "./http_problem.ts";

/**
 * Sent with every response: caches must not serve stale values, and browsers must not render a stored value as HTML.
 */
const COMMON_HEADERS: Readonly<Record<string, string>> = {
  "cache-control": "no-store",
  "x-content-type-options": "nosniff",
};

const JSON_HEADERS = { ...COMMON_HEADERS, "content-type": "application/json" };
const BYTES_HEADERS = { ...COMMON_HEADERS, "content-type": "application/octet-stream" };

export function jsonReply(body: unknown): Response {
  return new Response(JSON.stringify(body), { headers: JSON_HEADERS });
}

export function bytesReply(bytes: Bytes, mediaType?: string): Response {
  const headers = mediaType === undefined ? BYTES_HEADERS : { ...COMMON_HEADERS, "content-type": mediaType };
  return new Response(bytes as Uint8Array<ArrayBuffer>, { headers }); // `Response` makes its own copy
}

const streamed = new WeakSet<Response>();

/** Reading `body` to find this out would turn every response into a stream. */
export function isStreamed(response: Response): boolean {
  return streamed.has(response);
}

export function streamReply(
  stream: ReadableStream<Uint8Array<ArrayBuffer>>,
  headers: Readonly<Record<string, string>>,
): Response {
  const response = new Response(stream, { headers: { ...BYTES_HEADERS, ...headers } });
  streamed.add(response);
  return response;
}

export function textReply(text: string, contentType: string): Response {
  return new Response(text, { headers: { ...COMMON_HEADERS, "content-type": contentType } });
}

export function emptyReply(status: 201 | 204 = 204): Response {
  return new Response(null, { status, headers: COMMON_HEADERS });
}

export function notModifiedReply(): Response {
  return new Response(null, { status: 304, headers: COMMON_HEADERS });
}

export const CLOSING: HttpProblem = problem(503, "Unhealthy", "Cannot serve requests: the server is closing.");

export function problemReply({ status, error, headers }: HttpProblem): Response {
  return new Response(JSON.stringify({ error }), { status, headers: { ...JSON_HEADERS, ...headers } });
}
