/** Extracting request details from server, client library and application errors. */
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { proposeError, withDiagnostics } from "../../../effects/kv/redis/error_replies.ts";
import { extractClues } from "../../../effects/debugger/explain/client_clues.ts";
import { withFailureLocation } from "../../../effects/runtime/http/http_problem.ts";
import { nodeProblem } from "../../../effects/runtime/http/node_problem.ts";
import type { ProposeError } from "../../../effects/runtime/node/contract/raft_node.ts";

const AT = Date.parse("2026-12-18T00:46:17.586Z");
const SOURCE = { clock: { now: () => 0, date: () => AT }, node: { id: 2 } };

Deno.test("every Redis and HTTP error of a node is classified", () => {
  const errors: readonly (readonly [ProposeError, "no" | "perhaps", number | null])[] = [
    [{ type: "Timeout", index: 80 }, "perhaps", 80],
    [{ type: "Timeout" }, "perhaps", null],
    [{ type: "Unknown", message: "The connection to the leader broke.", index: 81 }, "perhaps", 81],
    [{ type: "Rejected", reason: "NoLeader", leader: O.none }, "no", null],
    [{ type: "Rejected", reason: "Overloaded", leader: O.none }, "no", null],
  ];
  for (const [error, executed, index] of errors) {
    const redis = withDiagnostics(proposeError(error, "write", () => O.none), SOURCE);
    const http = JSON.stringify({ error: withFailureLocation(nodeProblem(error, "write"), SOURCE).error });
    for (const text of [redis.text, http]) {
      const clues = extractClues(text);
      assertEquals([clues.executed, clues.index, clues.node, clues.isRead], [executed, index, 2, false], text);
      assertEquals(clues.time?.text, "2026-12-18T00:46:17.586Z", text);
    }
  }
  const read = withDiagnostics(proposeError({ type: "Timeout" }, "read", () => O.none), SOURCE);
  assertEquals(extractClues(read.text).isRead, true, read.text);
});

Deno.test("key and duration are extracted from client and application messages", () => {
  const texts: readonly (readonly [string, string, number | null])[] = [
    ["SET k41 failed after 1507 ms: timeout", "k41", 1507],
    ['SET "a b" failed after 1.5 s', '"a b"', 1500],
    ["set k41 v: i/o timeout", "k41", null],
    ["{ command: { name: 'set', args: [ 'k41', 'v' ] } }", "k41", null],
    ["PUT http://127.0.0.1:7701/kv/a%20b?timeoutMs=1500 504", "a%20b", 1500],
    ['"PUT /raw/default/cart:7 HTTP/1.1" 504', "cart:7", null],
    ['{"msg":"cannot save","key":"cart","duration_ms":1501}', '"cart"', 1501],
    ["cannot save key=cart (ETIMEDOUT)", "cart", null],
  ];
  for (const [text, key, ms] of texts) {
    const { keys, tookMs } = extractClues(text);
    assertEquals([keys[0], tookMs], [key, ms], text);
  }
  assertEquals(extractClues("cannot save key=cart: ETIMEDOUT").keys, ["cart:", "cart"]);
});
