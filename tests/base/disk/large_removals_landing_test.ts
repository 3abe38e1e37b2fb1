// A large file is deleted in the background.
import { assertEquals } from "@std/assert";
import fs from "node:fs";
import { systemDisk } from "../../../effects/base/disk/system_disk.ts";
import { tempDirectory } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";

Deno.test("a large file loses its name at once, and is then deleted", async () => {
  const root = tempDirectory();
  const disk = systemDisk(root);
  for (const name of ["large", "small"]) fs.writeFileSync(`${root}/${name}`, "");
  fs.truncateSync(`${root}/large`, 2 ** 30);
  disk.remove("large");
  assertEquals([disk.list(""), fs.existsSync(`${root}/large`)], [["small"], false]);
  await waitFor("the deletion", () => fs.readdirSync(root).length === 1);
});

Deno.test("a listing finishes the deletion that an earlier process has begun", async () => {
  const root = tempDirectory();
  fs.writeFileSync(`${root}/large.raftfold-deleted`, "");
  assertEquals(systemDisk(root).list(""), []);
  await waitFor("the deletion", () => fs.readdirSync(root).length === 0);
});
