// What `replay` and `shrink` say about a faulty network of `startHost`, as docs/guides/replay.md describes it.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { seededRandom, SimulatedClock } from "../../../effects/mod.ts";
import { memoryHostStorage, type RunningHost, startHost } from "../../../effects/host/mod.ts";
import { recordLog } from "../../../effects/logs/public.ts";
import { TEXT_MACHINE } from "../../host/host_cluster.ts";
import { saved } from "../../logs/recorded_runs.ts";
import { tempDirectory } from "../../support/directory.ts";
import { run } from "./command_line.ts";

/** Records three hosts and one command, and returns the directory of the log. `route` is the network. */
async function record(route: (to: number, json: string) => readonly [to: number, json: string]): Promise<string> {
  const clock = new SimulatedClock();
  const { lines, step } = recordLog({ numbered: true });
  const hosts = new Map<number, RunningHost<string, string, number>>();
  const send = (address: number, message: unknown): void => {
    const [to, json] = route(address, JSON.stringify(message));
    clock.after(5, () => hosts.get(to)?.receive(JSON.parse(json)));
  };
  const shared = { voters: [1, 2, 3], send, step, clock, machine: TEXT_MACHINE, random: seededRandom(1) };
  for (const id of shared.voters) hosts.set(id, await startHost({ ...shared, id, storage: memoryHostStorage() }));
  await clock.advance(15_000);
  const leader = [...hosts.values()].find(({ node }) => node.role === "leader");
  if (leader !== undefined) await clock.waitFor(leader.propose("intact"));
  for (const host of hosts.values()) await host.close();
  return saved(new Map([["raft.log", lines.join("\n")]]));
}

Deno.test("shrink advises a new recording if the network alters messages", async () => {
  const logs = await record((to, json) => [to, json.replace("intact", "broken")]);
  const { out } = await run("shrink", logs, "--tries", "5", "--out", `${tempDirectory()}/small`);
  assertMatch(out, /^Next: .*network.*replay a new recording.* If you do not use startHost, .*fuzzRaft/m);
});

Deno.test("a wrong address gets a hint, which does not change the exit code", async () => {
  const { code, out } = await run("replay", "--strict", await record((to, json) => [to === 3 ? 2 : to, json]));
  assertEquals(code, 0);
  // A new cluster needs the votes of all its founders, so nobody leads.
  assertMatch(out, /Hint \(unanswered-requests\): node [12] campaigns .*node 3 does not answer/);
});

Deno.test("a node that is cut off after it has heard from a peer gets no hint", async () => {
  let delivered = 0;
  const { out } = await run("replay", await record((to, json) => [to === 3 && delivered++ > 5 ? 0 : to, json]));
  assertMatch(out, /At the end node 3 is pre-candidate/);
  assertNotMatch(out, /Hint/);
});
