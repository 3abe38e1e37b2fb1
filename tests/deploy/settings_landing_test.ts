// Checks that the deployment files agree with each other and with their guides. It needs no container engine.
import { assertEquals, assertGreaterOrEqual, assertMatch, assertStringIncludes } from "@std/assert";
import { parseAllDocuments } from "yaml";
import { VERSION } from "../../effects/base/version.ts";
import { landingTest } from "../support/tiers.ts";
import { readCommands } from "./guides/commands.ts";

const read = (path: string): string => Deno.readTextFileSync(new URL(`../../docs/${path}`, import.meta.url));

/** A smaller budget would refuse requests that the files of earlier releases allow. */
const MIN_BUDGET_MIB = 1_024;

landingTest("each deployment keeps its memory budget at two thirds of its limit, with a heap as large", () => {
  const limits = {
    "compose.yaml": /mem_limit: (\d+)m$/m,
    "kubernetes.yaml": /limits: \{ memory: (\d+)Mi/,
    "raftfold.service": /^MemoryMax=(\d+)M$/m,
  };
  for (const [file, limit] of Object.entries(limits)) {
    const mib = (pattern: RegExp): number => Number(pattern.exec(read(`deploy/${file}`))?.[1]);
    const budget = mib(/RAFTFOLD_MEMORY_MIB\D+(\d+)/);
    assertGreaterOrEqual(budget, MIN_BUDGET_MIB, file);
    assertGreaterOrEqual(mib(limit), 1.5 * budget, file);
    assertEquals(mib(/--max-heap-size=(\d+)/), budget, file);
  }
});

landingTest("the recipe for clients without TLS names every probe that uses HTTPS", () => {
  const objects = parseAllDocuments(read("deploy/kubernetes.yaml")).map((one) => one.toJS());
  const [server] = objects.find(({ kind }) => kind === "StatefulSet").spec.template.spec.containers;
  const probes = Object.keys(server).filter((field) => server[field].httpGet?.scheme === "HTTPS");
  const recipe = read("guides/deployment.md").split("\n\n").find((text) => text.startsWith("To serve clients without"));
  assertGreaterOrEqual(probes.length, 1);
  for (const probe of probes) assertStringIncludes(recipe ?? "", probe);
});

landingTest("the deployment files name the image of this release", () => {
  for (const file of ["backup-shell.yaml", "compose.yaml", "kubernetes.yaml"]) {
    assertMatch(read(`deploy/${file}`), /image: .*raftfold:\d/);
    for (const [tag] of read(`deploy/${file}`).matchAll(/(?<=raftfold:)\d+\.\S+/g)) assertEquals(tag, VERSION, file);
  }
});

landingTest("the guides have each command that `deno task test:deploy` takes from them", () => {
  const commands = readCommands(`${import.meta.dirname}/../..`);
  assertEquals(commands.makeSecrets, "sh docs/deploy/make-secrets.sh secrets");
  assertMatch(commands.deployStatefulSet, /^docker build .*\nkubectl /);
});
