/** A log says whether one of our shells has written it, because a handwritten host may have the same options. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { checkLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";
import { followerOf, record } from "../logs/planted/causes.ts";

Deno.test("only a log that names its shell gets advice about the storage in place of the contract", async () => {
  const { lines } = await record(3, async (hosts) => {
    const id = followerOf(hosts);
    await hosts.crash([id]);
    const stored = await hosts.storages.get(id)!.read();
    hosts.storages.set(id, { read: () => stored.slice(0, -2), write() {} });
    await hosts.start([id]);
  });
  const text = lines.map(({ text }) => text.replace(/"raftfold":"[^"]*",/, "")).join("\n");
  assertMatch(text, /^\{"version":"[\d.]+",.*"host":"startHost","disk":"logged"\}\n/);
  const [ofShell, handwritten, remark] = ['"host":"startHost",', "", '"host":"my laptop",']
    .map((field) => right(checkLog(text.replace('"host":"startHost",', field))));

  assertEquals(ofShell.hints[0].kind, "host-rule-2");
  assertMatch(ofShell.hints[0].cause, /storage has lost a write.*checkStorage/);
  assertNotMatch(ofShell.hints.map(({ cause }) => cause).join(), /Persist/);
  assertNotMatch(ofShell.notes.join(), /"host"/);
  assertMatch(handwritten.hints[0].cause, /The host breaks rule 2 .*Persist/);
  assertEquals(remark.hints[0].cause, handwritten.hints[0].cause);
  assertMatch(remark.notes.join(), /unknown field "host"/);
});
