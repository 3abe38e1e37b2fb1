// The properties of numbered logs. Each function checks one seed.
import { assert, assertEquals } from "@std/assert";
import { BadInput } from "../../../effects/base/input/bad_input.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { checkFiles, type Files, MISTAKES } from "../recorded_runs.ts";
import {
  ARRAYS,
  COLLECTORS,
  ENCODINGS,
  gzipped,
  type Lines,
  oneOf,
  type Random,
  ROTATIONS,
  timeAt,
  wrapped,
  writeFiles,
} from "../saved/forms.ts";
import {
  numberedRun,
  oneStream,
  perNode,
  type Processes,
  randomFrom,
  type Result,
  resultOf,
  type RunOptions,
  shuffled,
} from "./numbered_runs.ts";
import { view } from "../../../effects/cli/replay/view.ts";
import { scanLog } from "../../../effects/logs/public.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { right } from "../../support/either.ts";

export const LOGGERS: Readonly<Record<string, (line: string, i: number) => string>> = {
  "pino": (msg, i) => JSON.stringify({ level: 30, time: i, pid: 7, msg }),
  "winston": (message, i) => JSON.stringify({ level: "info", message, timestamp: timeAt(i) }),
  "a suffix": (line, i) => `\x1b[32minfo\x1b[39m: ${line} {"timestamp":"${timeAt(i)}"}`,
  "logfmt": (line, i) => `time="${timeAt(i)}" level=info msg=${JSON.stringify(line)} seq=${i}`,
  "a counter": (line, i) => `[#${i}] "raft" { ${line}`,
  "nested records": (msg) => JSON.stringify({ data: [`${JSON.stringify({ msg })}\n`] }),
  "CSV": (line, i) => `${timeAt(i)},"${line.replaceAll('"', '""')}",web-${i % 3}`,
  "XML": (line) => `<out>${line.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll('"', "&quot;")}</out>`,
};

const NAMES: typeof ROTATIONS = {
  ...ROTATIONS,
  "counted upwards": (name, age) => name.replace(".", `${20 - age}.`),
  "dated first": (name, age) => `20270101-00${20 - age}-01-${name}`,
  "meaningless": (name, age) => `x${"qbz"[age - 1]}${name[5]}`,
};

const ORDERS: Readonly<Record<string, (lines: Lines, random: Random) => Lines>> = {
  "sorted": (lines) => lines.toSorted(),
  "reversed": (lines) => lines.toReversed(),
  "shuffled": shuffled,
};

type Logs = ReadonlyMap<number, Lines>;

