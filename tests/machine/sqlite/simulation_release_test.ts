// `simulate` on a machine in SQLite, with failed commands and a rollout.
import { assertGreater } from "@std/assert";
import { sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import { simulate } from "../../../effects/testing/sim/mod.ts";
import { ACCOUNTS, scripted, type Statement } from "./scripted.ts";

const SCHEMA = [ACCOUNTS, "insert into accounts values (0, 50), (1, 50), (2, 50)"];

Deno.test("a ledger with overdrafts and a release stays correct under simulated faults", async () => {
  const definition = scripted(
    SCHEMA,
    "alter table accounts add column since text; update accounts set since = datetime()",
  );
  let failed = 0;
  const { faults } = await simulate({
    machine: () => sqliteMachineOf(definition, ":memory:"),
    command(random): readonly Statement[] {
      const cents = 1 + Math.floor(80 * random.next());
      return [
        ["update accounts set cents = cents + ? where id = ?", cents, Math.floor(3 * random.next())],
        ["update accounts set cents = cents - ? where id = ? returning cents", cents, Math.floor(3 * random.next())],
      ];
    },
    query: () => ({ name: "rows" as const, argument: "select * from accounts order by id" }),
    judge(operations) {
      const writes = operations.filter((operation) => operation.type === "Write");
      failed += writes.filter(({ ok }) => ok === false).length;
      return writes.every(({ replies }) => replies.every(({ reply }) => Array.isArray(reply)))
        ? null
        : "a reply is no array";
    },
  }, { seeds: 6, faults: "chaos", seconds: 15 });
  assertGreater(faults.crashes, 0);
  assertGreater(failed, 20);
});
