/** Numbered lines keep their findings in the files that real loggers write and rotate. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import pino from "pino";
import roll from "pino-roll";
import winston from "winston";
import { tempDirectory } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";
import { MISTAKES } from "../recorded_runs.ts";
import type { Lines } from "../saved/forms.ts";
import { numberedRun, oneStream } from "./numbered_runs.ts";
import { check, replay } from "./properties.ts";

/** The loggers rotate between writes, so these must not all be in one task. */
async function feed(lines: Lines, logger: { info(line: string): void }): Promise<void> {
  for (const [i, line] of lines.entries()) {
    logger.info(line);
    if (i % 20 === 0) await delay(5, logger.info("Listening on port 80"));
  }
}

function textsIn(folder: string): readonly string[] {
  return [...Deno.readDirSync(folder)].map(({ name }) => Deno.readTextFileSync(`${folder}/${name}`));
}

async function withWinston(lines: Lines, folder: string, format: "json" | "simple"): Promise<void> {
  const logger = winston.createLogger({
    format: winston.format.combine(winston.format.timestamp(), winston.format[format]()),
    transports: [new winston.transports.File({ filename: `${folder}/app.log`, maxsize: 8_000 })],
  });
  // winston can drop the lines that are buffered when it rotates, so each must be in a file before the next is logged.
  const countLines = (): number => textsIn(folder).join("").split("\n").length - 1;
  for (const [i, line] of ["Listening on port 80", ...lines].entries()) {
    logger.info(line);
    await waitFor(`line ${i + 1}`, () => countLines() > i);
  }
  logger.close();
}

const WRITERS: Readonly<Record<string, (lines: Lines, folder: string) => Promise<void>>> = {
  async "pino"(lines, folder) {
    const file = pino.destination({ dest: `${folder}/app.log`, sync: true });
    await feed(lines, pino(file));
    await Promise.all([once(file, "close"), file.end()]);
  },
  async "pino-roll"(lines, folder) {
    const file = await roll({ file: `${folder}/app`, size: "8k" });
    await feed([...lines, "Stopped"], pino(file));
    await waitFor("the last line", () => textsIn(folder).some((text) => text.includes("Stopped")));
    await Promise.all([once(file, "close"), file.end()]);
  },
  "winston's JSON": (lines, folder) => withWinston(lines, folder, "json"),
  "winston's text": (lines, folder) => withWinston(lines, folder, "simple"),
};

for (const [name, write] of Object.entries(WRITERS)) {
  releaseTest(`a correct and a faulty run keep their findings through ${name}`, async () => {
    for (const mistake of [undefined, MISTAKES["forgets its vote"]]) {
      const [lines, folder] = [oneStream(numberedRun(5, { mistake, hasDates: true })), tempDirectory()];
      await write(lines, folder);
      assertGreater(textsIn(folder).length, name === "pino" ? 0 : 1);
      const { reasons, ...result } = await replay(folder);
      assertEquals(result, await check(new Map([[0, lines]])), reasons.join());
      assert(
        mistake === undefined ? result.verdict === "passed" : result.findings.includes("host-rule-2"),
        JSON.stringify(result),
      );
    }
  });
}
