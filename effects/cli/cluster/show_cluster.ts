// What `start` shows while its cluster runs: the nodes' addresses, each new leader, and the live viewer.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { ViewerServer } from "../../debugger/viewer/mod.ts";
import { systemClock, wait } from "../../base/clock/clock.ts";
import type { Output } from "../terminal/output.ts";
import { PORT_OFFSETS, type StartOptions } from "./options.ts";
import { IS_WINDOWS, type NodeAddresses, recordingDirOf } from "./child_node.ts";

const FIRST_LEADER_TRIES = 100;
const FIRST_LEADER_POLL_MS = 100;
const LEADER_POLL_MS = 500;
/** Prints the nodes' addresses and serves the live viewer until `isOver` resolves. */
export async function showCluster(
  all: readonly NodeAddresses[],
  options: StartOptions,
  { isOver, output, pids }: {
    readonly isOver: Promise<unknown>;
    readonly output: Output;
    readonly pids: readonly number[];
  },
): Promise<void> {
  const over = new AbortController();
  void isOver.then(() => over.abort());
  const leader = options.json ? O.none : await findLeader(all, over.signal);
  if (over.signal.aborted) return;
  const viewer = options.view ? await serveLiveViewer(all, options) : O.none;
  const url = O.isSome(viewer) ? viewer.value.url : null;
  if (options.json) {
    output.out(JSON.stringify({ ready: true, nodes: all, viewer: url }));
  } else {
    output.out(startupBanner(all, pids, options.data, leader, url));
    await announceLeaders(all, leader, output, over.signal);
  }
  await isOver;
  if (O.isSome(viewer)) void viewer.value.close(); // does not wait for open browser connections
}

/** Serves the live viewer on its default port, or on any free port if that is taken. */
async function serveLiveViewer(
  all: readonly NodeAddresses[],
  { data, port }: StartOptions,
): Promise<Option<ViewerServer>> {
  const { newestSegments, serveViewer } = await import("../../debugger/viewer/mod.ts");
  const folders = all.map(({ id }) => recordingDirOf(data, id));
  const serve = (port: number): ViewerServer =>
    serveViewer({ live: true, port, sources: () => newestSegments(folders) });
  try {
    return O.some(serve(port + PORT_OFFSETS.page));
  } catch (error) {
    if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    return O.some(serve(0));
  }
}

function startupBanner(
  all: readonly NodeAddresses[],
  pids: readonly number[],
  data: string,
  leader: Option<number>,
  viewer: string | null,
): string {
  const lines = all.map(({ id, resp, http }, i) => {
    const leads = O.isSome(leader) && leader.value === id ? "  (leads)" : "";
    return `  node ${id}   Redis ${resp}   HTTP http://${http}/   pid ${pids[i]}${leads}`;
  });
  const first = all[0];
  const last = all[all.length - 1];
  const [, port] = first.resp.split(":");
  const curl = IS_WINDOWS ? "curl.exe" : "curl"; // in Windows PowerShell, `curl` is an alias of another command
  return [
    `${all.length} nodes running, with their data and logs in ${data}:`,
    ...lines,
    `Try:  ${curl} -X PUT http://${first.http}/raw/default/greeting -d hello`,
    `      ${curl} http://${last.http}/raw/default/greeting`,
    `  or  redis-cli -p ${port} SET greeting hello`,
    `Status page:  http://${first.http}/`,
    ...viewer === null ? [] : [`Live view:  ${viewer}`],
    "A node that exits is restarted. Ctrl-C stops them all and keeps their data.",
  ].join("\n");
}

/** Polls the nodes for a leader, for about ten seconds or until `signal` aborts. */
async function findLeader(all: readonly NodeAddresses[], signal: AbortSignal): Promise<Option<number>> {
  for (let tries = 0; tries < FIRST_LEADER_TRIES && !signal.aborted; tries++) {
    const leader = await askForLeader(all, signal);
    if (O.isSome(leader)) return leader;
    await wait(FIRST_LEADER_POLL_MS, systemClock, signal);
  }
  return O.none;
}

/** Prints each new leader until `signal` aborts. */
async function announceLeaders(
  all: readonly NodeAddresses[],
  first: Option<number>,
  output: Output,
  signal: AbortSignal,
): Promise<void> {
  let known = O.toNullable(first);
  while (!signal.aborted) {
    const leader = await askForLeader(all, signal);
    if (O.isSome(leader) && leader.value !== known && !signal.aborted) output.err(`Node ${leader.value} leads now.`);
    known = O.toNullable(leader) ?? known;
    await wait(LEADER_POLL_MS, systemClock, signal);
  }
}

/** None unless exactly one node says that it leads. A deposed leader may not know it yet, and a frozen one never answers. */
async function askForLeader(all: readonly NodeAddresses[], signal: AbortSignal): Promise<Option<number>> {
  if (signal.aborted) return O.none;
  const claims = await Promise.all(all.map(claimsToLead));
  const leaders = all.filter((_, i) => claims[i]);
  return leaders.length === 1 ? O.some(leaders[0].id) : O.none;
}

async function claimsToLead({ http }: NodeAddresses): Promise<boolean> {
  const signal = AbortSignal.timeout(LEADER_POLL_MS);
  const response = await fetch(`http://${http}/leader`, { signal }).catch(() => null);
  await response?.body?.cancel().catch(() => {});
  return response?.status === 200;
}
