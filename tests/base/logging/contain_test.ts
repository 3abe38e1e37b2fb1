// An exception from code that only serves an alarm or a diagnosis never ends a node or a job.
import { assert, assertEquals, assertGreater, assertMatch } from "@std/assert";
import { stub } from "@std/testing/mock";
import * as E from "fp-ts/lib/Either.js";
import { reportOf } from "../../../effects/runtime/diagnosis/node_report.ts";
import type { NodeHandle } from "../../../effects/runtime/node/api.ts";
import { SelfWatch } from "../../../effects/runtime/node/leadership/self_watch.ts";
import { containLogger } from "../../../effects/base/logging/contain.ts";
import { Journal } from "../../../effects/runtime/diagnosis/journal.ts";
import { OutageWatch } from "../../../effects/embedded/replicate/outage_watch.ts";
import * as raft from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { whileAdvancing } from "../../support/time.ts";
import { waitFor } from "../../support/wait.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";
import { landingTest } from "../../support/tiers.ts";

type Options = ReturnType<ReturnType<typeof simulatedWorld>["options"]>;

/** Makes one kind of diagnostic code call `fail`. */
interface Fault {
  readonly options?: (fail: () => never, usual: Options) => Partial<Options>;
  readonly install?: (fail: () => never) => Disposable;
  /** The `source` that the log must name. Without one, nothing is logged. */
  readonly source?: string;
}

const ignore = (): void => {};

const METERS: raft.Meters = { sync: ignore, apply: ignore };
const RECORDER: raft.Recorder = { begin: ignore, folded: ignore, close: () => Promise.resolve() };
const TRACE = { forwarded: ignore, appended: ignore, committed: ignore, applied: ignore, failed: ignore };

/** A fault for each of `methods`, so that a new method is covered too. */
function eachMethod(source: string, methods: readonly string[], fault: (method: string) => Fault): [string, Fault][] {
  return methods.map((method) => [`${source}.${method}`, { source, ...fault(method) }]);
}

/** A wrapper that cannot handle a symbol as the key of a method, such as one that counts calls by name. */
function withoutSymbols<A extends object>(inner: A, fail: () => never): A {
  return new Proxy(inner, {
    get(target, key) {
      if (typeof key === "symbol") return fail;
      const value = Reflect.get(target, key);
      if (typeof value !== "function") return value;
      return (...args: unknown[]) => {
        const result = value.apply(target, args);
        return key === "open" ? withoutSymbols(result, fail) : result;
      };
    },
  });
}

const FAULTS: readonly [string, Fault][] = [
  ["the logger", { options: (fail) => ({ logger: { log: fail } }), source: "logger" }],
  ...eachMethod("meters", Object.keys(METERS), (method) => ({
    options: (fail) => ({ meters: { ...METERS, [method]: fail } }),
  })),
  ...eachMethod("recorder", Object.keys(RECORDER), (method) => ({
    options: (fail) => ({ recorder: { ...RECORDER, [method]: fail } }),
  })),
  ["tracer.proposal", { options: (fail) => ({ tracer: { proposal: fail } }), source: "tracer" }],
  ...eachMethod("tracer", Object.keys(TRACE), (method) => ({
    options: (fail) => ({ tracer: { proposal: () => ({ ...TRACE, [method]: fail }) } }),
  })),
  ...eachMethod("transport", ["certificate", "violations"], (method) => ({
    options: (fail, { transport }) => ({
      transport: {
        open: (local, handler) =>
          transport.open(local, handler).then(E.map((open) => Object.assign(open, { [method]: fail }))),
      },
    }),
  })),
  ...eachMethod("self-watch", Object.getOwnPropertyNames(SelfWatch.prototype).slice(1), (method) => ({
    install: (fail) => stub(SelfWatch.prototype, method as "tick", fail),
  })),
  ...(["poll", "pollNotes"] as const).map((method): [string, Fault] => [`every callback of Journal.${method}`, {
    source: "journal",
    install(fail) {
      const register = Journal.prototype[method];
      return stub(Journal.prototype, method, function (this: Journal) {
        register.call(this, fail);
      });
    },
  }]),
  ["the explanation of an outage", {
    source: "outage-watch",
    install: (fail) => stub(OutageWatch.prototype, "run", () => Promise.resolve().then(fail)),
  }],
  ["the check for a deleted directory", {
    options: (fail, { clock }) => ({
      storage: raft.fileStorage("data", { clock, disk: withoutSymbols(raft.memoryDisk(), fail) }),
    }),
  }],
];

