// Finds out what `deno task test:deploy` lacks on this machine, before it creates anything.
import { shell } from "./shell.ts";

const MIN_WORKERS = 3;
const TIMEOUT_MS = 60_000;

interface Node {
  readonly spec: { readonly taints?: readonly { readonly effect: string }[] };
}

/** Returns a sentence for each missing tool or option. It contacts no Kubernetes cluster but that of `context`. */
export async function findMissing(
  parts: readonly string[],
  { context, load }: { readonly context?: string; readonly load?: string },
): Promise<readonly string[]> {
  const missing: string[] = [];
  /** Returns the output of `script`, or notes `requirement` if it fails. */
  async function need(requirement: string, script: string): Promise<string | undefined> {
    try {
      return await shell(script, { env: { CONTEXT: context ?? "" }, signal: AbortSignal.timeout(TIMEOUT_MS) });
    } catch {
      missing.push(requirement);
      return undefined;
    }
  }

  await need("openssl must be in the PATH, to create the certificates.", "command -v openssl");
  if (await need("docker must be in the PATH, to build the images.", "command -v docker")) {
    await need("A Docker engine must be running, but `docker info` fails.", "docker info");
    if (parts.includes("compose")) await need("Docker's Compose plugin must be installed.", "docker compose version");
  }
  if (parts.every((part) => part === "compose")) return missing;

  const kubectl = await need("kubectl must be in the PATH, unless you run only `compose`.", "command -v kubectl");
  if (!load) missing.push("--load must give a command that makes an image available to the workers.");
  if (!context) missing.push("--context must name a kubectl context. The current one is never used.");
  if (!kubectl || !context) return missing;

  const nodes = await need(
    `The context ${context} must reach a cluster, but \`kubectl --context ${context} get nodes\` fails.`,
    'kubectl --context "$CONTEXT" get nodes -o json',
  );
  if (nodes === undefined) return missing;
  // A node that is cordoned or not ready has such a taint too.
  const isWorker = ({ spec }: Node): boolean =>
    (spec.taints ?? []).every(({ effect }) => effect === "PreferNoSchedule");
  const workers = JSON.parse(nodes).items.filter(isWorker).length;
  if (workers < MIN_WORKERS) missing.push(`The cluster must have ${MIN_WORKERS} ready workers, but has ${workers}.`);
  return missing;
}
