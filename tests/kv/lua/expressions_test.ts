// Runs each line of `expressions.txt` as a script on RaftKV and on redis-server.
import { assertEquals } from "@std/assert";
import { hasRedis, withBothServers } from "../redis/real_clients.ts";
import { RELEASE } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

describe("Lua compared with redis-server", { ...RELEASE, ignore: !await hasRedis() }, () => {
  it("gives the same results and errors", () =>
    withBothServers(async (ours, redis) => {
      const scripts = await Deno.readTextFile(new URL("expressions.txt", import.meta.url));
      const differences: string[] = [];
      for (const script of scripts.trim().split(/\r?\n/)) {
        const [actual, expected] = [await ours("EVAL", script, "0"), await redis("EVAL", script, "0")];
        if (actual !== expected) differences.push(JSON.stringify({ script, actual, expected }));
      }
      assertEquals(differences, []);
    }));
});
