// The libraries that are compared, and the commands that start their nodes.
import { fileURLToPath } from "node:url";

export interface System {
  readonly name: string;
  /** The executable, and the arguments that precede those of protocol.ts. */
  readonly command: readonly string[];
  /** Whether a follower accepts writes. */
  readonly forwards: boolean;
}

/** Something that the benchmark needs is missing. */
export class MissingRequirement extends Error {}

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

export const RAFTFOLD: System = {
  name: "raftfold",
  command: [
    Deno.execPath(),
    "run",
    "--quiet",
    "--allow-all",
    `--config=${pathOf("../../deno.json")}`,
    `--lock=${pathOf("../../deno.lock")}`,
    "--frozen",
    pathOf("raftfold_node.ts"),
  ],
  forwards: true,
};

export const START_HOST: System = {
  name: "startHost",
  command: RAFTFOLD.command.with(-1, pathOf("host_node.ts")),
  forwards: false,
};

const FORWARDING_HOST: System = {
  name: "startHost, forward",
  command: [...START_HOST.command, "--forward"],
  forwards: true,
};

/** Builds the Go programs into `directory`. raftfold is the first system. */
export async function buildSystems(directory: string): Promise<readonly System[]> {
  await go("build", "-buildvcs=false", "-o", directory, "./hashicorp", "./dragonboat");
  return [
    RAFTFOLD,
    START_HOST,
    FORWARDING_HOST,
    { name: "hashicorp/raft", command: [`${directory}/hashicorp`], forwards: false },
    { name: "dragonboat", command: [`${directory}/dragonboat`], forwards: true },
  ];
}

async function go(...args: readonly string[]): Promise<void> {
  const advice = "Install Go 1.26 or later from https://go.dev/dl/.";
  try {
    const { success } = await new Deno.Command("go", { args: [...args], cwd: pathOf("go"), stderr: "inherit" })
      .output();
    if (success) return;
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    throw new MissingRequirement(`Cannot find the command go. ${advice}`);
  }
  throw new MissingRequirement(`Cannot build the programs in ${pathOf("go")}; Go's error is above. ${advice}`);
}
