// Checks the Dockerfiles without a container engine.
import { assertEquals, assertMatch } from "@std/assert";
import { matchesGlob } from "node:path";
import { landingTest } from "../support/tiers.ts";

const read = (path: string): string => Deno.readTextFileSync(new URL(`../../docs/${path}`, import.meta.url));

landingTest("both images start under an init process, because PID 1 loses early signals", () => {
  for (const path of ["deploy/Dockerfile", "deploy/app/Dockerfile"]) assertMatch(read(path), /^ENTRYPOINT \["\/tini"/m);
});

landingTest("the application's image has the program, but neither the guide's secrets nor development data", () => {
  const [, secrets] = /make-secrets\.sh (\S+)/.exec(read("guides/containers.md"))!;
  const rules = read("deploy/app/.dockerignore").split("\n").filter((line) => /^[^#]/.test(line));
  const isCopied = (path: string): boolean => !rules.some((rule) => matchesGlob(path, `${rule}{,/**}`));
  const program = ["main.ts", "deno.json", "raftfold/mod.ts"];
  const others = [`raftfold/${secrets}/private/ca.key`, `${secrets}/token`, ".raftfold/local-a/log", "raftfold-data/1"];
  assertEquals([...program, ...others].filter(isCopied), program);
});
