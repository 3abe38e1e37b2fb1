/** The `console` blocks of the guides about logs and recordings match the commands' real output. */
import { assertEquals } from "@std/assert";
import { testsThatNeed } from "../support/permissions.ts";
import { ROOT, run } from "../cli/replay/command_line.ts";
import { tempDirectory } from "../support/directory.ts";
import { assertShows } from "./shown_output.ts";

const PAGES = await Promise.all(
  ["guides/debugger", "reference/other-raft-logs"].map((name) =>
    Deno.readTextFile(`${ROOT}/docs/${name}.md`).catch(() => "")
  ),
);

for (const [, command, shown] of PAGES.join("").matchAll(/^```console\n\$ deno task (.*)\n([\s\S]*?)^```$/gm)) {
  testsThatNeed("read", "write")(`the manual shows what "${command}" writes`, async () => {
    const folder = tempDirectory();
    const args = command.split(" ").map((part) =>
      part === "other" ? `${folder}/other` : part.replace(/^tests\//, `${ROOT}/tests/`)
    );
    const { code, err, out } = await run(...args);
    assertEquals([code, err], [shown.includes("violation of Raft") ? 1 : 0, ""]);
    assertShows(shown.trimEnd().split("\n"), out.replaceAll(`${ROOT}/`, "").replaceAll(`${folder}/`, "").split("\n"));
  });
}
