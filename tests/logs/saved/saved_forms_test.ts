/**
 * A log gets the verdict of the clean one in any combination of saved forms, or is called incomplete with the file and
 * the cause. No correct run fails.
 */
import { assert, assertEquals, assertGreater, assertLessOrEqual } from "@std/assert";
import { groupBy } from "../../../effects/base/group_by.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { PRINTERS, runOf } from "../foreign/printed_runs.ts";
import { Processes } from "../processes.ts";
import { filePerNode, MISTAKES, recordRun } from "../recorded_runs.ts";
import {
  ARRAYS,
  COLLECTORS,
  ENCODINGS,
  gzipped,
  type Lines,
  oneOf,
  type Random,
  ROTATIONS,
  wrapped,
  writeFiles,
} from "./forms.ts";

/** The lines of each node, or of all nodes under the id 0. */
type Logs = ReadonlyMap<number, Lines>;

const FOREIGN_LOSSES = [
  "the oldest file",
  "a later file",
  "lines at a rotation",
  "the contents of a log",
  "wrapping",
] as const;
/** Only the steps of `recordLog` can show the others. */
const LOSSES = [...FOREIGN_LOSSES, "reports at a rotation", "lines in a collector"] as const;

type Loss = typeof LOSSES[number];

/** These collectors keep every line, unless they are told otherwise. */
const LOSSLESS = /^json-file|^Kubernetes/;

interface Saved {
  /** The same lines in plain files. */
  readonly clean: ReadonlyMap<string, Lines>;
  readonly files: ReadonlyMap<string, Uint8Array>;
  /** The lines of which a part is in a lost file, or was lost at a rotation. */
  readonly lostLines: ReadonlySet<string>;
  readonly forms: readonly string[];
  readonly loss: Loss | null;
  /** Whether the collector may have replaced a character. */
  readonly mayBeDamaged: boolean;
  /** Whether a file begins with the header of a restart. Its name does not prove that it continues the one before. */
  readonly beginsWithRestart: boolean;
}

function randomFrom(seed: number): Random {
  const { next } = seededRandom(seed);
  return (limit) => Math.floor(next() * limit);
}

/** Mixes the lists, and keeps the order of each. */
function interleaved(lists: readonly (readonly Lines[])[], random: Random): Lines {
  const open = lists.map((list) => list.toReversed());
  const mixed: string[] = [];
  for (let some = open; (some = some.filter(({ length }) => length > 0)).length > 0;) {
    mixed.push(...oneOf(some, random).pop()!);
  }
  return mixed;
}

