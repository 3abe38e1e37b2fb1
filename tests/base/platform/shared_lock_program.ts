// Releases the lock on the given path while a child process has its descriptor, and prints whether it is then free.
import * as O from "fp-ts/lib/Option.js";
import { spawn } from "node:child_process";
import fs from "node:fs";
import { basename } from "node:path";
import process from "node:process";
import { openLock } from "../../../effects/base/platform/lock_file.ts";
import { descriptorsOf } from "../../../effects/base/platform/fallback_lock.ts";

const path = process.argv[2];
const lock = openLock(path, 0o600);
if (O.isNone(lock)) throw new Error("the lock is held from the start");
const [link] = descriptorsOf(process.pid, fs.realpathSync(path));
const child = spawn("sleep", ["60"], { stdio: [Number(basename(link)), "ignore", "ignore"] });
lock.value.release();
console.log(O.isSome(openLock(path, 0o600)) ? "free" : "held");
child.kill();
