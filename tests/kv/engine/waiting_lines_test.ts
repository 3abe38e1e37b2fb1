import { assertEquals } from "@std/assert";
import { MAX_TICKETS } from "../../../effects/kv/engine/waiting_lines.ts";
import { fromLatin1 } from "../../../effects/kv/engine/words.ts";
import { callOf, Replica, type Words } from "./replica.ts";
import { landingTest } from "../../support/tiers.ts";

landingTest("abandoned tickets are dropped at the limit, and a queue in use keeps its order", async () => {
  const replica = new Replica();
  const block = (ticket: string, keys: Words) => replica.call({ ...callOf(["blpop", ...keys, 0]), ticket });
  const nextAt = async (key: string, ticket: string): Promise<readonly string[] | undefined> => {
    await replica.ask("rpush", key, "element");
    const lines = [{ key: fromLatin1(key), type: "list", ticket, departed: [], skipsAhead: false }] as const;
    const answer = await replica.machine.query({ type: "Read", cf: "default", calls: [], lines });
    return answer.type === "Replies" ? answer.lines?.[0].next : [];
  };
  await block("first", ["queue"]);
  await block("abandoned", Array.from({ length: MAX_TICKETS - 1 }, (_, i) => i));
  await block("second", ["queue"]);
  assertEquals(await nextAt("queue", "second"), ["first"]);
  assertEquals([await nextAt("0", "abandoned"), await nextAt("1", "abandoned")], [undefined, ["abandoned"]]);
});
