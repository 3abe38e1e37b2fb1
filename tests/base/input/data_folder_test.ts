import { assertStringIncludes } from "@std/assert";
import { createDataDir } from "../../../effects/base/input/data_dir.ts";
import { left } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { tempDirectory } from "../../support/directory.ts";

testsThatNeed("read", "write")("an unusable data directory is reported with its path and the cause", () => {
  const folder = tempDirectory();
  Deno.writeTextFileSync(`${folder}/file`, "");
  const refused: (readonly [path: string, cause: string])[] = [
    ["", "--data must be a directory path"],
    [`${folder}/file`, "already has this name"],
  ];
  // Windows needs a privilege for symlinks, and has no error code for a path below a file.
  if (Deno.build.os !== "windows") {
    Deno.symlinkSync(`${folder}/nowhere`, `${folder}/link`);
    refused.push([`${folder}/link`, "a dangling symlink"], [`${folder}/file/1`, "part of the path is a file"]);
  }
  for (const [path, cause] of refused) assertStringIncludes(left(createDataDir(path, "--data")).message, cause);
});
