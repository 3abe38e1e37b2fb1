// The routes of the conformance test. They report what the server has observed, so they can run in another process.
import { setTimeout as delay } from "node:timers/promises";
import { streamReply, textReply } from "../../../effects/runtime/http/reply.ts";

export const onError = (): Response => new Response(null, { status: 500 });

const text = (body: string): Response => textReply(body, "text/plain");

export function conformanceHandler(): (request: Request) => Promise<Response> {
  const events: string[] = [];
  let output: ReadableStreamDefaultController | undefined;
  return async (request) => {
    const { pathname, search } = new URL(request.url);
    switch (pathname) {
      case "/echo":
        return text(`${search} ${request.headers.get("x-name")} ${await request.text()}`);
      case "/unread":
        return text(`<${search}>`);
      case "/slow":
        events.push(`start ${search}`);
        await delay(5);
        events.push(`end ${search}`);
        return text(`<${search}>`);
      case "/stream":
        return streamReply(
          new ReadableStream({
            start: (controller) => (output = controller).enqueue(new TextEncoder().encode("event")),
            cancel: () => void events.push("cancelled"),
          }),
          {},
        );
      case "/break":
        output?.error(new Error("aborted"));
        return text("");
      case "/events":
        return text(events.splice(0).join());
      default:
        throw new Error("a defect");
    }
  };
}
