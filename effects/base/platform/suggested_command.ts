// Help and reports suggest commands. They are written for the root of a clone, and adapted here to other installations.
import { VERSION } from "../version.ts";

/** Where this code was loaded from, and where it runs. */
export interface Installation {
  /** The URL of this module, or of the bundle that contains it. A CommonJS bundle has none. */
  readonly moduleUrl: string | undefined;
  readonly cwd?: string;
  /** The path of the executable, if `deno compile` has built it. */
  readonly executable?: string;
}

const OWN_PATH = "/effects/base/platform/suggested_command.ts";
const CLONE_COMMAND = /^deno (?:task|run -A effects\/cli\.ts) (\S+)/;
const READ_ONLY_TASK = /^deno task (replay|explain|diff)\b/;

/** Rewrites the start of a command line that works in a clone, so that it works where raftfold was started. */
export function suggestedCommand(line: string, installation: Installation = currentInstallation()): string {
  const program = programOf(installation, READ_ONLY_TASK.test(line) ? "-R" : "-A");
  if (program === null) return line;
  return line.replace(CLONE_COMMAND, (_, name: string) => `${program} ${name}`);
}

/** The words before a command's name, or null in the root of a clone. */
function programOf({ cwd, executable, moduleUrl }: Installation, permissions: string): string | null {
  if (executable !== undefined) return quoted(executable);
  if (!moduleUrl?.endsWith(OWN_PATH)) return npmProgramOf(moduleUrl ?? "", cwd);
  const root = moduleUrl.slice(0, -OWN_PATH.length);
  const run = `deno run ${permissions}`;
  const { origin, pathname, protocol } = new URL(`${root}/`);
  if (protocol !== "file:") {
    const isFromJsr = pathname.endsWith(`/@raftfold/raftfold/${VERSION}/`);
    const program = isFromJsr ? `jsr:@raftfold/raftfold@${VERSION}/cli` : quoted(`${origin}${pathname}effects/cli.ts`);
    return `${run} ${program}`;
  }
  const directory = decodedPath(pathname);
  return directory === asDirectory(cwd) ? null : `${run} ${quoted(`${directory}effects/cli.ts`)}`;
}

/** The command of the npm package is in the PATH only if it is installed globally. */
function npmProgramOf(moduleUrl: string, cwd: string | undefined): string {
  const project = /^file:\/\/(.*?\/)node_modules\//.exec(moduleUrl)?.[1];
  if (project === undefined) return "raftfold";
  if (project.includes("/_npx/")) return `npx @raftfold/raftfold@${VERSION}`;
  return asDirectory(cwd)?.startsWith(decodedPath(project)) ? "npx raftfold" : "raftfold";
}

function decodedPath(pathname: string): string {
  return decodeURIComponent(pathname.replace(/%(?![\da-f]{2})/gi, "%25")).replace(/^\/(?=[a-z]:)/i, "");
}

function asDirectory(path: string | undefined): string | undefined {
  return path === undefined ? undefined : `${path.replaceAll("\\", "/")}/`;
}

function currentInstallation(): Installation {
  const moduleUrl = import.meta.url;
  try {
    return Deno.build.standalone ? { moduleUrl, executable: Deno.execPath() } : { moduleUrl, cwd: Deno.cwd() };
  } catch {
    // The runtime is not Deno, or the working directory has been deleted.
    return { moduleUrl };
  }
}

function quoted(word: string): string {
  return /^[\w@:./\\-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
