import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { bootstrap, type Message, type Node, options, step } from "../../../core/mod.ts";
import { SplitVote } from "../../../effects/runtime/node/leadership.ts";
import { right } from "../../either.ts";

/** A candidate in term 2 that followed leader 3 in term 1. */
function candidate(id: number): Node {
  const started = right(bootstrap({ id, options: right(options({ preVote: false })) }, [1, 2, 3]));
  const heartbeat = { type: "Heartbeat", from: 3, to: id, term: 1, commit: 0, read: O.none } as const;
  return step(step(started, heartbeat)[0], { type: "Campaign" })[0];
}

/** The ticks, out of 20, at which a candidate campaigns again. */
function campaigns(id: number, vote: { readonly granted: boolean } | null, led = 1): readonly number[] {
  const other = id === 1 ? 2 : 1;
  const asked = candidate(id);
  const node = vote === null
    ? asked
    : step(asked, { type: "RequestVoteResponse", from: other, to: id, term: asked.term, ...vote })[0];
  const delivered: number[] = [];
  let tick = 0;
  const engine = { node: { ...node, term: led, lead: O.some(3) }, deliver: (_: Message) => void delivered.push(tick) };
  const split = new SplitVote(engine);
  split.tick();
  engine.node = { ...node, lead: O.none };
  for (tick = 1; tick <= 20; tick++) split.tick();
  return delivered;
}

Deno.test("candidates in a split vote retry at different ticks", () => {
  assertEquals([campaigns(1, { granted: false }), campaigns(2, { granted: false })], [[2], [3]]);
});

Deno.test("a candidate does not retry early without a rejection, or after the first election", () => {
  assertEquals([campaigns(1, null), campaigns(1, { granted: false }, 0)], [[], []]);
});
