// A program for `signals_test.ts`. It sends the signals to itself, so that their timing does not depend on the load.
import process from "node:process";
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { systemRandom } from "../../../effects/base/random/random.ts";
import { DUPLICATE_SIGNAL_MS } from "../../../effects/base/platform/duplicate_signal.ts";
import { memoryNetwork, memoryStorage, runOnLeader, startJob } from "../../../mod.ts";

/** The exit code of a run that a busy machine has delayed beyond its scenario. The test repeats it. */
const TOO_SLOW = 75;

const [scenario] = process.argv.slice(2);
const terminate = (): void => void process.kill(process.pid, "SIGTERM");
const network = memoryNetwork(systemClock, systemRandom);
const optionsAt = (address: string) =>
  ({ address, closeOnSignal: true, storage: memoryStorage(), transport: network.transport(address) }) as const;
const startAlone = (address: string, job: () => unknown = () => {}) =>
  runOnLeader({ ...optionsAt(address), id: 1, cluster: [address] }, job);
const startWaiting = (address: string) =>
  runOnLeader({ ...optionsAt(address), cluster: [address, "absent:1"] }, () => {});

/** Ends the process unless another listener handles the signal, as `signal-exit` does. */
function exitHook(): void {
  if (process.listenerCount("SIGTERM") > 1) return;
  process.off("SIGTERM", exitHook);
  console.log("hook");
  terminate();
}

if (scenario === "running") {
  const member = await runOnLeader({ ...optionsAt("a:0"), id: 1, cluster: ["a:0"] }, async (signal) => {
    terminate();
    await wait(10_000, systemClock, signal);
    await wait(1, systemClock);
    terminate();
    await wait(700, systemClock);
    console.log("cleaned up");
    terminate();
    await wait(10_000, systemClock);
  });
  await member.stopped;
} else if (scenario === "repeats in listener" || scenario === "repeats when stopped") {
  if (scenario === "repeats in listener") process.once("SIGTERM", terminate);
  const member = await startAlone("a:0");
  terminate();
  await member.stopped;
  console.log("closed");
  if (scenario === "repeats when stopped") terminate();
  await wait(10_000, systemClock);
} else if (scenario === "repeat in flight") {
  let signalledAt = Infinity;
  process.once("SIGTERM", () => signalledAt = performance.now());
  const member = await startAlone("a:0");
  terminate();
  await member.node.stopped;
  // The runtime has caught the repeat, and passes it to the listeners only after the close.
  setTimeout(() => {
    // Timers count whole milliseconds from a cached time, so the window can end a little early.
    if (performance.now() - signalledAt > DUPLICATE_SIGNAL_MS - 50) process.exit(TOO_SLOW);
    process.emit("SIGTERM", "SIGTERM");
  }, 10);
  await member.stopped;
  console.log("closed");
  await wait(10_000, systemClock);
} else if (scenario === "earlier hook" || scenario === "later hook") {
  const { kill } = process;
  if (scenario === "earlier hook") process.on("SIGTERM", exitHook);
  const member = await startAlone("a:0");
  if (scenario === "later hook") process.on("SIGTERM", exitHook);
  terminate();
  await member.stopped;
  console.log(process.kill === kill ? "closed" : "process.kill was not restored");
  if (scenario === "later hook") await wait(30_000, systemClock);
} else if (scenario === "beside a running member") {
  const member = await startAlone("a:0");
  void startWaiting("b:1");
  terminate();
  await member.stopped;
  await wait(2_500, systemClock);
  console.log("cleaned up");
  await wait(30_000, systemClock);
} else if (scenario === "removed listener") {
  const listener = (): void => {};
  process.on("SIGTERM", listener);
  void startWaiting("a:1");
  process.off("SIGTERM", listener);
  terminate();
} else if (scenario === "waiting") {
  void startWaiting("a:1");
  setInterval(() => console.log("waiting"), 1_000);
} else if (scenario === "framework exits" || scenario === "framework repeats") {
  const end = scenario === "framework exits" ? () => process.exit(3) : terminate;
  process.once("SIGTERM", () => setTimeout(end, 700));
  await Promise.all(
    ["a:0", "b:0"].map((address) =>
      new Promise<void>((running) => startAlone(address, () => (running(), wait(30_000, systemClock))))
    ),
  );
  terminate();
} else if (scenario === "exit in an earlier listener") {
  process.on("SIGTERM", () => process.exit(3));
  await runOnLeader({ ...optionsAt("a:1"), cluster: ["a:1"], ephemeralMember: true }, () => {});
  terminate();
} else if (scenario === "close not awaited" || scenario === "close awaited") {
  const closing = (await startAlone("a:0")).close();
  if (scenario === "close awaited") await closing;
  process.exit(3);
} else if (scenario === "job" || scenario === "job with closeOnSignal") {
  await startJob({ local: scenario.replaceAll(" ", "-"), closeOnSignal: scenario !== "job" || undefined }, terminate)
    .stopped;
  console.log("closed");
} else if (scenario === "hung disk") {
  const open = async (): Promise<never> => {
    terminate();
    await wait(10_000, systemClock);
    return process.exit(3);
  };
  await runOnLeader({ ...optionsAt("a:0"), id: 1, cluster: ["a:0"], storage: { open } }, () => {});
} else if (scenario === "restart") {
  const options = { ...optionsAt("a:0"), id: 1, cluster: ["a:0"] };
  await (await runOnLeader(options, () => {})).close();
  process.on("SIGTERM", () => {});
  const starting = runOnLeader(options, () => {});
  process.emit("SIGTERM", "SIGTERM");
  await (await starting).stopped;
  console.log("closed");
} else {
  if (scenario === "cleanup") process.on("SIGTERM", () => setTimeout(() => process.exit(3), 300));
  if (scenario === "node listener") process.once("SIGTERM", () => {});
  if (scenario === "deno listener") Deno.addSignalListener("SIGTERM", () => console.log("once"));
  if (scenario === "hook") process.on("SIGTERM", exitHook);
  const starts = ["a:1", "b:1"].map(startWaiting);
  terminate();
  console.log(`${await Promise.all(starts.map((start) => start.catch(({ name }) => name)))}`);
}
