// A restarted node may vote at once only if its disk proves that it owes no promise.
import { assertEquals } from "@std/assert";
import type { Message } from "../../../../core/message.ts";
import { PromiseRecord } from "../../../../effects/runtime/node/leadership/promise_record.ts";

const CLEAN = { unpromisedStart: 4 as number | undefined, corruption: [] as string[], areWatched: true };

const STARTS: readonly (readonly [string, Partial<typeof CLEAN>, boolean])[] = [
  ["the previous run owed nothing", {}, true],
  ["the previous run left no record", { unpromisedStart: undefined }, false],
  ["the record is from an earlier run", { unpromisedStart: 3 }, false],
  ["a repair of the log may have removed the end of the record", { corruption: ["A record was damaged."] }, false],
  ["the transport reports no connections", { areWatched: false }, false],
];

for (const [situation, changes, isLifted] of STARTS) {
  Deno.test(`the inherited promise is ${isLifted ? "lifted" : "kept"} if ${situation}`, () => {
    const { areWatched, corruption, unpromisedStart } = { ...CLEAN, ...changes };
    const stepped: Message[] = [];
    const parts = {
      connections: { areWatched },
      engine: { node: { election: { promisedMs: 900 } }, step: (message: Message) => stepped.push(message) },
      local: { metadata: { starts: 5, unpromisedStart } },
      storage: { found: { corruption } },
    };
    new PromiseRecord(parts as never).start();
    assertEquals(stepped, isLifted ? [{ type: "PromiseInherited", ms: 0, exact: true }] : []);
  });
}
