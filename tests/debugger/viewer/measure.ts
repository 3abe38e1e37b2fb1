// Measures the viewer in a real browser with a long recording, and prints JSON:
//
//     deno task bench:viewer [steps]
import type { CDPSession, Page } from "playwright-core";
import { findRecordings } from "../../../effects/debugger/open/find_recordings.ts";
import { serveViewer } from "../../../effects/debugger/viewer/server.ts";
import { steadyCluster } from "../../recording/steady_cluster.ts";
import { launch } from "./browser.ts";
import { sharedDirectory } from "../../support/directory.ts";

/** The results. Times are in milliseconds. */
interface Measured {
  /** Steps of all nodes. */
  readonly steps: number;
  /** Bytes of all recordings. */
  readonly bytes: number;
  /** Time until the lanes and the first step are shown. */
  readonly usable: number;
  /** Time until loading finishes. */
  readonly complete: number;
  /** Frame intervals while scrubbing. */
  readonly frames: Spread;
  /** Wall time spent per frame. */
  readonly work: Spread;
  /** Mean CPU time per frame, which is independent of other load. */
  readonly processor: number;
  /** Time from the end of scrubbing until the step's details appear. */
  readonly settled: number;
}

interface Spread {
  readonly median: number;
  readonly p95: number;
  readonly max: number;
}

async function measure(steps: number): Promise<Measured> {
  const folder = sharedDirectory();
  const browser = await launch();
  try {
    const { bytes, steps: recorded } = await record(steps, folder);
    const found = await findRecordings([folder]);
    const server = serveViewer({ live: false, port: 0, sources: () => Promise.resolve(found) });
    const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
    const began = performance.now();
    await page.goto(server.url);
    await page.getByRole("heading", { name: /^Step \d+:/ }).waitFor();
    const usable = performance.now() - began;
    await page.getByText(/^Reading the rest/).waitFor({ state: "detached" });
    const complete = performance.now() - began;
    const scrubbed = await scrub(page);
    await page.close();
    await server.close();
    return { steps: recorded, bytes, usable: Math.round(usable), complete: Math.round(complete), ...scrubbed };
  } finally {
    await browser.close();
  }
}

async function record(steps: number, folder: string): Promise<{ readonly steps: number; readonly bytes: number }> {
  let [bytes, taken] = [0, 0];
  for (const { id, segments, steps: own } of await steadyCluster({ steps })) {
    await Deno.mkdir(`${folder}/${id}`);
    for (const { chunks, name } of segments) {
      for (const chunk of chunks) bytes += chunk.length;
      await Deno.writeFile(`${folder}/${id}/${name}`, ReadableStream.from(chunks));
    }
    taken += own;
  }
  return { steps: taken, bytes };
}

/** Drags the scrubber across all steps, a little per frame. */
async function scrub(page: Page): Promise<Pick<Measured, "frames" | "work" | "processor" | "settled">> {
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const before = await cpuTime(session);
  const [frames, work] = await page.evaluate(SCRUB) as readonly [readonly number[], readonly number[]];
  const processor = (await cpuTime(session) - before) / frames.length;
  const began = performance.now();
  const [last] = /\d+/.exec(await page.getByRole("slider", { name: "Step" }).getAttribute("aria-valuetext") ?? "") ??
    [];
  await page.getByRole("heading", { name: `Step ${last}:` }).waitFor();
  const settled = Math.round(performance.now() - began);
  return { frames: spread(frames), work: spread(work), processor: Math.round(10 * processor) / 10, settled };
}

async function cpuTime(session: CDPSession): Promise<number> {
  const { metrics } = await session.send("Performance.getMetrics");
  return 1_000 * (metrics.find(({ name }) => name === "TaskDuration")?.value ?? NaN);
}

/** Runs in the page. A task queued during each frame measures when that frame's work ends. */
const SCRUB = `new Promise((resolve) => {
  const scrubber = document.querySelector(".scrubber");
  const [frames, work, channel] = [[], [], new MessageChannel()];
  let [before, began, count] = [0, 0, 0];
  channel.port1.onmessage = () => work.push(performance.now() - began);
  const frame = (now) => {
    if (count > 0) frames.push(now - before);
    before = now;
    if (count === 300) return resolve([frames, work]);
    began = performance.now();
    scrubber.value = String(Number(scrubber.min) + ++count / 300 * (scrubber.max - scrubber.min));
    scrubber.dispatchEvent(new Event("input", { bubbles: true }));
    channel.port2.postMessage(0);
    requestAnimationFrame(frame);
  };
  requestAnimationFrame(frame);
})`;

function spread(values: readonly number[]): Spread {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (share: number): number => Math.round(10 * sorted[Math.floor(share * (sorted.length - 1))]) / 10;
  return { median: at(0.5), p95: at(0.95), max: at(1) };
}

if (import.meta.main) console.log(JSON.stringify(await measure(Number(Deno.args[0] ?? 1_000_000)), null, 2));
