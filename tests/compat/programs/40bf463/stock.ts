// The state machine of the library guide.
import * as t from "io-ts";
import { jsonCodec, type StateMachine } from "@raftfold/raftfold";

const Order = t.type({ item: t.string, count: t.number });
export type Order = t.TypeOf<typeof Order>;

export const codec = {
  command: jsonCodec(Order),
  reply: jsonCodec(t.union([t.number, t.null])),
  query: jsonCodec(t.string),
  answer: jsonCodec(t.number),
};

/** An order takes pieces. The reply is how many are left, or null if there are not enough. */
export function stock(): StateMachine<Order, number | null, string, number> {
  let pieces = new Map([["bolt", 1000]]);
  return {
    codec,
    apply: ({ commands }) =>
      commands.map(({ item, count }) => {
        const left = (pieces.get(item) ?? 0) - count;
        if (left < 0) return null;
        pieces.set(item, left);
        return left;
      }),
    query: (item) => pieces.get(item) ?? 0,
    async *snapshot() {
      yield new TextEncoder().encode(JSON.stringify([...pieces]));
    },
    async restore(chunks) {
      pieces = new Map(await new Response(ReadableStream.from(chunks)).json());
    },
  };
}
