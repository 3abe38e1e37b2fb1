// The live view shows all nodes as of one moment, although it reads their growing files one after another.
import { assertEquals, assertGreater } from "@std/assert";
import { recordDemo } from "../../../effects/cli/replay/demo.ts";
import { buildTimeline } from "../../../effects/debugger/timeline/build_timeline.ts";
import { unrecordedPeriodsOf } from "../../../effects/debugger/timeline/index/unrecorded.ts";
import { sourcesOf } from "../../../effects/debugger/viewer/page/sources.ts";
import type { ServedSources } from "../../../effects/debugger/viewer/protocol.ts";
import { newestSegments, serveViewer } from "../../../effects/debugger/viewer/mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";

landingTest("steps that a node writes after the files were listed do not make its peers look unrecorded", async () => {
  const folder = tempDirectory();
  await recordDemo(folder);
  const recordings = await newestSegments([folder]);
  const contents = new Map(recordings.flatMap(({ files }) => files).map((file) => [file, Deno.readFileSync(file)]));
  // Each node has written only the first steps of its first run.
  for (const { files } of recordings) {
    for (const file of files.slice(1)) Deno.removeSync(file);
    Deno.truncateSync(files[0], 1_000);
  }
  const server = serveViewer({ live: true, port: 0, sources: () => newestSegments([folder]) });
  try {
    const listed: ServedSources = await (await fetch(`${server.url}sources.json`)).json();
    const sources = listed.sources.map((one) => ({ ...one, segments: one.segments.map((path) => server.url + path) }));
    const read = async () => right(await buildTimeline(await sourcesOf({ live: true, sources }, () => {}, 1, [])));
    const { length } = await read();
    assertGreater(length, 0);
    for (const { files } of recordings.slice(1)) Deno.writeFileSync(files[0], contents.get(files[0])!);
    const timeline = await read();
    assertEquals([timeline.length, unrecordedPeriodsOf(timeline)], [length, []]);
  } finally {
    await server.close();
  }
});
