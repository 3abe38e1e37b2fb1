// Programs that were written for each release still run. README.md says how to run them on a release.
import { assertEquals, fail } from "@std/assert";
import { fileURLToPath, pathToFileURL } from "node:url";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { freeAddresses } from "../support/ports.ts";
import { makeAuthority, makeCertificate } from "../runtime/transport/certificates.ts";
import type { Environment } from "./programs/environment.ts";
import { runDeno } from "../support/process.ts";
import { inFolder } from "../support/directory.ts";

const PROGRAMS = [
  ...["40bf463/library", "40bf463/serve"],
  ...["bbe6f08/library", "bbe6f08/serve"],
  ...["660a114/library", "660a114/quickstart", "660a114/serve"],
  ...["9c287ce6/library", "9c287ce6/quickstart", "9c287ce6/serve"],
  "ec0f4964/quickstart",
  "247f0fe0/two_servers",
];

interface Setting {
  readonly certificates: Environment["certificates"];
  readonly isDiskSmall?: true;
}

const SETTINGS: Readonly<Record<string, Setting>> = {
  "without TLS": { certificates: "none" },
  "with per-node certificates": { certificates: "per-node" },
  "with a shared certificate": { certificates: "shared" },
  "on a small disk": { certificates: "none", isDiskSmall: true },
};

for (const program of PROGRAMS) {
  releaseTest(`the program ${program} runs in every setting`, async () => {
    // The runs mostly wait for elections, so they overlap.
    const failures: string[] = [];
    await Promise.all(
      Object.entries(SETTINGS).map(([name, setting]) =>
        inFolder(async (folder) => {
          const { code, output } = await runProgram(program, setting, folder);
          if (code !== 0) failures.push(`It fails ${name}:\n${output.slice(-3_000)}`);
        })
      ),
    );
    if (failures.length > 0) fail(failures.join("\n"));
  });
}

landingTest("a node sees the small disk", async () => {
  const print = `console.log((await import("@raftfold/raftfold")).systemDisk(".").space("").freeBytes / 2 ** 20)`;
  const { output } = await deno(["eval", config(), `--preload=${pathOf("small_disk.ts")}`, print]);
  assertEquals(output.trim(), "100");
});

async function runProgram(program: string, { certificates, isDiskSmall }: Setting, folder: string): Promise<Result> {
  const run = ["run", "-A", config(), ...isDiskSmall ? [`--preload=${pathOf("small_disk.ts")}`] : []];
  const cli = [...run, fileURLToPath(new URL("effects/cli.ts", root()))];
  const environment: Environment = { addresses: freeAddresses(9), certificates, cli };
  const authority = makeAuthority("test");
  const shared = makeCertificate(authority, ["member.raftfold"]);
  await Deno.writeTextFile(`${folder}/ca.pem`, authority.pem);
  for (const id of [1, 2, 3]) {
    const { cert, key } = certificates === "shared" ? shared : makeCertificate(authority, [`node-${id}.raftfold`]);
    await Deno.writeTextFile(`${folder}/${id}.pem`, cert);
    await Deno.writeTextFile(`${folder}/${id}.key`, key);
  }
  return await deno([...run, pathOf(`programs/${program}.ts`), JSON.stringify(environment)], folder);
}

interface Result {
  readonly code: number;
  readonly output: string;
}

async function deno(args: string[], cwd?: string): Promise<Result> {
  const signal = AbortSignal.timeout(240_000);
  const { code, stderr, stdout } = await runDeno(args, { cwd, signal });
  return { code, output: stdout + stderr };
}

/** The source that the programs import: this checkout, or the one in `RELEASE_CHECKOUT`. */
function root(): URL {
  const checkout = Deno.env.get("RELEASE_CHECKOUT");
  return checkout === undefined ? new URL("../../", import.meta.url) : pathToFileURL(`${checkout}/`);
}

function config(): string {
  return `--config=${fileURLToPath(new URL("deno.json", root()))}`;
}

function pathOf(file: string): string {
  return fileURLToPath(new URL(file, import.meta.url));
}