/** Runs three processes of a store with a job through an outage, a snapshot and a shutdown. Returns their errors. */
async function runStores(optionsOf: (usual: Options) => Partial<Options> | undefined): Promise<readonly string[]> {
  const { clock, ids, isolate, network, options, run } = simulatedWorld(3);
  const errors: string[] = [];
  const logger = raft.jsonLogger((line) => errors.push(line), { level: "error" });
  const runs = new Set<number>();
  const stores = await run(Promise.all(ids.map((id) => {
    const settings = { ...options(id), logger, compaction: { entries: 4 }, ...optionsOf(options(id)) };
    return raft.replicate(settings, (sum: number, by: number) => sum + by, 0, async (signal) => {
      runs.add(id);
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      runs.delete(id);
    });
  })));
  for (const store of stores) await run(store.dispatch(1));
  const leader = stores.find((store) => store.isLeader)!;
  isolate(leader.node.id);
  const lost = leader.dispatch(0, { timeoutMs: 1_000 }).catch(ignore);
  await clock.advance(8_000);
  const others = stores.filter((store) => store !== leader);
  for (let i = 0; i < 6; i++) await run(others[i % 2].dispatch(1));
  network.healAll();
  await run(lost);
  assertEquals(await run(leader.dispatch(1)), 10);
  for (const { node } of stores) reportOf(node as NodeHandle<never, unknown, never, unknown>);
  assertEquals(runs.size, 1);
  for (const store of stores) await run(store.close().then(() => store.stopped));
  return errors;
}

for (const [name, { install, options, source }] of FAULTS) {
  landingTest(`a store and its job continue if ${name} throws`, async () => {
    let failures = 0;
    const fail = (): never => {
      failures++;
      throw new Error("injected");
    };
    using _fault = install?.(fail);
    using standardError = stub(console, "error");
    const logged = await runStores((usual) => options?.(fail, usual));
    assertGreater(failures, 0);
    const reports = [...logged, ...standardError.calls.map(({ args }) => `${args[0]}`)]
      .filter((line) => line.includes("injected"))
      .map((line) => /source\W+([\w-]+)/.exec(line)?.[1]);
    if (source === undefined) return assertEquals(reports, []);
    const count = reports.filter((one) => one === source).length;
    assert(count >= 1 && count <= 3, `each node must report it once, got ${reports}`);
  });
}

landingTest("a store and its job continue if asynchronous observers reject, or a tracer returns null", async () => {
  const reject = (): Promise<never> => Promise.reject(new Error("injected"));
  using standardError = stub(console, "error");
  await runStores(() => ({ logger: { log: reject }, tracer: { proposal: () => null as unknown as undefined } }));
  assertMatch(`${standardError.calls[0].args[0]}`, /source=logger.*injected/);
  const logged = await runStores(() => ({
    meters: { sync: reject, apply: reject },
    tracer: { proposal: () => ({ ...TRACE, applied: reject }) },
  }));
  const sources = new Set(logged.flatMap((line) => /"source":"(\w+)"/.exec(line)?.[1] ?? []));
  assertEquals(sources, new Set(["meters", "tracer"]));
});

Deno.test("an error that the logger fails to log goes to standard error", () => {
  using standardError = stub(console, "error");
  const logger = containLogger({ log: () => JSON.parse("") });
  logger.log("info", "The node has started.");
  logger.log("error", "The job has failed.");
  const lines = standardError.calls.map(({ args }) => `${args[0]}`);
  assertEquals(lines.map((line) => /DiagnosticFailed|started|job has failed/.exec(line)?.[0]), [
    "DiagnosticFailed",
    "job has failed",
  ]);
});

/** The ways in which the comparison of two calls of `startJob` can fail. */
const CALL_FAULTS: Readonly<Record<string, (job: raft.LeaderJob) => Disposable>> = {
  "a hook for stack traces expects an Error": () => hookStackTraces((error) => error.message.trim()),
  "a hook for stack traces always throws": () => hookStackTraces(() => JSON.parse("")),
  "the job has no source text": (job) => stub(job as { toString(): string }, "toString", () => JSON.parse("")),
};

function hookStackTraces(prepareStackTrace: (error: Error) => string): Disposable {
  const before = Reflect.get(Error, "prepareStackTrace");
  Object.assign(Error, { prepareStackTrace });
  return { [Symbol.dispose]: () => void Object.assign(Error, { prepareStackTrace: before }) };
}

for (const [name, install] of Object.entries(CALL_FAULTS)) {
  testsThatNeed("read", "write")(`startJob runs a job and its replacement if ${name}`, async () => {
    const clock = new raft.SimulatedClock();
    const options = { local: "reports", dataDir: tempDirectory(), clock, logger: raft.silentLogger };
    let runs = 0;
    const handles: raft.JobHandle[] = [];
    for (const count of [1, 2]) {
      const job = (): number => runs++;
      using _fault = install(job);
      handles.push(raft.startJob(options, job));
      await whileAdvancing(clock, () => waitFor(`run ${count}`, () => runs === count));
    }
    await whileAdvancing(clock, () => Promise.all(handles.map((handle) => handle.close().then(() => handle.stopped))));
  });
}
