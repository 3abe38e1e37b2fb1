// `checkMachine` on the directory of a running node.
import { assertMatch, assertThrows } from "@std/assert";
import { checkMachine } from "../../../effects/logs/public.ts";
import { hasAllPermissions } from "../../support/all_permissions.ts";
import { Cluster } from "./cluster.ts";
import { ACCOUNTS, scripted } from "./scripted.ts";

async function withAccounts(): Promise<Cluster> {
  const cluster = await Cluster.running();
  await cluster.send([["insert into accounts values (1, 100), (2, 200)"]]);
  await cluster.node(1).compact();
  return cluster;
}

Deno.test("checkMachine tries a release on a copy of a real database", { ignore: !hasAllPermissions }, async () => {
  await using cluster = await withAccounts();
  const directory = cluster.directory(1);
  const faulty = scripted(ACCOUNTS, "update accounts set cents = 0; create unique index a on accounts (cents)");
  assertThrows(() => checkMachine(faulty, { directory }), Error, "UNIQUE constraint failed");
  const dated = scripted(ACCOUNTS, "alter table accounts add column at text; update accounts set at = datetime()");
  const { replies } = checkMachine(dated, { directory, commands: [[["select * from accounts order by id"]]] });
  assertMatch(JSON.stringify(replies), /^\[\[\[1,100,"[-\d :]{19}"\],\[2,200,"[-\d :]{19}"\]\]\]$/);
  // Until the switch, the version in force would get this command.
  const commands = [[["select count(at) from accounts"]]] as const;
  assertThrows(() => checkMachine(dated, { directory, commands }), Error, "in version 1, which applies it");
});

Deno.test("checkMachine names the permissions that its copy needs", { ignore: hasAllPermissions }, async () => {
  await using cluster = await withAccounts();
  assertThrows(() => checkMachine(scripted(), { directory: cluster.directory(1) }), Error, "deno test -A");
});
