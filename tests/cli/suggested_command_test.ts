import { assertEquals } from "@std/assert";
import { type Installation, suggestedCommand } from "../../effects/base/platform/suggested_command.ts";
import { VERSION } from "../../effects/base/version.ts";

const below = (root: string): string => `${root}/effects/base/platform/suggested_command.ts`;
const bundleIn = (root: string): string => `file://${root}/node_modules/@raftfold/raftfold/dist/command/cli.js`;
const JSR: Installation = { moduleUrl: below(`https://jsr.io/@raftfold/raftfold/${VERSION}`) };

Deno.test("a suggested command starts raftfold as it is installed", () => {
  const rows: readonly (readonly [Installation, string])[] = [
    [{ moduleUrl: below("file:///Zo%C3%AB%20S/100%"), cwd: "/Zoë S/100%" }, "deno task"],
    [{ moduleUrl: below("file:///C:/clone"), cwd: "C:\\clone" }, "deno task"],
    [{ moduleUrl: below("file:///my%20clone"), cwd: "/app" }, "deno run -R '/my clone/effects/cli.ts'"],
    [JSR, `deno run -R jsr:@raftfold/raftfold@${VERSION}/cli`],
    [{ moduleUrl: below("https://user:secret@example.com/r") }, "deno run -R https://example.com/r/effects/cli.ts"],
    [{ moduleUrl: bundleIn("/usr/lib"), cwd: "/app" }, "raftfold"],
    [{ moduleUrl: bundleIn("/my%20app"), cwd: "/my app/src" }, "npx raftfold"],
    [{ moduleUrl: bundleIn("/home/.npm/_npx/1f"), cwd: "/app" }, `npx @raftfold/raftfold@${VERSION}`],
    [{ moduleUrl: undefined }, "raftfold"],
    [{ ...JSR, executable: "/bin/kv" }, "/bin/kv"],
  ];
  for (const [installation, program] of rows) {
    assertEquals(suggestedCommand("deno task replay 'deno task x'", installation), `${program} replay 'deno task x'`);
  }
});

Deno.test("outside a clone, a suggested command has the command's name and enough permissions", () => {
  const program = `deno run -A jsr:@raftfold/raftfold@${VERSION}/cli`;
  assertEquals(suggestedCommand("deno run -A effects/cli.ts replay a", JSR), `${program} replay a`);
});
