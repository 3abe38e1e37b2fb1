// The manual's `ts ignore` blocks cannot run alone, but users copy them. This completes them for the type checker.
import { readPages, SQLITE_GUIDE } from "./manual.ts";

const RAFT = `import type * as raft from "@raftfold/raftfold";`;
const machineWith = (fields: string): string =>
  `${RAFT} export const machine: Partial<raft.StateMachine<{ type: string }, null, null, null>> &
    ThisType<raft.StateMachine<{ type: string }, null, null, null>> = { ${fields} };`;

/** Stands for the reader's own class. */
const OWN_RAFT = "declare const Raft: any;";

/** For each page, adds what its text says that the reader has. The blocks of other pages must compile as they are. */
const CONTEXTS: Readonly<Record<string, (code: string) => string>> = {
  "docs/guides/discovery.md": (code) =>
    `${RAFT} import { discoverCluster, startNode } from "@raftfold/raftfold";
    declare const peers: string[], address: string, storage: raft.Storage, transport: raft.Transport;
    declare const stateMachine: raft.StateMachine<string, null, null, null>;
    ${code}`,
  "docs/guides/expiry.md": (code) =>
    `${RAFT} import * as E from "fp-ts/lib/Either.js"; declare const node: raft.RaftNode<string, null, null, null>; ${code}`,
  "docs/reference/disk-space.md": machineWith,
  "docs/reference/leadership.md": (code) =>
    `${RAFT} import type { StateMachine } from "@raftfold/raftfold"; import * as E from "fp-ts/lib/Either.js";
    declare const node: raft.RaftNode<string, null, null, null>, held: Map<string, number>;
    declare function sendNextInvoice(options: { fence: number; signal: AbortSignal }): Promise<void>;
    ${code}`,
  "docs/reference/fuzzer.md": (code) => `import { fuzzRaft } from "@raftfold/raftfold/sim"; ${OWN_RAFT} ${code}`,
};

/** Its blocks are excerpts of the tested applications, which their own frameworks compile. */
const FRAMEWORKS = "docs/guides/frameworks.md";

/** These blocks continue the auction, and `service_release_test.ts` compiles them with it. */
const OF_AUCTION = /deliverSales|first\.auction/;

/** Every `ts ignore` block as a module, with a file name that gives its page and line. */
export function readFragments(): { name: string; code: string }[] {
  return readPages().filter(({ path }) => path !== FRAMEWORKS && path !== SQLITE_GUIDE).flatMap(({ path, text }) =>
    [...text.matchAll(/^```ts ignore\n(.*?)^```$/gms)].filter(([code]) => !OF_AUCTION.test(code)).map((
      { 1: code, index },
    ) => ({
      name: `${path.replaceAll("/", "_")}_${text.slice(0, index).split("\n").length}.ts`,
      code: CONTEXTS[path]?.(code) ?? code,
    }))
  );
}