function save(logs: Logs, extension: string, random: Random, losses: readonly Loss[] = LOSSES): Saved {
  const forms = new Set<string>();
  const choose = <A>(table: Readonly<Record<string, A>>, oneIn: number): A | undefined => {
    const name = oneOf(Object.keys(table), random);
    if (random(oneIn) > 0) return undefined;
    forms.add(name);
    return table[name];
  };
  const loss = random(3) === 0 ? oneOf(losses, random) : null;
  const collectors = Object.entries(COLLECTORS).filter(([name]) =>
    loss !== "lines in a collector" || !LOSSLESS.test(name)
  );
  const collector = choose(Object.fromEntries(collectors), loss === "lines in a collector" ? 1 : 2);
  // A rate limit drops whole lines, of all nodes at about the same time.
  const [dropStart, dropCount] = [random(100) / 100, loss === "lines in a collector" ? 1 + random(20) : 0];
  const paint = choose({ colors: (line: string) => `\x1b[32m${line}\x1b[0m` }, 6) ?? String;
  const collected = [...logs].map(([node, lines]) =>
    lines.map((line, i) => collector?.collect(paint(line), i, node) ?? [paint(line)])
      .toSpliced(1 + Math.floor(dropStart * lines.length), random(dropCount + 1))
  );
  // In another implementation's log, only a known collector's prefix says whose line it is, as the manual states.
  const namesSource = collector?.namesSource === true && (losses !== FOREIGN_LOSSES || !forms.has("a process manager"));
  const isOneFile = logs.size > 1 && namesSource && choose({ "one file": true }, 2) === true;
  const nameOf = choose({ "Kubernetes' directories": (node: number) => `default_raft-${node}/raft/0.log` }, 8) ??
    ((node: number) => `node-${node}${extension}`);
  const names = isOneFile ? [`all${extension}`] : [...logs.keys()].map(nameOf);
  const texts = isOneFile ? [interleaved(collected, random)] : collected.map((lines) => lines.flat());
  const { olddir: _, ...inPlace } = ROTATIONS;
  const rotate = choose(
    names[0].includes("/") ? inPlace : ROTATIONS,
    loss === null || !/file|rotation|contents/.test(loss) ? 2 : 1,
  );
  const isText = !collector?.writesBytes || texts.flat().every((line) => line.isWellFormed());
  const toArray = loss === "wrapping" || !isText ? undefined : choose(ARRAYS, 6);
  const overlap = rotate !== undefined && loss === null && toArray === undefined &&
      choose({ "repeated lines": 1 + random(20) }, 4) || 0;
  const victim = random(texts.length);
  const files = new Map<string, Uint8Array>();
  const lostParts = new Set<string>();
  let beginsWithRestart = false;
  texts.forEach((whole, i) => {
    const lines = loss === "wrapping" ? wrapped(whole, oneOf([80, 120], random)) : whole;
    const reports = lines.flatMap((line, at) =>
      loss === "reports at a rotation" && line.includes("Persisted") ? at : []
    );
    const cut = (): number => reports.length > 0 ? oneOf(reports, random) : random(lines.length + 1);
    const cuts = Array.from({ length: rotate === undefined ? 0 : 1 + random(3) }, cut);
    const parts = [0, ...cuts.sort((a, b) => a - b)].map((start, at) => lines.slice(start, cuts[at]));
    const own = i === victim ? loss : null;
    const lost = own === "the oldest file" ? 0 : 1 + random(Math.max(1, parts.length - 2));
    parts.forEach((part, at) => {
      const age = parts.length - 1 - at;
      if (at === lost && age > 0 && (own === "the oldest file" || own === "a later file")) {
        return part.forEach((line) => lostParts.add(line));
      }
      const dropped = own === "the contents of a log"
        ? Infinity
        : own === "lines at a rotation" && at === lost
        ? 1 + random(4)
        : Number(own === "reports at a rotation" && at > 0);
      for (const line of part.slice(0, dropped)) lostParts.add(line);
      // A file that began with a repeated header would be a log of its own.
      const repeated = at === 0 || overlap === 0 ? [] : parts[at - 1].slice(1).slice(-overlap);
      const kept = [...repeated[0]?.includes("version") ? [] : repeated, ...part.slice(dropped)];
      beginsWithRestart ||= kept[0] !== lines[0] || cuts[at - 1] > 0
        ? /^(?:.\[32m)?\{"version"/.test(kept[0] ?? "")
        : false;
      const shown = kept.length === 0 ? kept : toArray?.(kept) ?? kept;
      const encode = isText ? choose(ENCODINGS, 2) : undefined;
      const bytes = (encode ?? ENCODINGS["UTF-8"])(shown, random(shown.length + 1));
      const isCompressed = age > 0 && choose({ gzip: true }, 3);
      const name = age === 0 ? names[i] : rotate!(names[i], age);
      files.set(isCompressed ? `${name}.gz` : name, isCompressed ? gzipped(bytes) : bytes);
    });
  });
  const cleanTexts = isOneFile ? [[...logs.values()].flat()] : [...logs.values()];
  const clean = new Map(names.map((name, i) => [name.replaceAll("/", "-"), cleanTexts[i]]));
  const lostLines = new Set(
    [...logs.values()].flatMap((lines, i) =>
      lines.filter((_, at) => collected[i][at]?.some((one) => lostParts.has(one)))
    ),
  );
  return {
    clean,
    files,
    lostLines,
    forms: [...forms],
    loss,
    beginsWithRestart,
    mayBeDamaged: collector?.damagesText === true,
  };
}

interface Result {
  readonly verdict: "passed" | "failed" | "incomplete" | "refused";
  /** The broken rules, and the hints about the host. */
  readonly findings: readonly string[];
  readonly reasons: readonly string[];
}

async function replay(files: Iterable<readonly [string, Uint8Array | Lines]>): Promise<Result & { folder: string }> {
  const folder = writeFiles(tempDirectory(), files);
  const { code, out } = await run("replay", "--json", folder);
  const { causes = [], error, hints = [], incompleteBecause = [], verdict, violations = [] } = JSON.parse(out);
  if (error !== undefined) return { folder, verdict: "refused", findings: [], reasons: [error.message] };
  assertEquals(code, causes.some((cause: string) => cause !== "limited-format") ? 1 : 0);
  const names = [...violations, ...hints].map(({ kind, rule }) => rule ?? kind);
  const findings = [...new Set(names.filter((name, i) => i < violations.length || name.startsWith("host-rule")))];
  return { folder, verdict, findings: findings.sort(), reasons: incompleteBecause };
}

/** Returns null if the saved form has changed nothing, and otherwise why the check is incomplete. */
async function compare(saved: Saved, isCorrect: boolean, label: string, isForeign = false): Promise<string | null> {
  const [clean, result] = [await replay(saved.clean), await replay(saved.files)];
  const context = `${label}: ${[...saved.forms, saved.loss ?? "no loss"].join(", ")}: ${JSON.stringify(result)}`;
  // The simulated hosts skip ticks, for which even the clean log of a correct run may get a hint.
  const added = result.findings.filter((one) => !clean.findings.includes(one));
  assert(
    !isCorrect || ((result.verdict !== "failed" || result.findings.join() === "host-rule-6") && added.length === 0),
    context,
  );
  if (result.verdict === clean.verdict && result.findings.join() === clean.findings.join()) return null;
  if (result.verdict === "passed" && saved.lostLines.size > 0 && isForeign) {
    // Nothing shows that a message is missing whose answer is missing too.
    const rest = [...saved.clean].map(([name, lines]) =>
      [name, lines.filter((one) => !saved.lostLines.has(one))] as const
    );
    assertEquals((await replay(rest)).verdict, "passed", context);
    return "the violation was in the lost lines";
  }
  const namesFile = result.reasons.some((reason) => reason.includes(result.folder));
  assert(
    result.verdict !== "passed" && (namesFile || result.verdict === clean.verdict),
    `${context}, not ${JSON.stringify(clean)}`,
  );
  return result.reasons.join(" ");
}

/** A short run also has the later seeds that have found a fault. */
const SEEDS = [...new Set([183, 185, 247, 250, ...Array.from({ length: times(600, 26) }, (_, i) => i + 1)])];

releaseTest("a log of recordLog keeps its verdict in every form that loses no line", async () => {
  const counts = { runs: 0, weakened: 0, ambiguous: 0, relayed: 0 };
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    const mistake = seed % 2 === 0 ? undefined : oneOf(Object.values(MISTAKES), random);
    const recorded = recordRun(1 + random(400), mistake);
    const byNode = [...filePerNode(recorded)].map(([name, text]) =>
      [Number(name.slice(5)), text.trim().split("\n")] as const
    );
    const logs = new Map(random(4) === 0 ? [[0, recorded.shared]] : byNode);
    const saved = save(logs, oneOf([".jsonl", ".log"], random), random);
    counts.runs++;
    const reasons = await compare(saved, mistake === undefined, `seed ${seed}`);
    if (reasons === null) continue;
    // A collector may have dropped a line, which looks like some mistakes.
    if (saved.loss === null && mistake !== undefined && reasons.includes("has passed a collector")) {
      counts.relayed++;
      continue;
    }
    const isAmbiguous = saved.beginsWithRestart || reasons.includes("A mistake of the host can look the same");
    assert(saved.loss !== null || isAmbiguous, `seed ${seed}: ${saved.forms} has changed the verdict: ${reasons}`);
    counts[saved.loss === null ? "ambiguous" : "weakened"]++;
  }
  assertGreater(counts.weakened, 0, "some forms must lose lines");
  assertLessOrEqual(counts.relayed, counts.runs / 20, "a collector must rarely excuse a mistake");
  assertLessOrEqual(counts.ambiguous, counts.runs / 50, "a rotation must rarely look like something else");
});

landingTest("long commands and their characters survive each form that keeps their bytes", async () => {
  for (const seed of SEEDS.slice(0, times(300, 12))) {
    const random = randomFrom(seed);
    const commands = ["a", "é", "x".repeat(random(6)) + "é€x".repeat(3_000), "b", "c"];
    const { files } = new Processes().lead(1, ...commands);
    const logs = new Map([...files.values()].map((text, i) => [i + 1, text.trim().split("\n")]));
    const saved = save(logs, ".log", random, ["reports at a rotation", "lines in a collector"]);
    const reasons = await compare(saved, true, `seed ${seed}`);
    const isExplained = saved.loss !== null || (saved.mayBeDamaged && reasons?.includes("within a character"));
    assert(reasons === null || isExplained, `seed ${seed}: ${saved.forms} has changed the verdict: ${reasons}`);
  }
});

/** A node sends a copy of the leader's last message. */
function withSecondLeader({ native, steps }: Awaited<ReturnType<typeof runOf>>): Awaited<ReturnType<typeof runOf>> {
  const at = steps.findLastIndex(({ message }) => message.type === "Append");
  const { message } = steps[at];
  assert(message.type === "Append", message.type);
  const copy = { ...steps[at], message: { ...message, from: 6 - message.from - message.to } };
  return { native, steps: steps.toSpliced(at + 1, 0, copy) };
}

const FOREIGN = [
  "TinyKV's %+v",
  "etcd's JSON",
  "protobuf text",
  "calls in JSON",
  "calls in %+v",
  "Maelstrom's messages",
];

releaseTest("another Raft's log keeps its verdict, or is called incomplete", async () => {
  const counts = { runs: 0, weakened: 0 };
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    const [correct, format] = [await runOf(random(40)), oneOf(FOREIGN, random)];
    const printed = seed % 2 === 0 ? correct : withSecondLeader(correct);
    const isPerNode = random(3) === 0 && !format.startsWith("Maelstrom");
    const byNode = groupBy(printed.steps, ({ after }) => isPerNode ? after.id : 0);
    const logs = new Map([...byNode].map(([node, steps]) => [node, PRINTERS[format].print({ ...printed, steps })]));
    const saved = save(logs, ".log", random, FOREIGN_LOSSES);
    const isWeakened = await compare(saved, printed === correct, `seed ${seed}, ${format}`, true) !== null;
    counts.runs += Number(saved.loss === null);
    counts.weakened += Number(isWeakened && saved.loss === null);
  }
  assertLessOrEqual(counts.weakened, counts.runs / 10, "a form that loses no line must rarely weaken the check");
});

