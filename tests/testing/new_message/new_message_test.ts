// Adding a peer message takes edits in seven files, and the compiler points to each. This test makes them in a copy of
// the source and doubles as a recipe. The other tests do the same for a new flag and a new field.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { releaseTest } from "../../support/tiers.ts";
import { SourceCopy } from "../mutants/copy.ts";
import type { Patch } from "../mutants/mutant.ts";
import type { Outcome } from "./program.ts";

const PROGRAM = "tests/testing/new_message/program.ts";

/** An example message: a departing leader names its successor, and the follower forwards it. */
const DECLARED: readonly Patch[] = [{
  file: "core/message.ts",
  find: "export type PeerMessage =\n",
  replace: `/** Leader → follower: \`successor\` is to lead. */
export interface Farewell extends Header, Tagged<"Farewell"> {
  readonly successor: NodeId;
  readonly last: Option<EntryId>;
  readonly entries: readonly Proposal[];
}

export type PeerMessage =
  | Farewell
`,
}];

const HANDLED: readonly Patch[] = [{
  file: "core/step.ts",
  find: `    case "TimeoutNow":`,
  replace: `    case "Farewell":\n    case "TimeoutNow":`,
}, {
  file: "core/follower.ts",
  find: `    case "TimeoutNow":`,
  replace: `    case "Farewell":
      return [follower, [{ type: "Send", message: { ...message, from: message.to, to: message.successor } }]];
    case "TimeoutNow":`,
}, {
  file: "core/candidate.ts",
  find: `    case "TimeoutNow":`,
  replace: `    case "Farewell":\n    case "TimeoutNow":`,
}, {
  file: "core/leader.ts",
  find: `    case "TimeoutNow":`,
  replace: `    case "Farewell":\n    case "TimeoutNow":`,
}, {
  file: "effects/wire/message_table.ts",
  find: "  TimeoutNow: 10,\n",
  replace: "  TimeoutNow: 10,\n  Farewell: 16,\n",
}, {
  file: "effects/wire/message_table.ts",
  find: "  TimeoutNow: {},\n",
  replace: `  TimeoutNow: {},\n  Farewell: { successor: "node", last: "position?", entries: "proposals" },\n`,
}, {
  file: "effects/describe/describe.ts",
  find: `    case "TimeoutNow":`,
  replace: `    case "Farewell":\n      return \`\${message.successor} is to lead\`;\n    case "TimeoutNow":`,
}];

const MESSAGE = {
  type: "Farewell",
  from: 1,
  to: 2,
  term: 7,
  successor: 3,
  last: { index: 5, term: 6 },
  entries: [{ type: "normal", data: "AQI=", size: 4 }],
};

releaseTest("a message that is added in seven files is encoded, recorded, replayed and explained", async () => {
  assertEquals(new Set([...DECLARED, ...HANDLED].map(({ file }) => file)).size, 7);
  const copy = SourceCopy.make();
  try {
    await copy.whilePatched([...DECLARED, ...HANDLED], async () => {
      assertEquals(await wrongFiles(copy, "mod.ts", "effects/cli.ts", PROGRAM), []);
      const { bytes, decoded, line, replayed, story }: Outcome = JSON.parse(
        await outputOf(copy, "run", "-A", "--no-check", copy.at(PROGRAM), JSON.stringify(MESSAGE)),
      );
      assertEquals(bytes, "10010207030105060100020102");
      assertEquals(decoded, MESSAGE);
      assertEquals(replayed, [1, 1]);
      const [entry] = MESSAGE.entries;
      assertEquals(line, { ...MESSAGE, entries: [{ ...entry, data: { length: 2, hash: "7757c233fd9d7a15" } }] });
      assertStringIncludes(story[0], "Farewell from 1, term 7, 3 is to lead");
      assertStringIncludes(story.join("\n"), "send Farewell to 3, term 7, 3 is to lead");
    });
    // Every file that does not handle the message must fail to compile.
    const forgotten = new Set(HANDLED.map(({ file }) => file));
    await copy.whilePatched(DECLARED, async () => assertEquals(await wrongFiles(copy, PROGRAM), [...forgotten].sort()));
  } finally {
    copy.remove();
  }
});

const TABLE = "effects/wire/message_table.ts";
const WIRE = "effects/wire/message.ts";
const PACKER = "effects/logs/events/packed_events.ts";
const HASHES = ["effects/recording/outbox_hash.ts", "effects/wire/message_keys.ts"];
const REPRESENTATIONS_TEST = "tests/wire/representations_test.ts";

/** Declares `field` in the interface of a peer message. */
function declared(type: string, field: string): Patch {
  const find = `export interface ${type} extends Header, Tagged<"${type}"> {\n`;
  return { file: "core/message.ts", find, replace: `${find}  readonly ${field};\n` };
}

/** The representations that fail to compile with the patches, and the table if it does. */
async function wrongRepresentations(copy: SourceCopy, ...patches: readonly Patch[]): Promise<readonly string[]> {
  const files = await copy.whilePatched(patches, () => wrongFiles(copy, WIRE, PACKER, ...HASHES));
  return files.filter((file) => [TABLE, WIRE, PACKER, ...HASHES].includes(file));
}

releaseTest("a new flag of a heartbeat needs a row in the table, and then only the hashes need an edit", async () => {
  const copy = SourceCopy.make();
  try {
    const flag = declared("Heartbeat", "probe?: boolean");
    const listed = { file: TABLE, find: `["leaseEndsOnDisconnect"]`, replace: `["leaseEndsOnDisconnect", "probe"]` };
    assertEquals(await wrongRepresentations(copy, flag), [...HASHES, TABLE]);
    assertEquals(await wrongRepresentations(copy, flag, listed), HASHES);
    // Without the compiler, the test of the representations finds the same two omissions.
    const output = await copy.whilePatched(
      [flag, listed],
      () => outputOf(copy, "test", "-A", "--no-check", "--reporter=tap", REPRESENTATIONS_TEST),
    );
    assertEquals(output.match(/(?<=^not ok \d+ - ).*/gm), [
      "the hash of an outbox depends on every field of its messages",
      "the key that matches a receipt to its send depends on every field",
    ]);
  } finally {
    copy.remove();
  }
});

releaseTest("a new field fails to compile wherever a representation would drop it", async () => {
  const copy = SourceCopy.make();
  try {
    const listed = { file: TABLE, find: "  Append: { prev:", replace: `  Append: { probe: "whole", prev:` };
    assertEquals(
      await wrongRepresentations(copy, declared("Append", "probe: number"), listed),
      [
        PACKER,
        ...HASHES,
        WIRE,
      ].toSorted(),
    );
    // Only the host messages that the table names can encode a reason.
    assertEquals(await wrongRepresentations(copy, declared("CommitNotice", "moveReason?: string")), [TABLE]);
  } finally {
    copy.remove();
  }
});

/** The files with type errors among `files` and their imports. */
async function wrongFiles(copy: SourceCopy, ...files: readonly string[]): Promise<readonly string[]> {
  const found = await outputOf(copy, "check", "--quiet", ...files.map((file) => copy.at(file)));
  const places = found.matchAll(/at file:\S+?\/((?:core|effects|tests)\/\S+?):\d/g);
  return [...new Set([...places].map(([, file]) => file))].sort();
}

/** Runs a Deno command in the copy and returns its output. */
async function outputOf(copy: SourceCopy, command: string, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await copy.deno(command, args);
  return stdout + stderr;
}
