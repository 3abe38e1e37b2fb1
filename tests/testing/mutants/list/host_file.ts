// Mutants of `openFileStorage`: one for each of its rules.
import type { Mutant } from "../mutant.ts";
import { caughtBy } from "./host.ts";

const MODEL = caughtBy("no operator and no power failure", "file/model_landing_test.ts");

export const HOST_FILE: readonly Mutant[] = [
  {
    name: "file-acknowledges-after-replacement",
    description: "An append to a file that another has replaced is acknowledged.",
    file: "effects/host/file/file_storage.ts",
    find: "line.length;\n    await this.#checkPath();",
    replace: "line.length;",
    ...MODEL,
  },
  {
    name: "file-drops-write-without-line-break",
    description: "A start forgets a whole write that lacks its line break.",
    file: "effects/host/file/contents.ts",
    find: "this.#writes.push(found.write);",
    replace: "",
    ...MODEL,
  },
  {
    name: "file-drops-lines-after-zeros",
    description: "Zeros that hide a line break count as one torn write, so an acknowledged line is dropped.",
    file: "effects/host/file/torn_line.ts",
    find: " && !maySpanLines(line)",
    replace: "",
    ...caughtBy("zeros are refused", "file/faults_test.ts"),
  },
  {
    name: "file-snapshot-resets-mode",
    description: "A snapshot resets the file's mode and owner.",
    file: "effects/host/file/file_storage.ts",
    find: "copyAccess(temporary)",
    replace: "null",
    ...MODEL,
  },
];