/** Saves logs in forms that lose no line. Only dates can order a node's processes if their lines are reordered. */
function save(logs: Logs, hasDates: boolean, random: Random): { folder: string; forms: readonly string[] } {
  const forms: string[] = [];
  const choose = <A>(table: Readonly<Record<string, A>>, oneIn: number): A | undefined => {
    const name = oneOf(Object.keys(table), random);
    return random(oneIn) > 0 ? undefined : (forms.push(name), table[name]);
  };
  const reorder = hasDates ? choose(ORDERS, 3) : undefined;
  const [hasRepeats, hasText] = [choose({ repeats: true }, 4), choose({ "other text": true }, 2)];
  const logger = choose(LOGGERS, 2);
  const collector = choose(COLLECTORS, 2);
  const spread = logger || collector ? undefined : choose({
    "jq": (line: string): Lines => JSON.stringify(JSON.parse(line), null, 2).split("\n"),
    "wrapped": (line: string): Lines => wrapped([line], 80),
    "split, with a prefix before each part": (line: string): Lines =>
      wrapped([line], 70).map((part, i) => `0|kv  | ${timeAt(i).slice(0, 19)}: ${part}`),
    "merged into a record": (line: string): Lines => [JSON.stringify({ level: 30, ...JSON.parse(line), pid: 7 })],
  }, 2);
  const [rotate, toArray] = [choose(NAMES, 2), spread ? undefined : choose(ARRAYS, 8)];
  const files = [...logs].flatMap(([node, written]) => {
    const ordered = reorder?.(written, random) ?? written;
    const records = ordered.flatMap((line, i) => [
      ...hasText && random(20) === 0 ? [oneOf(["Listening on port 80", "ok | 1 passed", '{"term":1}'], random)] : [],
      line,
      ...hasRepeats && random(10) === 0 ? [ordered[random(i + 1)]] : [],
    ]).map((line, i) => {
      const logged = logger?.(line, i) ?? line;
      return {
        line,
        saved: collector?.collect(logged, i, node) ?? (line.startsWith("{") ? spread?.(line) : null) ?? [logged],
      };
    });
    // A rotation exactly at a restart leaves a file per process, which has its own test.
    const recorderAt = (i: number): string | undefined => /^\{"raftfold":"(\w+)/.exec(records[i]?.line)?.[1];
    const isWithin = (i: number): boolean =>
      recorderAt(i) !== undefined && [-1, 1].every((d) => recorderAt(i + d) === recorderAt(i));
    const cuts = [...new Set(Array.from({ length: rotate ? 3 : 0 }, () => 3 * random(records.length / 3)))]
      .filter((i) => isWithin(i) || reorder === shuffled).sort((a, b) => a - b)
      .map((i) =>
        records.slice(0, i).flatMap(({ saved }) => saved).length +
        (toArray || !isWithin(i) ? 0 : random(records[i].saved.length))
      );
    const lines = records.flatMap(({ saved }) => saved);
    return [0, ...cuts].map((start, i): readonly [string, Uint8Array] => {
      const part = lines.slice(start, cuts[i]);
      const shown = toArray?.(part) ?? part;
      const bytes = (choose(ENCODINGS, 3) ?? ENCODINGS["UTF-8"])(shown, random(shown.length + 1));
      const name = i === cuts.length ? `node-${node}.log` : rotate!(`node-${node}.log`, cuts.length - i);
      return choose({ gzip: true }, 8) ? [`${name}.gz`, gzipped(bytes)] : [name, bytes];
    });
  });
  return { folder: writeFiles(tempDirectory(), files), forms: [...new Set(forms)] };
}

export async function replay(...paths: readonly string[]): Promise<Result & { readonly reasons: readonly string[] }> {
  const { error, ...report } = JSON.parse((await run("replay", "--json", ...paths)).out);
  if (error !== undefined) return { verdict: "refused", findings: [], reasons: [error.message] };
  return { ...resultOf([report]), reasons: report.incompleteBecause ?? [] };
}

function filesOf(logs: Logs): Files {
  return new Map([...logs].map(([id, lines]) => [`node-${id}`, lines.join("\n")]));
}

export async function check(logs: Logs): Promise<Result> {
  try {
    return resultOf(await checkFiles(filesOf(logs)));
  } catch (error) {
    if (error instanceof BadInput) return { verdict: "refused", findings: [] };
    throw error;
  }
}

/** Recording a run takes longer than checking it. */
const SEEDS_PER_RUN = 16;

interface Scenario {
  readonly options: RunOptions;
  /** Two if two tests share their output. */
  readonly runs: (change?: RunOptions) => readonly Processes[];
  readonly logsOf: (runs: readonly Processes[]) => Logs;
  readonly label: string;
}

export function scenarioOf(seed: number, random: Random, isFaulty: boolean, maxRuns: number = 2): Scenario {
  const first = Math.ceil(seed / SEEDS_PER_RUN);
  const name = Object.keys(MISTAKES)[first % 5];
  const options = {
    mistake: isFaulty ? MISTAKES[name] : undefined,
    hasDates: first % 7 > 1,
    isShared: random(5) === 0,
  };
  // With an even seed, the nodes may start from a snapshot, which the join takes for a restart of the first run.
  const seeds = [first, (first + 5_001) | 1].slice(0, random(4) === 0 ? maxRuns : 1);
  const isOneStream = seeds.length > 1 || random(3) === 0;
  return {
    options,
    runs: (change) => seeds.map((one, position) => numberedRun(one, { ...options, position, ...change })),
    logsOf: (runs) => isOneStream ? new Map([[0, runs.flatMap(oneStream)]]) : perNode(runs.flat()),
    label: `seed ${seed} ${JSON.stringify({ ...options, mistake: isFaulty && name, seeds, isOneStream })}`,
  };
}

/** Any form that loses no line has exactly the findings and the verdict of the clean log. Returns that verdict. */
export async function checkLosslessForm(seed: number): Promise<string> {
  const random = randomFrom(seed);
  const { label, logsOf, options, runs } = scenarioOf(seed, random, seed % 2 === 1);
  const logs = logsOf(runs());
  const { folder, forms } = save(logs, options.hasDates === true, random);
  const [{ reasons, ...result }, clean] = [await replay(folder), await check(logs)];
  assertEquals(result, clean, `${label}: ${forms.join(", ")}: ${reasons}`);
  return clean.verdict;
}

/** Numbering all processes, or only some, changes no finding. */
export async function checkAgainstUnnumbered(seed: number): Promise<void> {
  const random = randomFrom(seed);
  const { label, options, runs } = scenarioOf(seed * SEEDS_PER_RUN, random, seed % 4 > 0, 1);
  const resultWith = async (isNumbered: () => boolean): Promise<Result> => {
    const reports = await checkFiles(filesOf(perNode(runs({ isNumbered }).flat())));
    // An altered message may look like one from a lost end, for which numbered lines get no hints about progress.
    const isCompared = ({ kind }: { readonly kind: string }): boolean =>
      !options.mistake?.receive || /^host-rule-[^6]/.test(kind);
    return resultOf(reports.map((one) => ({ ...one, hints: one.hints.filter(isCompared) })));
  };
  const expected = await resultWith(() => false);
  assertEquals(await resultWith(() => true), expected, label);
  assertEquals(await resultWith(() => random(2) === 0), expected, `${label}, mixed`);
}

/** Each replaces the lines that a process loses by "". */
export const LOSSES: Readonly<Record<string, (lines: Lines, random: Random) => Lines>> = {
  "the start": (lines, random) => [...lines].fill("", 0, random(lines.length)),
  "the end": (lines, random) => [...lines].fill("", random(lines.length)),
  "the last lines": (lines, random) => [...lines].fill("", -1 - random(8)),
  "the process": (lines) => lines.map(() => ""),
  "a stretch": (lines, random) => {
    const start = random(lines.length);
    return [...lines].fill("", start, start + 1 + random(30));
  },
  "single lines": (lines, random) => lines.map((line) => random(40) === 0 ? "" : line),
  "one type": (lines, random) => {
    const type = oneOf(["Tick", "Persisted", "Applied", "RequestVote"], random);
    return lines.map((line) => line.includes(`"type":"${type}"`) ? "" : line);
  },
  "a digit": (lines, random) => lines.map((line) => random(30) === 0 ? line.replace(/"term":/, "$&1") : line),
  "half a line": (lines, random) => lines.map((line) => random(40) === 0 ? line.slice(0, 45 + random(9)) : line),
};

export function withLosses(
  whole: readonly Processes[],
  random: Random,
): { runs: readonly Processes[]; names: readonly string[] } {
  const names = Array.from({ length: 1 + random(2) }, () => oneOf(Object.keys(LOSSES), random));
  const oneIn = whole[0].length === 1 ? 1 : 1 + random(4);
  const runs = whole.map((processes) =>
    processes.map((one) => random(oneIn) > 0 ? one : { ...one, lines: LOSSES[oneOf(names, random)](one.lines, random) })
  );
  return { runs, names };
}

/** Lost lines accuse no correct host, and no log passes whose numbers show a loss. Returns the verdict. */
export async function checkLoss(seed: number): Promise<string> {
  const random = randomFrom(seed);
  const isFaulty = seed % 4 === 1;
  const { label, logsOf, runs: record } = scenarioOf(seed, random, isFaulty);
  const whole = record();
  const { names, runs } = withLosses(whole, random);
  const isShuffled = random(6) === 0;
  const kept = [...logsOf(runs)].map(([id, lines]) =>
    [id, (isShuffled ? shuffled(lines, random) : lines).filter(Boolean)] as const
  );
  const result = await check(new Map(kept));
  const context = `${label} without ${names.join(", ")}${isShuffled ? ", shuffled" : ""}: ${JSON.stringify(result)}`;
  const isShown = runs.flat().some(({ lines }, i) =>
    lines.slice(0, lines.findLastIndex(Boolean) + 1).some((line, at) => line !== whole.flat()[i].lines[at])
  );
  assert(!isShown || result.verdict !== "passed", context);
  const written = new Set(whole.flatMap(oneStream).filter((line) => /^.{30,70}"message":/.test(line)));
  assert(result.verdict !== "refused" || !runs.flatMap(oneStream).some((line) => written.has(line)), context);
  if (isFaulty || (result.verdict !== "failed" && result.findings.length === 0)) return result.verdict;
  // The simulated hosts skip ticks and lose messages, for which even the whole log may get a hint.
  const clean = await Promise.all(whole.map((one) => check(logsOf([one]))));
  const added = result.findings.filter((one) => !clean.some(({ findings }) => findings.includes(one)));
  assert(result.verdict !== "failed" && added.length === 0, context);
  return result.verdict;
}

/** The number of steps, and the restarts, of a log. */
function outlineOf(text: string): { readonly steps: number; readonly restarts: number } {
  const steps = right(scanLog(text));
  return { steps: steps.length, restarts: steps.filter(({ followsRestart }) => followsRestart).length };
}

/** The other commands read numbered lines, write no numbers, and turn no gap into a restart. Returns the verdict. */
export async function checkCommands(seed: number): Promise<string> {
  const random = randomFrom(seed);
  const isFaulty = seed % 2 === 1;
  const { label, options, runs } = scenarioOf(seed * SEEDS_PER_RUN / 4, random, isFaulty, 1);
  const lose = LOSSES[oneOf(["a stretch", "the start"], random)];
  const processes = runs()[0].map((one) =>
    seed % 4 < 3 && one.lines.length > 80 ? { ...one, lines: lose(one.lines, random) } : one
  );
  const written = oneStream(processes).filter(Boolean).map(LOGGERS.pino);
  const lines = options.hasDates ? shuffled(written, random) : written;
  const [logs, copy] = [writeFiles(tempDirectory(), [["app.log", lines]]), `${tempDirectory()}/copy.jsonl`];
  const original = await replay(logs);
  const blamed = ({ findings }: Result): readonly string[] =>
    findings.filter((one) => /^host-rule-[^6]|^two-/.test(one));
  const succeeds = async (...args: readonly string[]): Promise<string> => {
    const { code, err, out } = await run(...args);
    assertEquals(code, 0, `${label}: ${args[0]}: ${err}${out}`);
    return out;
  };
  const explained = JSON.parse((await run("explain", logs, "--json")).out);
  assertEquals(resultOf([explained]).findings, original.findings, `${label}: explain`);
  await succeeds("diff", logs, logs);
  const viewing = { files: [logs], run: undefined, port: 0, open: false, follow: false, json: false };
  assertEquals(await view(viewing, new CapturedOutput(), AbortSignal.abort()), 0);
  const outline = outlineOf(lines.join("\n"));
  for (const command of [["export", logs], ["fork", logs, "--at", "5"]]) {
    await succeeds(...command, "--to", "log", "--out", copy);
    const [text, result, context] = [Deno.readTextFileSync(copy), await replay(copy), `${label}: ${command[0]}`];
    assert(!text.includes('"raftfold"'), context);
    assert(isFaulty || (result.verdict !== "failed" && blamed(result).length === 0), `${context}: ${result.findings}`);
    assertEquals(outlineOf(text), outline, context);
  }
  if (blamed(original).length === 0) return original.verdict;
  const { files } = JSON.parse(await succeeds("shrink", logs, "--tries", "30", "--json", "--out", copy));
  assert(files.every((file: string) => !Deno.readTextFileSync(file).includes('"raftfold"')), label);
  assert((await replay(...files)).findings.some((one) => original.findings.includes(one)), `${label}: shrink`);
  return "shrunk";
}
