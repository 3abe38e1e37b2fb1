// The check of recovery. It runs a scenario with and without its trouble, and compares the calls that begin once the
// backlog must be gone. Other checks only ask that some call succeeds again.
import { SimulatedClock } from "../../mod.ts";
import { type Call, ELECTION_TICKS, type Role, type Scenario } from "./scenario.ts";
import { IDS, type Member, type ShellOf } from "./shells.ts";

/** How much a slow link is slower. */
const SLOWDOWN = 30;
/** Two runs batch their calls differently. So a mean latency may be this much higher, and half a round trip. */
const LATENCY_TOLERANCE = 1.15;

interface Outcome {
  readonly call: Call;
  readonly failure: string | null;
  readonly latencyMs: number;
}

export interface Verdict {
  /** Empty if the cluster has recovered. */
  readonly problems: readonly string[];
  /** Whether the trouble has failed a call, or doubled its latency, before the cluster had to be back. */
  readonly wasFelt: boolean;
}

export async function checkRecovery(shell: ShellOf, scenario: Scenario): Promise<Verdict> {
  const calm = await run(shell, scenario, false);
  const troubled = await run(shell, scenario, true);
  const isLate = ({ call }: Outcome) => call.atMs >= scenario.recoveredAtMs;
  const [expected, found] = [calm.outcomes.filter(isLate), troubled.outcomes.filter(isLate)];
  const [expectedMs, foundMs] = [meanLatency(expected), meanLatency(found)];
  const isSlow = !(foundMs <= LATENCY_TOLERANCE * expectedMs + scenario.roundTripMs / 2);
  const problems = [
    ...describeFailures(calm.outcomes, "without the trouble"),
    ...describeFailures(found, "after the trouble"),
    ...isSlow ? [`the mean latency stays at ${foundMs.toFixed(1)} ms instead of ${expectedMs.toFixed(1)}`] : [],
    // Nobody retries, so only a link that is too slow for the load is an overload.
    ...scenario.trouble.kind === "slow link" ? [] : troubled.warnings.filter((text) => text.includes("is overloaded")),
  ];
  const wasFelt = troubled.outcomes.some(({ failure, latencyMs }, i) =>
    failure !== null || latencyMs > 2 * calm.outcomes[i].latencyMs
  );
  return { problems, wasFelt };
}

function describeFailures(outcomes: readonly Outcome[], when: string): readonly string[] {
  const failures = outcomes.flatMap(({ failure }) => failure ?? []);
  const kinds = [...new Set(failures)].join(", ");
  return failures.length === 0 ? [] : [`${failures.length} of ${outcomes.length} calls fail ${when}: ${kinds}`];
}

function meanLatency(outcomes: readonly Outcome[]): number {
  return outcomes.reduce((sum, { latencyMs }) => sum + latencyMs, 0) / outcomes.length;
}

async function run(shellOf: ShellOf, scenario: Scenario, hasTrouble: boolean) {
  const { bytesPerMs, caller, calls, tickMs, trouble } = scenario;
  const electionMs = ELECTION_TICKS * tickMs;
  const clock = new SimulatedClock();
  const pause = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
  const stalledUntil = new Map<number, number>();
  const warnings: string[] = [];
  const shell = shellOf({
    scenario,
    clock,
    sync: (id) => pause(Math.max(tickMs / 50, (stalledUntil.get(id) ?? 0) - clock.now())),
    warn: (message) => warnings.push(message),
  });
  const members = new Map<number, Member>();
  const idWith = (role: Role) => IDS.find((id) => members.get(id)?.role() === role) ?? [...members.keys()][0];
  for (const id of IDS) members.set(id, await clock.waitFor(shell.start(id)));
  await clock.runUntil(() => members.get(idWith("leader"))!.role() === "leader", 100 * electionMs);
  await clock.advance(5 * electionMs);

  const shutdown = new AbortController().signal;
  async function make(call: Call): Promise<Outcome> {
    const { bytes, limit } = call;
    const controller = new AbortController();
    const options = limit === "default"
      ? {}
      : limit === "shutdown"
      ? { signal: shutdown }
      : "timeoutMs" in limit
      ? limit
      : { signal: controller.signal };
    if (typeof limit === "object" && "signalMs" in limit) clock.after(limit.signalMs, () => controller.abort());
    const [member, madeAt] = [members.get(idWith(caller))!, clock.now()];
    const result = await (bytes === 0 ? member.read(options) : member.propose("x".repeat(bytes), options));
    const failure = result._tag === "Left" ? result.left.reason ?? result.left.type : null;
    return { call, failure, latencyMs: clock.now() - madeAt };
  }

  async function cause({ bytes, durationMs, kind, victim }: Scenario["trouble"]): Promise<unknown> {
    const id = idWith(victim);
    switch (kind) {
      case "stalled disk":
        return stalledUntil.set(id, clock.now() + durationMs);
      case "slow link":
      case "cut link":
        shell.setLinks(id, kind === "cut link" ? 0 : bytesPerMs / SLOWDOWN);
        await pause(durationMs);
        return shell.setLinks(id, bytesPerMs);
      case "large command":
        return members.get(id)!.propose("x".repeat(bytes), { timeoutMs: 60 * electionMs });
      case "restart":
      case "snapshot": {
        const closing = members.get(id)!.close();
        members.delete(id);
        // A host keeps the entries since its previous snapshot, so it takes two to leave a follower behind.
        for (let half = 0; half < 2; half++) {
          await pause(durationMs / 2);
          if (kind === "snapshot") { for (const member of members.values()) member.compact(); }
        }
        await closing;
        return members.set(id, await shell.start(id));
      }
    }
  }

  const caused = hasTrouble ? pause(trouble.atMs).then(() => cause(trouble)) : null;
  const made = Promise.all(calls.map((call) => pause(call.atMs).then(() => make(call))));
  const [outcomes] = await clock.waitFor(Promise.all([made, caused]), 1_000 * electionMs);
  await clock.waitFor(Promise.all([...members.values()].map((member) => member.close())));
  return { outcomes, warnings };
}
