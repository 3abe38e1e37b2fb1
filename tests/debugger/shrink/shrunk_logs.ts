// Runs `shrink` without a property, and asserts what it promises about every result.
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { type LogReport, Message, scanLog } from "../../../effects/logs/public.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { type Files, saved } from "../../logs/recorded_runs.ts";

export type Found = Pick<LogReport, "hints" | "violations">;

export interface Shrunk extends Found {
  readonly text: string;
  readonly lines: number;
  readonly test: "log" | "fuzz" | "none";
  readonly original: Found;
}

export function hostHintOf({ hints }: Found): Found["hints"][number] | undefined {
  return hints.find(({ kind }) => kind.startsWith("host-rule-"));
}

/** Null if `replay` finds nothing to keep. */
export async function shrunk(files: Files, label: string, ...options: readonly string[]): Promise<Shrunk | null> {
  const [logs, out] = [saved(files), `${tempDirectory()}/small`];
  const original: Found = JSON.parse((await run("replay", logs, "--json")).out);
  const { code, err, out: json } = await run("shrink", logs, "--out", out, "--json", ...options);
  const isFailing = original.violations.length > 0 || hostHintOf(original) !== undefined;
  assertEquals(code, isFailing ? 0 : 1, `${label}: ${err}`);
  if (!isFailing) {
    assertStringIncludes(err, "so test your storage with checkStorage", label);
    assertStringIncludes(err, "your state machine with checkMachine", label);
    assertStringIncludes(err, "what readHistory returns", label);
    return null;
  }

  const { files: [file], lines, test } = JSON.parse(json);
  const found: Found = JSON.parse((await run("replay", file, "--json")).out);
  const nodeAndRule = (
    one: Found,
  ): unknown => [hostHintOf(one)?.kind, /node \d+/.exec(hostHintOf(one)?.message ?? "")?.[0]];
  assertEquals(found.violations.at(0)?.rule, original.violations.at(0)?.rule, label);
  assertEquals(nodeAndRule(found), nodeAndRule(original), label);
  const kindsOf = ({ hints, violations }: Found) =>
    new Set([...violations.map(({ rule }) => rule), ...hints.map(({ kind }) => kind)]);
  assertEquals([...kindsOf(found).difference(kindsOf(original))], [], label);
  return { ...found, text: Deno.readTextFileSync(file), lines, test, original };
}

export function assertOnlySentMessages(log: string, label: string): void {
  const sent = new Set<string>();
  const keyOf = (message: Message): string => JSON.stringify(Message.encode(message));
  for (const { line, message, outbox } of right(scanLog(log))) {
    assert(!isFromPeer(message) || sent.has(keyOf(message)), `${label}: the message on line ${line} was never sent`);
    forEachSent(outbox, (one) => sent.add(keyOf(one)));
  }
}
