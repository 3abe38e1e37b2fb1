import { assertStringIncludes } from "@std/assert";
import { createDataDir } from "../../../effects/runtime/input/data_dir.ts";
import { left } from "../../either.ts";
import { testsThatNeed } from "../../permissions.ts";

testsThatNeed("read", "write")("an unusable data directory is reported with its path and the cause", () => {
  const folder = Deno.makeTempDirSync();
  try {
    Deno.writeTextFileSync(`${folder}/file`, "");
    Deno.symlinkSync(`${folder}/nowhere`, `${folder}/link`);
    const refused: readonly (readonly [path: string, cause: string])[] = [
      ["", "--data must be a directory path"],
      [`${folder}/file`, "already has this name"],
      [`${folder}/link`, "a dangling symlink"],
      [`${folder}/file/1`, "part of the path is a file"],
    ];
    for (const [path, cause] of refused) assertStringIncludes(left(createDataDir(path, "--data")).message, cause);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});
