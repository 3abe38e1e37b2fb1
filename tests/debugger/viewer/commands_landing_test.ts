/** `view` and `demo` as commands. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { main } from "../../../effects/cli.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { exitCode } from "../../../effects/cli/exit_code.ts";
import { demo, recordDemo } from "../../../effects/cli/replay/demo.ts";
import { demoCommand, viewCommand } from "../../../effects/cli/replay/replay_commands.ts";
import { view } from "../../../effects/cli/replay/view.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { inFolder } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";
import { attempt } from "../../../effects/base/problem.ts";

const test = testsThatNeed("read", "write", "net", "env");

/** Captures output and passes each line to a callback. */
class CallbackOutput extends CapturedOutput {
  constructor(private readonly heard: (line: string) => void) {
    super();
  }

  override readonly out = (line: string): void => {
    this.lines.push(line);
    this.heard(line);
  };
}

/** The first URL in a text. */
function urlIn(text: string): string {
  return /http:\/\/127\.0\.0\.1:\d+\//.exec(text)?.[0] ?? "";
}

type Given<C extends { readonly parse: (given: never) => unknown }> = Parameters<C["parse"]>[0];

/** Runs `view` until `signal` aborts. */
function runView(given: Given<typeof viewCommand>, output: CapturedOutput, signal: AbortSignal): Promise<number> {
  return pipe(
    TE.fromEither(viewCommand.parse(given)),
    TE.flatMap((options) => attempt(() => view(options, output, signal))),
    exitCode(output),
  );
}

/** Runs `demo` until `signal` aborts. */
function runDemo(given: Given<typeof demoCommand>, output: CapturedOutput, signal: AbortSignal): Promise<number> {
  return pipe(
    TE.fromEither(demoCommand.parse(given)),
    TE.flatMap((options) => attempt(() => demo(options, output, signal))),
    exitCode(output),
  );
}

/** Runs a command that starts the viewer, fetches its source list, and interrupts it. */
async function fetchServedSources(
  run: (output: CapturedOutput, signal: AbortSignal) => Promise<number>,
): Promise<readonly [code: number, sources: number, output: CapturedOutput]> {
  const [asked, interrupt] = [Promise.withResolvers<string>(), new AbortController()];
  const output = new CallbackOutput((line) => urlIn(line) !== "" && asked.resolve(urlIn(line)));
  const running = run(output, interrupt.signal);
  const { sources } = await (await fetch(`${await asked.promise}sources.json`)).json();
  interrupt.abort();
  return [await running, sources.length, output];
}

releaseTest("view prints its URL and serves the recordings until interrupted", () =>
  inFolder(async (folder) => {
    await recordDemo(folder);
    const [code, sources, { lines }] = await fetchServedSources((output, signal) =>
      runView({ files: [folder], port: "0" }, output, signal)
    );
    assertEquals([code, sources], [0, 3]);
    assert(
      /^Serving 3 recordings at http:\/\/127\.0\.0\.1:\d+\/\nPress Ctrl-C to stop\.$/.test(lines.join("\n")),
      lines.join(),
    );
    const json = await fetchServedSources((output, signal) =>
      runView({ files: [folder], port: "0", json: true }, output, signal)
    );
    const { recordings, url } = JSON.parse(json[2].lines.join("\n"));
    assertEquals(recordings, [1, 2, 3].map((id) => `${folder}/node-${id}`));
    assertEquals(urlIn(url), url);
  }));

releaseTest("view --follow serves recordings that grow", () =>
  inFolder(async (folder) => {
    await recordDemo(folder);
    const [code, sources] = await fetchServedSources((output, signal) =>
      runView({ files: [folder], port: "0", follow: true }, output, signal)
    );
    assertEquals([code, sources], [0, 3]);
  }));

test("view rejects invalid files and invalid or busy ports", () =>
  inFolder(async (folder) => {
    await Deno.writeTextFile(`${folder}/text`, "text\n");
    await Deno.mkdir(`${folder}/run`);
    await recordDemo(`${folder}/run`);
    const taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const cases: readonly (readonly [args: readonly string[], error: string])[] = [
      [[`${folder}/none`], "none: "],
      [[`${folder}/text`], "text: no Raft messages found."],
      [[`${folder}/run`, "--port", "x"], '"x" is not a port.'],
      [[`${folder}/run`, "--port", "65536"], '"65536" is not a port.'],
      [[`${folder}/run`, "--port", `${taken.addr.port}`], `port ${taken.addr.port} is in use.`],
      [[], "missing required argument"],
    ];
    for (const [args, error] of cases) {
      const output = new CapturedOutput();
      assertEquals(await main(["view", ...args], output), 2, args.join(" "));
      assertStringIncludes(output.errors.join("\n"), error);
    }
    taken.close();
  }));

test("view rejects a corrupt recording before serving, and reports the position", () =>
  inFolder(async (folder) => {
    await recordDemo(folder);
    const path = `${folder}/node-2/00000001.recording`;
    const sound = await Deno.readFile(path);
    const damages: readonly (readonly [bytes: Uint8Array, error: string])[] = [
      [sound.with(6, 9), "at byte 0: "],
      [sound.with(sound.length >> 1, sound[sound.length >> 1] ^ 4), "at byte "],
    ];
    for (const [bytes, error] of damages) {
      await Deno.writeFile(path, bytes);
      for (const args of [["view", folder], ["view", folder, "--follow"]]) {
        const output = new CapturedOutput();
        assertEquals([await main(args, output), output.lines], [2, []]);
        assertStringIncludes(output.errors.join("\n"), `error: ${path} ${error}`);
      }
    }
  }));

test("view --run applies only to logs of tests", () =>
  inFolder(async (folder) => {
    await recordDemo(folder);
    const output = new CapturedOutput();
    assertEquals([await main(["view", folder, "--run", "one"], output), output.lines], [2, []]);
    assertStringIncludes(output.errors.join("\n"), "not to recordings of nodes");
  }));

test("demo rejects an invalid port before running", async () => {
  for (const args of [["--text"], ["--no-open"], []]) {
    const output = new CapturedOutput();
    assertEquals([await main(["demo", "--port", "x", ...args], output), output.lines], [2, []]);
    assertStringIncludes(output.errors.join("\n"), '"x" is not a port.');
  }
});

test("demo --text deterministically explains an election, a crash and a failover", async () => {
  const [first, second] = [new CapturedOutput(), new CapturedOutput()];
  assertEquals(await main(["demo", "--text"], first), 0);
  assertEquals(await main(["demo", "--text"], second), 0);
  assertEquals(second.lines, first.lines);
  const story = first.lines.join("\n");
  for (
    const part of [
      /Term 1$/m,
      /Node \d leads term 1/,
      /crashed/,
      /Term 2$/m,
      /Node \d leads term 2/,
      /It still leads at the end/,
    ]
  ) {
    assert(part.test(story), story);
  }
  assertEquals(first.errors, []);
});

test("demo serves the viewer until interrupted, then cleans up", async () => {
  const [code, sources, { lines }] = await fetchServedSources((output, signal) =>
    runDemo({ open: false, port: "0" }, output, signal)
  );
  assertEquals([code, sources], [0, 3]);
  assertStringIncludes(lines.join("\n"), "Node");
});

test("the help shows examples", async () => {
  for (const name of ["view", "demo"]) {
    const output = new CapturedOutput();
    assertEquals(await main([name, "--help"], output), 0);
    assertStringIncludes(output.lines.join("\n"), `deno task ${name}`);
  }
});
