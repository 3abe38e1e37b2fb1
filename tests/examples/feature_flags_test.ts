/** The feature flags of `docs/examples`. */
import { assertEquals } from "@std/assert";
import { linesOf } from "../support/lines.ts";
import { releaseTest } from "../support/tiers.ts";
import { ThreeProcesses } from "./three_processes.ts";

releaseTest("each change is delivered once across a leader crash", async () => {
  await using processes = await ThreeProcesses.start("feature_flags.ts");
  const told: string[] = [];
  let last = "0";
  /** Reads events from `url` until `count` changes have arrived in total. */
  const listen = async (url: string, count: number): Promise<void> => {
    const { body } = await fetch(`${url}/changes`, { headers: { "Last-Event-ID": last } });
    const lines = linesOf(body!);
    for await (const line of lines) {
      if (line.startsWith("data: ")) {
        told.push(...changesIn(line.slice(6)));
      }
      if (line.startsWith("id: ")) last = line.slice(4);
      if (line === "" && told.length >= count) return;
    }
  };
  const set = async (url: string, flag: string): Promise<void> => {
    for (;;) {
      const { ok, body } = await fetch(`${url}/flags/${flag}`, { method: "PUT" });
      await body?.cancel();
      if (ok) return; // setting a flag is idempotent, so a retry is safe
    }
  };
  for (const flag of ["a/on", "b/on", "b/on"]) await set(processes.urls[0], flag);
  const killed = processes.leader;
  await listen(killed, 2);
  await processes.killLeader();
  const [one, other] = processes.urls.filter((url) => url !== killed);
  for (const flag of ["a/off", "a/off", "c/on"]) await set(one, flag);
  await listen(other, 4);
  assertEquals(told, ["a true", "b true", "a false", "c true"]);
  assertEquals(changesIn(await (await fetch(`${other}/flags`)).text()), ["a false", "b true", "c true"]);
});

function changesIn(text: string): readonly string[] {
  const changes: readonly { readonly name: string; readonly on: boolean }[] = JSON.parse(text);
  return changes.map(({ name, on }) => `${name} ${on}`);
}