releaseTest("shrink reduces a log in every form in which replay finds a fault", async () => {
  const failures: string[] = [];
  let count = 0;
  for (const seed of SEEDS.slice(0, 160)) {
    const random = randomFrom(seed);
    const isForeign = seed % 2 === 0;
    const texts = isForeign
      ? [PRINTERS[oneOf(FOREIGN, random)].print(withSecondLeader(await runOf(random(40))))]
      : [...filePerNode(recordRun(1 + random(400), oneOf(Object.values(MISTAKES), random))).values()]
        .map((text) => text.trim().split("\n"));
    const logs = new Map(texts.map((lines, i) => [isForeign ? 0 : i + 1, lines]));
    const { files, forms, loss } = save(logs, ".log", random, isForeign ? FOREIGN_LOSSES : LOSSES);
    const original = await replay(files);
    if (original.findings.length === 0) continue;
    count++;
    const { out } = await run("shrink", original.folder, "--json", "--out", `${tempDirectory()}/small`);
    const { error, files: names = [] } = JSON.parse(out);
    const written: Lines[] = names.map((name: string) => Deno.readTextFileSync(name).trimEnd().split("\n"));
    const { findings } = await replay(written.map((lines, i) => [`small-${i + 1}.log`, lines]));
    const isAlike = findings.length > 0 && findings.every((one) => original.findings.includes(one));
    const chars = written.flat().join().length;
    if (isAlike && chars <= (isForeign ? 3_000 : 30_000)) continue;
    failures.push(`seed ${seed}, ${forms}, ${loss}: ${error?.message ?? `${findings} in ${chars} characters`}`);
  }
  assertEquals(failures, []);
  assertGreater(count, 10, "the faults must show in some runs");
});
