/** `rerun` passes correct hosts however they wait, and blames no rule if it cannot drive a host or use a log. */
import { assertEquals, assertGreater, assertNotMatch, assertRejects } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { setImmediate, setTimeout } from "node:timers/promises";
import { DEFAULT_OPTIONS, type Persist, step } from "../../core/mod.ts";
import { checkLog, recordLog, scanLog } from "../../effects/logs/public.ts";
import { rerun, type StartHost, type Surroundings } from "../../effects/testing/sim/mod.ts";
import { right } from "../support/either.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { hostThat, recordedRun, STYLES } from "./write_styles.ts";

const ELECTION = `{"nodes":[1,2,3]}
{"node":1,"message":{"type":"Campaign"}}
{"type":"RequestVoteResponse","from":2,"to":1,"term":1,"granted":true}`;

function changed(change: (given: Surroundings) => Partial<Surroundings>, start = hostThat(STYLES[1])): StartHost {
  return (given) => start({ ...given, ...change(given) });
}

for (const [i, style] of STYLES.entries()) {
  (i === 1 ? landingTest : releaseTest)(`rerun passes the whole logs of a correct host that ${style}`, async () => {
    const commits = { recorded: 0, repeated: 0 };
    for (let seed = 1; seed <= times(12, 1); seed++) {
      const log = await recordedRun(style, seed, times(600, 200));
      assertEquals(right(checkLog(log)).hints.filter(({ kind }) => kind.startsWith("host-rule")), [], `seed ${seed}`);
      const reached = new Set<string>();
      const watched = changed(({ id, step }) => ({
        step: (node, message) => (reached.add(`${id} ${node.commit}`), step(node, message)),
      }), hostThat(style));
      await rerun(log, watched);
      commits.recorded += new Set(right(scanLog(log)).map(({ before, node }) => `${node} ${before.commit}`)).size;
      commits.repeated += reached.size;
      // A fix may change how the host waits.
      if (i !== 3) await rerun(await recordedRun(STYLES[(i + seed) % STYLES.length], seed, 200), hostThat(style));
    }
    assertGreater(commits.repeated, 0.8 * commits.recorded, "the host must get about as far as in the logs");
  });

  releaseTest(`rerun finds a lost vote with a log that passes, in a host that ${style}`, async () => {
    const withoutVote = (one: Persist): Persist =>
      O.isNone(one.hardState) ? one : { ...one, hardState: O.some({ ...one.hardState.value, vote: O.none }) };
    const forgetful = changed(({ store }) => ({
      store: { ...store, set: (key, writes: Persist[]) => store.set(key, writes.map(withoutVote)) },
    }), hostThat(style));
    await assertRejects(async () => await rerun(await recordedRun(style, 1, 200), forgetful), Error, "host-rule-2");
  });
}

landingTest("rerun awaits an input that makes the host write, although the recorded node wrote nothing", async () => {
  // In this run, a crash loses an entry that the host keeps. So the host accepts appends that the recorded node rejected.
  const log = await recordedRun(STYLES[3], 6, 200);
  const appendsAfterGap = right(scanLog(log))
    .filter(({ before, message }) => message.type === "Append" && message.prev.index > before.log.lastIndex);
  assertGreater(appendsAfterGap.length, 0);
  await rerun(log, hostThat(STYLES[3]));
});

releaseTest("rerun says that it has overlapped inputs, and passes the host once they are queued", async () => {
  const log = await recordedRun("queues its writes", 1, 200);
  await assertRejects(() => rerun(log, hostThat(STYLES[3])), Error, "queue the inputs");
  await rerun(log, async (given) => {
    const give = await hostThat(STYLES[3])(given);
    let tail: Promise<unknown> = Promise.resolve();
    return (input) => tail = tail.then(() => give(input));
  });
});

releaseTest("rerun follows a host that waits briefly in real time", async () => {
  const log = await recordedRun("batches its writes", 1, 200);
  for (const delay of [() => setImmediate(), () => setTimeout(1)]) {
    await rerun(log, changed(() => ({ delay }), hostThat("batches its writes")));
  }
  await rerun(ELECTION, (given) => setTimeout(5).then(() => hostThat(STYLES[1])(given)));
});

async function assertRefuses(log: string, start: StartHost, reason: string): Promise<void> {
  const { message } = await assertRejects(() => rerun(log, start), Error, reason);
  assertEquals(message.slice(0, 12), "rerun cannot");
  assertNotMatch(message, /rule/);
}

releaseTest("rerun says why it cannot drive a host", async () => {
  const deaf: StartHost = async (given) => {
    const give = await hostThat(STYLES[0])(given);
    return (input) => "from" in input || give(input);
  };
  const store = new Map();
  await assertRefuses(ELECTION, changed(() => ({ step })), "the given step");
  await assertRefuses(ELECTION, changed(() => ({ store: new Map() })), "never calls store.set");
  await assertRefuses(ELECTION, changed(() => ({ store: new Map(), delay: () => setTimeout(5) })), "in real time");
  await rerun(ELECTION, changed(() => ({ store })));
  await assertRefuses(ELECTION, changed(() => ({ store })), "the data of an earlier run");
  await assertRefuses(ELECTION, changed(({ send }) => ({ send: (one) => send([one]) })), "one message");
  await assertRefuses(ELECTION, deaf, "no message of a peer");
  await assertRefuses(ELECTION, () => new Promise(() => {}), "start does not finish");
  await assertRefuses(ELECTION, hostThat(STYLES[0], { ...DEFAULT_OPTIONS, preVote: true }), "preVote must be false");
});

landingTest("rerun says why it cannot use a log", async () => {
  const start = hostThat(STYLES[0]);
  const ticks = '{"node":1,"message":{"type":"Tick","random":7}}';
  await assertRefuses("shrunk.jsonl", start, "the contents of a log");
  await assertRefuses("msg_type:MsgHeartbeat to:2 from:1 term:4", start, "that recordLog writes");
  await assertRefuses(`{"version":"1.7","nodes":[1,2,3],"disk":"logged"}\n${ticks}`, start, "fuzzRaft");
  const steps = right(scanLog(ELECTION));
  for (const [lost, reason] of [[0, "lacks the first start of node 1"], [2, "steps of node 1 are missing"]] as const) {
    const log = recordLog();
    for (const { before, message } of steps.toSpliced(lost, 1)) log.step(before, message);
    await assertRefuses(log.text(), start, reason);
  }
});
