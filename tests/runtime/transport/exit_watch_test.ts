// A closed connection counts as the exit of its peer only once a new one is refused.
import { assertEquals } from "@std/assert";
import { ExitWatch } from "../../../effects/runtime/transport/tcp/exit_watch.ts";
import type { Introduction } from "../../../effects/runtime/transport/tcp/handshake.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { connected, introduce, start, stop, stopAll, tcpWorld } from "./world.ts";

function recordingWatcher() {
  const reports: string[] = [];
  const watcher = {
    closed: (peer: number) => void reports.push(`${peer} closed`),
    exited: (peer: number) => void reports.push(`${peer} exited`),
    outboundClosed: () => {},
  };
  return { reports, watcher };
}

testsThatNeed("net")("a peer that has closed its connections has exited only when it refuses a new one", async () => {
  const world = tcpWorld();
  const { reports, watcher } = recordingWatcher();
  try {
    const observer = await start(world, 1, { watcher });
    const peer = await start(world, 2);
    introduce([observer, peer]);
    await connected(world, [observer, peer]);
    const handshakes = peer.asked.length;
    peer.transport.setPeers(new Map()); // closes both connections, as a proxy would
    await world.until(() => reports.length > 0 && peer.asked.length > handshakes);
    await connected(world, [observer, peer]);
    assertEquals(reports, ["2 closed"]);
    await stop(world, peer);
    await world.until(() => reports.includes("2 exited"));
  } finally {
    await stopAll(world);
  }
});

Deno.test("a peer has exited if another process answers in its place", () => {
  const { reports, watcher } = recordingWatcher();
  const exits = new ExitWatch(watcher);
  const first = { from: 2, session: "first" } as Introduction;
  exits.closed(first);
  exits.answered(first);
  exits.reconnected(first);
  exits.gone(2);
  assertEquals(reports, ["2 closed"]);
  exits.closed(first);
  exits.reconnected({ ...first, session: "second" });
  assertEquals(reports, ["2 closed", "2 closed", "2 exited"]);
});
