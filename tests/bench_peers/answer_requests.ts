// The side of protocol.ts that the nodes in TypeScript share.
import * as E from "fp-ts/lib/Either.js";
import process from "node:process";
import { createInterface } from "node:readline";
import { load } from "../tools/bench/cluster_load.ts";
import type { LoadAnswer, Request } from "./protocol.ts";

/** Answers the lines of standard input, and then exits. */
export async function answerRequests(
  isLeader: () => boolean,
  propose: (command: [string, string]) => Promise<E.Either<unknown, unknown>>,
): Promise<never> {
  async function write(key: string, value: string | null): Promise<boolean> {
    return E.isRight(await propose([key, value ?? ""]));
  }

  async function answer(request: Request): Promise<boolean | LoadAnswer> {
    if (request.type === "probe") return isLeader() && await write("key0", "v".repeat(64));
    const target = { addresses: [""], pids: [], connect: () => ({ request: write, close: () => {} }) };
    const { failures, rate } = await load(target, { clients: request.callers, seconds: request.seconds, writes: 1 });
    return { rate, failures };
  }

  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await answer(JSON.parse(line))));
  }
  Deno.exit();
}
