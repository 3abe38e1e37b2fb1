// Parses a stream of server-sent events in the form that nodes write: each event is a block of `field: value` lines, and
// ends with an empty line. Besides the standard fields, a keep-alive can carry the cluster's `members`.
import type { Bytes } from "../../../core/entry.ts";
import type { ServerEvent } from "../http/event_stream.ts";
import { MEMBERS_FIELD } from "./routing_hints.ts";

type ReceivedEvent = ServerEvent<string> & { readonly members?: string };

/** Yields the events in `body` until `signal` aborts. A keep-alive comment yields an event without data. */
export async function* readEvents(
  body: ReadableStream<Bytes>,
  signal: AbortSignal,
): AsyncGenerator<ReceivedEvent, void, void> {
  const reader = body.getReader();
  const cancel = (): void => void reader.cancel().catch(() => {}); // the stream may already have failed
  signal.addEventListener("abort", cancel);
  if (signal.aborted) cancel();
  const decoder = new TextDecoder();
  let text = "";
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      // The separator may span two chunks, so the search starts one character before the new text.
      const searched = Math.max(0, text.length - 1);
      text += decoder.decode(next.value, { stream: true });
      let begin = 0;
      for (let end = text.indexOf("\n\n", searched); end >= 0; end = text.indexOf("\n\n", begin)) {
        yield parseEvent(text.slice(begin, end));
        begin = end + 2;
      }
      text = text.slice(begin);
    }
  } finally {
    signal.removeEventListener("abort", cancel);
    cancel();
  }
}

function parseEvent(block: string): ReceivedEvent {
  let id: string | undefined;
  let members: string | undefined;
  const data: string[] = [];
  for (const line of block.split("\n")) {
    if (line.startsWith("id: ")) id = line.slice("id: ".length);
    else if (line.startsWith(MEMBERS_FIELD)) members = line.slice(MEMBERS_FIELD.length);
    else if (line.startsWith("data: ")) data.push(line.slice("data: ".length));
  }
  return { id, members, data: data.length === 0 ? undefined : data.join("\n") };
}
