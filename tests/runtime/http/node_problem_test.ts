import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { nodeProblem } from "../../../effects/runtime/http/node_problem.ts";
import type { ProposeError, WhyRejected } from "../../../effects/runtime/node/contract/raft_node.ts";
import { assertProblem, serverTest } from "../../kv/http/client.ts";
import { rejected } from "../../kv/fake_node.ts";

/** The type makes this table exhaustive. */
const STATUSES: Readonly<Record<WhyRejected, number>> = {
  NoLeader: 503,
  NotReleased: 503,
  DirectoryDeleted: 503,
  ForwardingDisabled: 421,
  NotAMember: 421,
  TransferInProgress: 503,
  UncommittedSizeExceeded: 429,
  ConfChangePending: 409,
  ConfChangeWhileJoint: 409,
  ConfChangeNotJoint: 409,
  SteppedDown: 503,
  AlreadyLeader: 409,
  AlreadyTransferring: 409,
  TransfereeIsLearner: 400,
  TransfereeUnknown: 400,
  TransferReplaced: 409,
  TransferTimedOut: 503,
  Overloaded: 429,
  TooManyKeys: 429,
  KeyReused: 422,
  TooLarge: 413,
  DiskFull: 507,
  Aborted: 503,
  Replaced: 503,
  SessionExpired: 409,
  AlreadyAcknowledged: 409,
  InvalidChange: 400,
  InvalidRequest: 400,
  CommandFailed: 409,
  QueryFailed: 500,
};

function isReason(name: string): name is WhyRejected {
  return Object.hasOwn(STATUSES, name);
}

const REASONS = Object.keys(STATUSES).filter(isReason);

Deno.test("each rejection maps to its status, and only SessionExpired may have been executed", () => {
  for (const reason of REASONS) {
    for (const kind of ["read", "write"] as const) {
      const { status, error } = nodeProblem(rejected(reason), kind);
      const executed = reason === "SessionExpired" ? "perhaps" : "no";
      assertEquals([status, error.type, error.reason, error.executed], [
        STATUSES[reason],
        "Rejected",
        reason,
        executed,
      ]);
    }
  }
});

Deno.test("only 429 and 503 carry Retry-After", () => {
  for (const reason of REASONS) {
    const { status, headers } = nodeProblem(rejected(reason), "write");
    assertEquals(headers?.["retry-after"], status === 429 || status === 503 ? "1" : undefined, reason);
  }
});

Deno.test("a rejection names the leader if it is known", () => {
  const leaderOf = (error: ProposeError) => nodeProblem(error, "write").error.leader;
  assertEquals(leaderOf(rejected("NotAMember")), { id: 2, address: "127.0.0.1:7002" });
  assertEquals(leaderOf(rejected("NotAMember", O.some({ id: 3, address: O.none }))), { id: 3, address: null });
  assertEquals(leaderOf(rejected("NoLeader", O.none)), null);
  const known = { id: 2, address: O.some("a:7002"), clients: { http: "a:8080" } };
  assertEquals(leaderOf(rejected("NotAMember", O.some(known))), { id: 2, address: "a:8080" });
});

serverTest(
  "an unknown outcome is a 504, marked as perhaps executed only for writes",
  async ({ ask, node }) => {
    const errors: readonly ProposeError[] = [{ type: "Timeout" }, {
      type: "Unknown",
      message: "Cannot say: the node stopped.",
    }];
    for (const error of errors) {
      node.failure = O.some(error);
      for (const [method, path] of [["PUT", "/raw/default/a"], ["DELETE", "/raw/default/a"], ["DELETE", "/kv/a"]]) {
        const { executed } = await assertProblem(await ask(method, path), 504, error.type);
        assertEquals(executed, "perhaps");
      }
      for (const path of ["/raw/default/a", "/raw/default", "/kv/a"]) {
        assertEquals((await assertProblem(await ask("GET", path), 504, error.type)).executed, "no");
      }
    }
  },
);

serverTest("every data route reports the node's rejection", async ({ ask, node }) => {
  node.failure = O.some(rejected("Overloaded"));
  const put = { body: '{"value":"a"}' };
  for (const path of ["/raw/default/a", "/kv/a"]) {
    for (const [method, init] of [["GET", {}], ["PUT", put], ["DELETE", {}]] as const) {
      const response = await ask(method, path, init);
      assertEquals(response.headers.get("retry-after"), "1");
      assertEquals((await assertProblem(response, 429, "Rejected")).reason, "Overloaded");
    }
  }
  await assertProblem(await ask("GET", "/raw/default"), 429, "Rejected");
});
