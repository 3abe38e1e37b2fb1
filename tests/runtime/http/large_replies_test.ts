import { assert, assertEquals, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { LargeReplies } from "../../../effects/runtime/http/large_replies.ts";
import { left, right } from "../../support/either.ts";
import { ManualClock } from "./manual_clock.ts";

const GET = new Request("http://localhost/");
const LARGE = Uint8Array.from({ length: 600_000 }, (_, i) => i * 7);

Deno.test("a large reply arrives byte for byte, and is counted until it is read", async () => {
  const replies = new LargeReplies({ maxUnreadSize: 1_000_000 }, new ManualClock());
  const response = right(replies.bytes(GET, LARGE, "image/png"));
  assertEquals(response.headers.get("content-length"), "600000");
  assertEquals(response.headers.get("content-type"), "image/png");
  assertEquals(replies.held, 600_000);
  assertEquals(await response.bytes(), LARGE);
  assertEquals(replies.held, 0);
});

Deno.test("unread large responses are limited, while small ones are still sent", async () => {
  const replies = new LargeReplies({ maxUnreadSize: 1_000_000 }, new ManualClock());
  const unread = right(replies.bytes(GET, LARGE));
  const refused = left(replies.bytes(GET, LARGE));
  assertEquals([refused.status, refused.headers], [429, { "retry-after": "1" }]);
  assertEquals(left(await replies.encoded(600_000, () => replies.json(GET, "x"))).status, 429);
  assertEquals(await right(replies.json(GET, { value: "a" })).json(), { value: "a" });
  assert(E.isRight(replies.bytes(new Request(GET, { method: "HEAD" }), LARGE)), "a HEAD has no body to be held");
  await unread.body?.cancel(); // as servers do when the client leaves
  assertEquals(replies.held, 0);
  assert(E.isRight(replies.bytes(GET, LARGE)), "there is room again");
});

Deno.test("at the memory limit, stalled responses are aborted and active ones are kept", async () => {
  const clock = new ManualClock();
  const replies = new LargeReplies({ maxUnreadSize: 1_200_000 }, clock);
  const [moving, still] = [right(replies.bytes(GET, LARGE)), right(replies.bytes(GET, LARGE))];
  clock.advance(29_999);
  const reader = moving.body?.getReader();
  await reader?.read();
  assertEquals(left(replies.bytes(GET, LARGE)).status, 429);
  clock.advance(1);
  assert(E.isRight(replies.bytes(GET, LARGE)), "the stalled response was evicted");
  await assertRejects(() => still.bytes(), Error, "stopped reading");
  assertEquals((await reader?.read())?.done, false);
});

Deno.test("each turn of the event loop encodes one large reply", async () => {
  const turns: (() => void)[] = [];
  const replies = new LargeReplies({ maxUnreadSize: 1_000_000 }, { now: () => 0, soon: (next) => turns.push(next) });
  const made: number[] = [];
  const all = [0, 1, 2].map((i) =>
    replies.encoded(100_000, () => {
      made.push(i);
      return replies.json(GET, i);
    })
  );
  for (const expected of [[0], [0, 1], [0, 1, 2]]) {
    await new Promise(setImmediate);
    assertEquals(made, expected);
    turns.shift()?.();
  }
  await Promise.all(all);
  assertEquals(replies.held, 0);
});
