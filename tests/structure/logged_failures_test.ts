// A recurring warning or error is shown by default. This file lists the exceptions, each with its reason.
import { assertEquals, assertGreater } from "@std/assert";
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { OMITTED_MESSAGES } from "../../effects/base/logging/recurring.ts";
import { testsThatNeed } from "../support/permissions.ts";

const OMITTED: Readonly<Record<string, string>> = {
  "Cannot connect to a peer": "normal while members start and stop; a finding shows an unreachable member",
  "Log time is ahead of the clocks": "a finding shows it",
  "Script output": "users' data, and no failure of the node",
  "The handshake with a peer was refused": "normal during discovery; a finding shows a lockout",
  "The leader job failed": "the job's status shows it",
  "This node's clock differs": "a finding shows it",
  "This process has no leader": "the headline shows it",
  "This process waits for": "the next steps show what a node waits for",
  "Waiting for ": "no node runs yet, and the wait is over once one does",
};

/** The files that log to the program's logger directly, so that no journal counts their events. */
const UNWATCHED: Readonly<Record<string, string>> = {
  "runtime/client/client_watch.ts": "a client has no node",
  "runtime/node/forming/search.ts": "runs before the node; the waiting page shows its reason",
  "embedded/replicate/member.ts": "logs only the end of the process",
  "embedded/replicate/outage_watch.ts": "logs each outage once, which the headline shows",
  "embedded/replicate/predecessor.ts": "runs before the node",
  "embedded/jobs/standby.ts": "a standby has no node",
  "embedded/jobs/job_worker.ts": "logs only before a node starts, or why it ends",
  "embedded/jobs/start_job.ts": "logs only before a node starts",
  "embedded/replicate/rejoining.ts": "runs between two nodes",
  "embedded/replicate/inherited_options.ts": "checks the options once, before the start",
};

const test = testsThatNeed("read");

function sources(): readonly { readonly path: string; readonly text: string }[] {
  const root = fileURLToPath(new URL("../../effects/", import.meta.url));
  return readdirSync(root, { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) =>
      /^(base|wire|machine|runtime|embedded|kv)\/.*\.ts$/.test(path) && !path.startsWith("base/logging/")
    )
    .map((path) => ({ path, text: readFileSync(root + path, "utf8") }));
}

test("each message that the screens omit has a reason, and is still logged", () => {
  assertEquals(OMITTED_MESSAGES, Object.keys(OMITTED));
  const all = sources().map(({ text }) => text).join();
  assertEquals(OMITTED_MESSAGES.filter((start) => !all.includes(`"${start}`) && !all.includes(`\`${start}`)), []);
});

test("a file that takes the program's logger and logs to it lets a journal watch it, or has a reason", () => {
  // Only the code that reads the option `logger` needs its default. All other code is handed a logger.
  const taking = sources().filter(({ text }) =>
    /(=|\?\?) defaultLogger\b/.test(text) && /(?<!console)\.log\(/.test(text)
  );
  assertGreater(taking.length, 3);
  const unwatched = taking.filter(({ text }) => !/\b(watchedBy|countingLogger|journal\.watch)\(/.test(text));
  assertEquals(unwatched.map(({ path }) => path).filter((path) => !(path in UNWATCHED)), []);
});
