// `deno task test:deploy`: follows the deployment guides under a real Docker engine and a real Kubernetes cluster.
//
// The parts must not load support/guard.ts, which would end the cleanup after Ctrl-C.
//
// The task builds the images of `docs/deploy` and follows the guides while a client writes. It reads the commands from
// them, and changes only the names of the images. Its three parts are RaftKV under Compose, RaftKV's StatefulSet and
// the application's Deployment; `--help` lists their steps. No step may lose an acknowledged write, and scaling the
// StatefulSet down may not fail one. The application's Compose file is not part of it.
import { parseArgs } from "node:util";
import { followCompose } from "./compose.ts";
import { followDeployment } from "./deployment.ts";
import { findMissing } from "./requirements.ts";
import { followStatefulSet } from "./statefulset.ts";
import { type StepResult, Workspace } from "./workspace.ts";

const PARTS: Readonly<Record<string, (workspace: Workspace) => Promise<void>>> = {
  compose: followCompose,
  statefulset: followStatefulSet,
  deployment: followDeployment,
};

const HELP = `Usage: deno task test:deploy [--context NAME --load COMMAND] [--image-prefix TEXT] [--json] [PART...]

Builds the images of docs/deploy, runs the commands of the guides while a client writes, and checks that no acknowledged
write is lost. Runs every part unless you name some.

  compose      RaftKV under Compose: a kill, a rotated token, a backup and a restore
  statefulset  RaftKV in Kubernetes: a kill, a rollout, a bad release, scaling, a drain, a backup and a restore
  deployment   the application in Kubernetes: a kill, a rollout, two bad releases, scaling and a drain

  --context NAME       the kubectl context of a test cluster with three workers and a default storage class
  --load COMMAND       makes an image available to the workers; it gets the image's name as its last argument
  --image-prefix TEXT  starts the name of each image, such as a registry's host and a slash
  --json               one line for each step

Each part has its own namespace or Compose project, and its own images, and deletes them from Kubernetes and Docker
when it ends. Loaded images stay on the workers. A drain cordons one worker for a moment, and evicts only the part's own
pods. Compose needs an engine on this machine, and the ports 6380 to 6382 and 6480 to 6482.

Exit code: 0 if all parts pass, 1 if one fails, 2 for wrong arguments or a missing tool.

Examples:
  deno task test:deploy compose
  kind create cluster --config tests/deploy/guides/kind.yaml
  deno task test:deploy --context kind-kind --load "kind load docker-image"
  deno task test:deploy --context staging --image-prefix registry.example/tests/ --load "docker push" statefulset`;

function refuse(...problems: readonly string[]): never {
  console.error([...problems, "See `deno task test:deploy --help`."].join("\n"));
  Deno.exit(2);
}

function readArguments() {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const options = { context: text, load: text, "image-prefix": text, json: flag, help: flag };
  try {
    return parseArgs({ args: Deno.args, options, allowPositionals: true });
  } catch (error) {
    refuse(messageOf(error));
  }
}

function messageOf(error: unknown): string {
  if (error instanceof SuppressedError) return `${messageOf(error.suppressed)}\nThen: ${messageOf(error.error)}`;
  return error instanceof Error ? error.message : String(error);
}

const { positionals, values: { context, help, "image-prefix": imagePrefix = "", json, load } } = readArguments();
if (help) {
  console.log(HELP);
  Deno.exit(0);
}
const unknown = positionals.find((part) => !Object.hasOwn(PARTS, part));
if (unknown !== undefined) refuse(`A part must be one of ${Object.keys(PARTS).join(", ")}, got ${unknown}.`);
if (!/^[\w.:/-]*$/.test(imagePrefix)) {
  refuse(`--image-prefix must be the start of an image's name, got ${imagePrefix}.`);
}
const parts = Object.keys(PARTS).filter((part) => positionals.length === 0 || positionals.includes(part));
const missing = await findMissing(parts, { context, load });
if (missing.length > 0) refuse(...missing);

const interrupted = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(signal, () => {
    console.error("Cleaning up.");
    interrupted.abort(new Error("Interrupted."));
  });
}

for (const part of parts) {
  const report = (result: StepResult): void => {
    const { note, seconds, step } = result;
    console.log(json ? JSON.stringify({ part, ...result }) : `ok   ${part}: ${step} (${seconds} s) ${note}`.trimEnd());
  };
  console.error(`Starting the part ${part}.`);
  const workspace = new Workspace({ context, imagePrefix, load, report, signal: interrupted.signal });
  try {
    await workspace.follow(PARTS[part]);
  } catch (error) {
    const failure = { part, step: workspace.currentStep, error: messageOf(error) };
    console.log(json ? JSON.stringify(failure) : `FAIL ${part}: ${failure.step}\n${failure.error}`);
    Deno.exitCode = 1;
  }
  if (interrupted.signal.aborted) break;
}
