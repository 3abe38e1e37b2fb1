// The commands that `deno task test:deploy` takes from the guides. A test checks that each of them still exists.

/** For each command, its page and a string that only its code block or code span contains. */
const SOURCES = {
  makeSecrets: ["deployment", "make-secrets.sh"],
  composeUp: ["deployment", "compose.yaml up -d"],
  composeBackup: ["raftkv-backups", "docker compose cp"],
  composeRestore: ["raftkv-backups", "docker compose run"],
  deployStatefulSet: ["deployment", "kubectl apply"],
  status: ["deployment", "raftfold status"],
  rollout: ["deployment", "sh docs/deploy/rollout.sh"],
  scaleUp: ["deployment", "kubectl scale"],
  scaleDown: ["deployment", "sh docs/deploy/scale-down.sh"],
  takeBackup: ["raftkv-backups", "kubectl create job"],
  fetchBackup: ["raftkv-backups", "kubectl apply"],
  restore: ["raftkv-backups", "sh docs/deploy/restore.sh"],
  linkClone: ["installing", '"links"'],
  buildApp: ["containers", "docker build"],
  deployApp: ["containers", "kubectl apply"],
  drainApp: ["containers", "kubectl drain"],
  rollBackApp: ["containers", "kubectl set image pods"],
} as const;

export type Commands = Readonly<Record<keyof typeof SOURCES, string>>;

/** Reads the commands from the guides of the clone at `root`. */
export function readCommands(root: string): Commands {
  const entries = Object.entries(SOURCES).map(([name, [page, marker]]) => {
    const text = Deno.readTextFileSync(`${root}/docs/guides/${page}.md`);
    const code = Array.from(text.matchAll(/```\w*\n([^]*?)\n```|`([^`]+)`/g), ([, block, span]) => block ?? span);
    const found = code.filter((one) => one.includes(marker));
    if (found.length !== 1) throw new Error(`${page}.md must have one command with ${marker}, got ${found.length}.`);
    return [name, found[0]];
  });
  return Object.fromEntries(entries);
}
