/** Parsing node logs and matching their lines to incidents. */
import { assertEquals } from "@std/assert";
import { LogNotes } from "../../../effects/debugger/explain/log_notes.ts";
import { formatNote } from "../../../effects/debugger/explain/log_note.ts";
import { parseLogLine } from "../../../effects/debugger/explain/log_line.ts";
import { jsonLogger, textLogger } from "../../../effects/base/logging/mod.ts";

const AT = "2026-12-18T00:46:16.163Z";
const FIELDS = { node: 2, ms: 227, reason: "the disk is full (os error 28)", peer: null };

/** One warning as JSON, plain text and colored text. */
const [JSON_LINE, TEXT_LINE, COLORED] = (() => {
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line);
  const wall = (): string => AT;
  for (
    const logger of [
      jsonLogger(write, { wall }),
      textLogger(write, { wall }),
      textLogger(write, { wall, colors: true }),
    ]
  ) {
    logger.log("warn", "A sync was slow: 2 = 2.", FIELDS);
  }
  return lines;
})();

Deno.test("text and JSON lines are parsed despite log collector prefixes", () => {
  const { node, ...fields } = FIELDS;
  const event = { at: Date.parse(AT), node, level: "warn", message: "A sync was slow: 2 = 2.", fields };
  const lines = [
    JSON_LINE,
    TEXT_LINE,
    COLORED,
    `Dec 18 00:46:16 host raftfold[812]: ${JSON_LINE}`,
    `raft-2  | ${TEXT_LINE}`,
    `2026-12-18T00:46:16.170000000Z stderr F ${JSON_LINE}`,
    JSON.stringify({ log: `${JSON_LINE}\n`, stream: "stderr", time: AT }),
  ];
  for (const line of lines) assertEquals(parseLogLine(line), event, line);
  assertEquals(parseLogLine('{"ready":true,"id":3,"peer":"127.0.0.1:7003"}'), { ready: 3 });
  assertEquals(parseLogLine("Node 3 runs. Peers: 127.0.0.1:7003"), { ready: 3 });
  for (const line of ["", "hello", '{"time":1}', '{"time":"', `${AT} GET /kv/a 200`, '{"level":"warn","msg":"x"}']) {
    assertEquals(parseLogLine(line), null, line);
  }
});

/** The notes that `lines` yield for one incident, and the unmatched notes. */
async function notesOf(...lines: readonly string[]): Promise<readonly (readonly string[])[]> {
  const from = Date.parse(AT);
  const subject = { from, to: from + 2_000, nodes: [2], finding: "StoodStill" };
  const notes = new LogNotes([subject], { from: from - 60_000, to: from + 60_000 });
  await notes.read((async function* () {
    yield lines;
  })());
  const extent = { from, to: from };
  return [notes.of(0), notes.elsewhere].map((some) => some.map((note) => formatNote(note, extent)));
}

function line(second: number, level: string, message: string, more: object = {}): string {
  return JSON.stringify({ time: `2026-12-18T00:46:${second}.000Z`, level, message, node: 2, ...more });
}

Deno.test("warnings and errors are grouped by time and deduplicated, errors first", async () => {
  const [then, elsewhere] = await notesOf(
    line(16, "info", "Connected to a peer."),
    line(16, "warn", "A sync was slow.", { ms: 12 }),
    line(17, "warn", "A sync was slow.", { ms: 13 }),
    line(18, "error", "The disk failed."),
    line(40, "error", "Later."),
    line(16, "warn", "Yesterday.").replace("12-18", "12-17"),
  );
  assertEquals(then, [
    "00:46:18.000 log of node 2: The disk failed.",
    "00:46:16.000 log of node 2: A sync was slow (ms 12), 2 times.",
  ]);
  assertEquals(elsewhere, ["00:46:40.000 log of node 2: Later."]);
});

Deno.test("crash output without a timestamp is kept, and known findings are not repeated", async () => {
  const [then, elsewhere] = await notesOf(
    line(16, "info", "Connected to a peer."),
    "<--- Last few GCs --->",
    "FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory",
    '{"ready":true,"id":2}',
    line(30, "info", "Connected to a peer."),
    line(31, "warn", "Node 2 stood still.", { finding: "StoodStill", since: "2026-12-18T00:46:17Z", ms: 14_000 }),
    line(31, "warn", "Node 3 stood still.", {
      finding: "StoodStill",
      since: "2026-12-18T00:46:17Z",
      ms: 14_000,
      node: 3,
    }),
    line(31, "warn", "Requests to node 2 failed.", {
      finding: "FailedRequests",
      since: "2026-12-18T00:46:17Z",
      ms: 14_000,
    }),
  );
  assertEquals(then, [
    "00:46:16.000 log of node 2: FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory.",
    "00:46:31.000 log of node 2: Requests to node 2 failed.",
  ]);
  assertEquals(elsewhere, ["00:46:31.000 log of node 3: Node 3 stood still."]);
});
