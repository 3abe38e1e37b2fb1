// Adapts `node:http` to the Fetch API: converts an `IncomingMessage` to a `Request`, and writes the handler's
// `Response` to the `ServerResponse`. Bodies are streamed in both directions.
import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { isStreamed } from "./reply.ts";

export type Handler = (request: Request) => Promise<Response>;

/** The limit includes the request line, which may hold a long key. */
export const MAX_HEADER_BYTES = 400_000;

/** `handler` must not reject. */
export function answerNodeRequest(incoming: IncomingMessage, outgoing: ServerResponse, handler: Handler): void {
  // The next request follows a body that the handler has not read. Unlike Node, Deno does not skip it by itself.
  outgoing.once("finish", () => incoming.resume());
  // Writing fails if the client has disconnected.
  handleRequest(incoming, outgoing, handler).catch(() => outgoing.destroy());
}

async function handleRequest(incoming: IncomingMessage, outgoing: ServerResponse, handler: Handler): Promise<void> {
  const response = await handler(toRequest(incoming, outgoing));
  await writeResponse(response, outgoing);
}

function toRequest(incoming: IncomingMessage, outgoing: ServerResponse): Request {
  const { method = "GET", url = "/", headers } = incoming;
  const disconnected = new AbortController();
  outgoing.once("close", () => disconnected.abort());
  const target = url.startsWith("/") ? `http://${headers.host ?? "localhost"}${url}` : url;
  const request = new Request(target, {
    method,
    headers: Object.entries(headers).map(([name, value]): [string, string] => [name, String(value)]),
    signal: disconnected.signal,
    ...method === "GET" || method === "HEAD" ? {} : { body: bodyOf(incoming), duplex: "half" },
  });
  Object.defineProperty(request, "url", { value: target }); // `Request` would normalize dots in keys
  return request;
}

async function writeResponse(response: Response, outgoing: ServerResponse): Promise<void> {
  const headers = Object.fromEntries(response.headers);
  const body = response.body;
  if (body === null) {
    outgoing.writeHead(response.status, headers).end();
    return;
  }
  if (isStreamed(response)) {
    return await pipeline(chunksOf(body, outgoing), outgoing.writeHead(response.status, headers));
  }
  // Like Deno's native server, send a whole body in one piece, with its length.
  const bytes = new Uint8Array(await response.arrayBuffer());
  outgoing.writeHead(response.status, { "content-length": bytes.length, ...headers }).end(bytes);
}

/** Unlike `Readable.toWeb`, this reads nothing before the handler does, so a request that waits takes little memory. */
function bodyOf(incoming: IncomingMessage): ReadableStream<Uint8Array> {
  let chunks: AsyncIterator<Uint8Array> | undefined;
  return new ReadableStream({
    async pull(body): Promise<void> {
      chunks ??= incoming.iterator({ destroyOnReturn: false });
      const { done, value } = await chunks.next();
      if (done) body.close();
      else body.enqueue(value);
    },
    // The connection stays open for the response, such as one that refuses the body.
    cancel: () => void chunks?.return?.().then(() => incoming.resume(), () => {}),
  }, { highWaterMark: 0 });
}

/** Unlike the stream's own iterator, this notices an error or a disconnect while it waits for the other side. */
async function* chunksOf(body: ReadableStream<Uint8Array>, outgoing: ServerResponse): AsyncGenerator<Uint8Array> {
  const reader = body.getReader();
  const cancel = (): void => void reader.cancel().catch(() => {});
  reader.closed.catch(() => outgoing.destroy());
  outgoing.once("close", cancel);
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    cancel();
  }
}
