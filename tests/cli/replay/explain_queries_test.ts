/** Querying recordings by key, time, client error and node logs. */
import { gzipSync } from "node:zlib";
import { assertEquals, assertStringIncludes } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS } from "../../../core/mod.ts";
import { systemDisk } from "../../../effects/base/disk/system_disk.ts";
import { right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { recordOn, singleNodeRun } from "../../recording/node_runs.ts";
import { run } from "./command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

/** A single-node cluster that writes a few keys. */
const LOG = `{"nodes":[1]}
{"at":"2026-12-18T00:46:00Z","type":"Campaign"}
{"at":"2026-12-18T00:46:16.079Z","type":"Propose","ticket":1,"entries":["SET k41 a"]}
{"at":"2026-12-18T00:46:17.5Z","type":"Propose","ticket":2,"entries":["SET k42 b"]}
{"at":"2026-12-18T00:47:01Z","type":"Propose","ticket":3,"entries":["DEL k41"]}
`;

/** Runs `body` with the path of a file that holds `text`. */
async function withLog(body: (path: string) => Promise<void>, text = LOG): Promise<void> {
  const folder = tempDirectory();
  await Deno.writeTextFile(`${folder}/log.jsonl`, text);
  await body(`${folder}/log.jsonl`);
}

test("explain --key lists the writes to a key, and --index selects one", async () => {
  await withLog(async (path) => {
    const { code, out } = await run("explain", path, "--key", "k41");
    assertEquals([code, out.split("\n")], [0, [
      'Key "k41"',
      "  2 writes, the newest first (use --index for details):",
      '    00:47:01.000 index 4: "DEL k41". It was committed after 0 ms.',
      '    00:46:16.079 index 2: "SET k41 a". It was committed after 0 ms.',
    ]]);
    assertStringIncludes((await run("explain", path, "--key", "k41", "--index", "2")).out, "    Entry 2 of term 1:");
    const { chapters } = JSON.parse((await run("explain", path, "--key", "k41", "--json")).out);
    assertEquals(chapters[0].sentences[1].steps.length, 2);
    const wrong: readonly (readonly [number, string, ...string[]])[] = [
      [1, 'no write of "k4" is in these recordings. Reads are not in the log.', "--key", "k4"],
      [1, '"k41" is not written at index 3', "--key", "k41", "--index", "3"],
      [2, "--key must not be empty.", "--key", ""],
      [2, "Use only one of --key, --at", "--key", "k41", "--term", "1"],
    ];
    for (const [expected, why, ...args] of wrong) {
      const { code, err } = await run("explain", path, ...args);
      assertEquals(code, expected, err);
      assertStringIncludes(err, why);
    }
  });
});

landingTest("recordings are found in any standard layout, and errors suggest nearby ones", async () => {
  const data = tempDirectory();
  const inPlaces = async (...folders: readonly string[]): Promise<void> => {
    for (const folder of folders) await recordOn(systemDisk(`${data}/${folder}`), [singleNodeRun({ commands: 1 })]);
  };
  await inPlaces("start/1/recording", "beside/recordings/1", "inside/node/1/trace", "two/a/1", "two/a/2", "two/b/1");
  await Deno.mkdir(`${data}/beside/1/raft`, { recursive: true });
  await Deno.mkdir(`${data}/none/1/raft`, { recursive: true });
  const other = right(bootstrap({ id: 2, options: DEFAULT_OPTIONS }, [2]));
  await inPlaces("mixed/1/recording"); // plus a node with a custom recording directory
  await recordOn(systemDisk(`${data}/mixed/2/trace`), [singleNodeRun({ commands: 1, first: other })]);
  await Deno.mkdir(`${data}/mixed/2/raft`);
  assertStringIncludes((await run("explain", `${data}/mixed`)).out, " of nodes 1 and 2");
  for (const folder of ["start", "start/1", "beside", "beside/recordings/", "inside"]) {
    const { code, out } = await run("explain", `${data}/${folder}`);
    assertEquals(code, 0, folder);
    assertStringIncludes(out, " of node 1");
  }
  const wrong: readonly (readonly [string, string])[] = [
    ["start/recordings", `there is no such file or directory. There are recordings in ${data}/start.`],
    ["start/recordings/1", `there is no such file or directory. There are recordings in ${data}/start.`],
    ["two/c", `There are recordings in ${data}/two/a, ${data}/two/b.`],
    ["two", `recordings of several clusters. Name one: ${data}/two/a, ${data}/two/b.`],
    ["none", "serve --record <folder>"],
  ];
  for (const [folder, why] of wrong) {
    const { code, err } = await run("explain", `${data}/${folder}`);
    assertEquals(code, 2, folder);
    assertStringIncludes(err, `error: ${data}/${folder}: `);
    assertStringIncludes(err, why);
  }
});

landingTest("explain --at, --from and --to describe a time range", async () => {
  await withLog(async (path) => {
    const told = async (...args: readonly string[]): Promise<readonly string[]> => {
      const { code, err, out } = await run("explain", path, ...args);
      assertEquals(code, 0, err);
      return out.split("\n");
    };
    const minute = await told("--at", "00:46");
    assertEquals(minute, [
      "00:46:00.000 to 00:46:59.999 UTC",
      "  Node 1 led term 1 from 00:46:00.000 on.",
      "  2 writes took at most 0 ms each.",
    ]);
    assertEquals(await told("--from", "00:46", "--to", "2026-12-18 00:46:59,999"), minute);
    assertEquals(await told("--at", "00:46:00..00:46:59"), minute);
    assertEquals((await told("--at", "2026-12-18T00:46:17.5Z"))[0], "00:46:15.500 to 00:46:19.599 UTC");
    assertEquals(await told("--from", "2026-12-01", "--to", "00:46"), minute);
    assertEquals(await told("--from", "23:50", "--to", "00:46"), minute);
    assertEquals((await told("--from", "00:47"))[0], "00:47:00.000 to 00:47:01.000 UTC");
    assertEquals(
      (await told("--key", "k41", "--to", "00:46"))[1],
      '  00:46:16.079 index 2: "SET k41 a". It was committed after 0 ms.',
    );
    const wrong: readonly (readonly [number, string, ...string[]])[] = [
      [
        1,
        "01:46 is not in these recordings, which run from 2026-12-18T00:46:00.000Z to 00:47:01.000Z",
        "--at",
        "01:46",
      ],
      [1, "did you mean 01:46+01:00", "--at", "01:46"],
      [1, '"k42" is not written from 00:47:00.000 to 00:47:01.000 UTC', "--key", "k42", "--from", "00:47"],
      [2, '--at: "noon" is not a time. Use 00:46', "--at", "noon"],
      [2, "--to: 00:46:10 is before 00:46:20", "--from", "00:46:20", "--to", "00:46:10"],
      [1, "--to: 00:45 is not in these recordings", "--from", "23:50", "--to", "00:45"],
      [2, "--at cannot be combined with --from or --to.", "--at", "00:46", "--to", "00:47"],
      [2, "Use only one of --index and --at.", "--at", "00:46", "--index", "2"],
    ];
    for (const [expected, why, ...args] of wrong) {
      const { code, err } = await run("explain", path, ...args);
      assertEquals(code, expected, err);
      assertStringIncludes(err, why);
    }
  });
});

test("an ambiguous time of day needs a date, and undated recordings take seconds", async () => {
  const days = `${LOG}{"at":"2026-12-19T00:50:00Z","type":"Propose","ticket":4,"entries":["DEL k42"]}\n`;
  await withLog(async (path) => {
    const { code, err } = await run("explain", path, "--at", "00:46");
    assertEquals(code, 2);
    assertStringIncludes(err, "00:46 occurs on 2 days. Add the date: 2026-12-18T00:46, 2026-12-19T00:46.");
    assertEquals((await run("explain", path, "--at", "2026-12-19T00:46")).code, 0);
  }, days);
  const undated = LOG.replaceAll(/"2026[^"]*"/g, (date) => `${Date.parse(JSON.parse(date)) % 60_000}`);
  await withLog(async (path) => {
    assertStringIncludes((await run("explain", path, "--at", "16 s")).out, "14.000 s to 17.500 s\n");
    assertEquals((await run("explain", path, "--at", "00:46")).code, 1);
  }, undated);
  await withLog(async (path) => {
    const { code, err } = await run("explain", path, "--at", "00:46");
    assertEquals(code, 1);
    assertStringIncludes(err, "These recordings have no timestamps");
  }, LOG.replaceAll(/"at":"[^"]*",/g, ""));
});

landingTest("explain --client-error finds a request by its error message or log line", async () => {
  await withLog(async (path) => {
    const found = '00:46:16.079 index 2: "SET k41 a". It was committed after 0 ms.';
    const byIndex = '00:46:16.079 index 2: the command "SET k41 a". It was committed after 0 ms.';
    const texts: readonly (readonly [string, string])[] = [
      ["2026-12-18 00:46:17,586 ERROR SET k41 failed after 1507 ms: timeout", found],
      ['[18/Dec/2026:01:46:17 +0100] "PUT /kv/k41 HTTP/1.1" 504', found],
      ["01:46:17 cannot save k41: ETIMEDOUT", found], // the clock of the application is in another zone
      [
        "TIMEOUT perhaps executed, now or later: the deadline has passed (node 1, index 2, 2026-12-18T00:46:17.586Z)",
        byIndex,
      ],
      [
        '{"error":{"type":"Timeout","message":"…","executed":"perhaps","index":2,"node":1,"at":"2026-12-18T00:46:17Z"}}',
        byIndex,
      ],
      ["DEL k41: i/o timeout", "2 writes, the newest first"],
      ["SET k41 failed at 09:10:00Z", "09:10:00Z is not in these recordings, which run from 2026-12-18T00:46:00.000Z"],
      ["UNKNOWN perhaps executed (node 1, index 9, 2026-12-18T00:46:17Z)", "No recorded node held index 9"],
      ["GET k41 timed out at 00:46:17", "The request was a read, so it changed nothing and is not in the log."],
      ["OVERLOADED not executed: too many requests wait already (node 1, 2026-12-18T00:46:17Z)", "Node 1 led term 1"],
    ];
    for (const [text, expected] of texts) {
      const { code, err, out } = await run("explain", path, "--client-error", text);
      assertEquals(code, 0, `${text}: ${err}`);
      assertStringIncludes(out, `  ${expected}`);
    }
    const wrong: readonly (readonly [number, string, string])[] = [
      [2, "Command timed out", "The text contains no log index, timestamp or recorded key."],
      [
        2,
        "NOTLEADER 2 127.0.0.1:7001",
        "The error says that the request was not executed. The text contains no log index",
      ],
      [1, "REJECTED NoLeader", "Nothing matches NoLeader in these recordings, which run from"],
      [1, "failed at 09:10:00Z", "Nothing matches 09:10:00Z in these recordings"],
    ];
    for (const [expected, text, why] of wrong) {
      const { code, err } = await run("explain", path, "--client-error", text);
      assertEquals(code, expected, err);
      assertStringIncludes(err, why);
    }
  });
});

test("explain --logs reads rotated and compressed node logs, with or without a recording", async () => {
  await withLog(async (path) => {
    const folder = `${path}.logs`;
    await Deno.mkdir(`${folder}/1`, { recursive: true });
    const slow = '{"time":"2026-12-18T00:46:20.000Z","level":"error","message":"The disk failed.","node":1}';
    const still = '{"time":"2026-12-18T00:46:30.000Z","level":"warn","message":"Node 1 stood still.","node":1,' +
      '"finding":"StoodStill","since":"2026-12-18T00:46:25.000Z","ms":5000}';
    await Deno.writeTextFile(`${folder}/1/node.log`, `${slow}\r\nhello\r\n`);
    await Deno.writeFile(`${folder}/1/node.log.1.gz`, gzipSync(`${still}\n`));
    await Deno.writeFile(`${folder}/1/00000001.log`, new Uint8Array(600)); // like a Raft log segment
    const { code, err, out } = await run("explain", path, "--logs", folder);
    assertEquals([code, err], [0, ""]);
    assertStringIncludes(out, "Node 1 stood still. This appears only in the log of node 1.");
    assertStringIncludes(out, "log of node 1: The disk failed.");
    assertStringIncludes(out, "Read: 2 node log lines in 2 files. Skipped: 1 line in an unrecognized format.");
    const alone = await run("explain", "--logs", folder);
    assertStringIncludes(alone.out, "00:46:20.000 log of node 1: The disk failed.");
    const later = await run("explain", "--from", "00:46:24", "--logs", folder);
    assertEquals([later.code, later.out.includes("The disk failed"), later.out.includes("00:46:30")], [0, false, true]);
    const named = await run(
      "explain",
      path,
      "--at",
      "00:47",
      "--logs",
      `${folder}/1/node.log`,
      `${folder}/1/node.log.1.gz`,
    );
    assertEquals([named.code, named.out.includes("The disk failed")], [0, false], named.err);
    await Deno.writeTextFile(`${folder}/other.log`, "hello\n");
    await Deno.mkdir(`${folder}/empty`);
    const wrong: readonly (readonly [string, ...string[]])[] = [
      [`--logs: ${folder}/none: there is no such file or directory.`, "--logs", `${folder}/none`],
      [`--logs: ${folder}/empty: no log files were found in this directory.`, "--logs", `${folder}/empty`],
      ["no node log lines found", "--logs", `${folder}/other.log`],
      ["--logs can only be combined with", "--key", "k41", "--logs", folder],
    ];
    for (const [why, ...args] of wrong) {
      const { code, err } = await run("explain", path, ...args);
      assertEquals(code, 2, err);
      assertStringIncludes(err, why);
    }
  });
});

landingTest("explain --logs says that a time option cannot be used with a pipe", async () => {
  const path = `${tempDirectory()}/pipe`;
  await new Deno.Command("mkfifo", { args: [path] }).output();
  const { code, err } = await run("explain", "--logs", path, "--at", "10:00:02");
  assertEquals(code, 2);
  assertStringIncludes(err, "Save it to a file first.");
});

landingTest("explain --logs accepts /dev/null beside a log, also with a time option", async () => {
  const path = `${tempDirectory()}/node.log`;
  const line = (second: number) => `{"time":"2026-12-01T10:00:0${second}.000Z","level":"error","message":"Boom"}\n`;
  await Deno.writeTextFile(path, line(0) + line(1));
  const { code, err } = await run("explain", "--logs", path, "--logs", "/dev/null", "--at", "2026-12-01T10:00:00Z");
  assertEquals(code, 0, err);
});
