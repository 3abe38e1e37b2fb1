// A missing permission is no damage. Its error says what to allow, and never advises giving up the data.
import { assertEquals, assertMatch, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { stub } from "@std/testing/mock";
import fs from "node:fs";
import process from "node:process";
import { storeError } from "../../../effects/kv/store/sqlite/row_checksum.ts";
import { createDataDir } from "../../../effects/base/input/data_dir.ts";
import { DiskError, replicate, runOnLeader, StartFailure, startJob, textLogger } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { left } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";

const test = testsThatNeed("read", "write");

const GIVES_UP_DATA = /delete|damaged|another directory/i;

function localJob(dataDir: string) {
  const logged: string[] = [];
  const logger = textLogger((line) => logged.push(line));
  return { logged, stopped: startJob({ local: "reports", dataDir, logger }, () => {}).stopped };
}

function forbidden(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: open '${path}'`), { code, path });
}

/** Makes opening each file whose path matches fail with `code`, until it is disposed of. */
function forbidding(pattern: RegExp, code: string): Disposable {
  const { openSync } = fs;
  return stub(fs, "openSync", (...args: Parameters<typeof openSync>) => {
    if (pattern.test(`${args[0]}`)) throw forbidden(code, `${args[0]}`);
    return openSync(...args);
  });
}

function assertNamesOwner(message: string, path: string): void {
  const { mode, uid } = fs.statSync(path);
  const owner = `${path} belongs to user ${uid} and has mode ${(mode & 0o777).toString(8)}.`;
  if (process.platform !== "win32") assertStringIncludes(message, owner);
  assertMatch(message, /read and write access/);
  assertNotMatch(message, GIVES_UP_DATA);
}

Deno.test("a job without Deno's permissions names the flag", { permissions: "none" }, async () => {
  const { logged, stopped } = localJob("/raftfold-forbidden");
  await assertRejects(() => stopped, DiskError, "--allow-read");
  assertEquals(logged.length, 1);
  assertMatch(logged[0], /--allow-read.*--allow-write/);
  assertNotMatch(logged[0], GIVES_UP_DATA);
});

Deno.test("a command without Deno's permissions names the flag", { permissions: "none" }, () => {
  const { message } = left(createDataDir("/raftfold-forbidden", "--data"));
  assertStringIncludes(message, "--allow-write");
  assertNotMatch(message, GIVES_UP_DATA);
});

for (const code of ["EACCES", "EPERM"]) {
  test(`a job that gets ${code} for its log names the owner of the directory`, async () => {
    const dataDir = tempDirectory();
    using _ = forbidding(/log-\d+\.seg/, code);
    const { logged, stopped } = localJob(dataDir);
    const { message } = await assertRejects(() => stopped, StartFailure, "permission denied");
    assertNamesOwner(message, `${dataDir}/local-reports`);
    assertEquals(logged.filter((line) => GIVES_UP_DATA.test(line)), []);
  });
}

test("runOnLeader and replicate name the owner of a directory that they may not use", async () => {
  const options = { id: 1, cluster: ["127.0.0.1:1"], dataDir: tempDirectory() };
  using _ = forbidding(/log-\d+\.seg/, "EACCES");
  for (const start of [() => runOnLeader(options, () => {}), () => replicate(options, (sum: number) => sum, 0)]) {
    const { message, reason } = await assertRejects(start, StartFailure, "Cannot use the disk: permission denied");
    assertEquals(reason.type === "Storage" && reason.error.type, "Failed");
    assertNamesOwner(message, options.dataDir);
  }
});

test("RaftKV names the owner of a database that it may not open", () => {
  const database = `${tempDirectory()}/pairs-1.db`;
  fs.writeFileSync(database, "", { mode: 0o600 });
  assertNamesOwner(storeError(forbidden("EACCES", database)).message, database);
});

test("a local job whose directory is damaged still advises deleting it", async () => {
  const dataDir = tempDirectory();
  const hasRun = Promise.withResolvers<void>();
  const first = startJob({ local: "reports", dataDir }, () => hasRun.resolve());
  await hasRun.promise;
  await first.close();
  fs.writeFileSync(`${dataDir}/local-reports/log-0000000001.seg`, "not a segment".repeat(100));
  const { logged, stopped } = localJob(dataDir);
  await assertRejects(() => stopped, StartFailure);
  assertStringIncludes(logged.join(), "stop all workers and delete it");
});
