// Golden files pin the encoding of each sample.
//
// After a deliberate format change with a new version, regenerate them with `UPDATE=1 deno test -A
// tests/wire/golden_test.ts` and review `git diff --stat`.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { withEtcdReads, withEtcdSilence, withEtcdStalls, withEtcdTrust } from "../../core/etcd_quirks.ts";
import type { Effect, Entry, Message, Node, Outbox, Proposal } from "../../core/mod.ts";
import {
  beginFrame,
  decode,
  endFrame,
  type FormatName,
  frameAt,
  negotiateVersion,
  readConfChange,
  readConfiguration,
  readEntries,
  readEntry,
  type Reader,
  readFormat,
  readHardState,
  readMessage,
  readNode,
  readProposals,
  readSnapshot,
  writeAnnouncement,
  writeConfChange,
  writeConfiguration,
  writeEntries,
  writeEntry,
  writeFormat,
  writeHardState,
  writeMessage,
  writeNode,
  writeProposals,
  Writer,
  writeSnapshot,
} from "../../effects/wire/mod.ts";
import { right } from "../support/either.ts";
import { isGranted, testsThatNeed } from "../support/permissions.ts";
import { type Codec, observable } from "./round_trip.ts";
import { readOutbox, writeOutbox } from "./outbox_codec.ts";
import * as samples from "./samples.ts";

const test = testsThatNeed("read");
const UPDATE = isGranted("read", "write", "env") && Deno.env.get("UPDATE") === "1";

const effects: readonly Effect[] = [
  ...Object.values(samples.EFFECTS),
  ...Object.values(samples.ROLE_CHANGE_REASONS).map((reason) => ({ ...samples.EFFECTS.RoleChanged, reason })),
  ...Object.values(samples.REFUSED_REASONS).map((reason): Effect => ({ type: "Refused", reason })),
  ...Object.values(samples.FAULT_REASONS).map((reason): Effect => ({ type: "Fault", reason })),
];
const proposals: readonly Proposal[] = samples.MESSAGES.ForwardedPropose.entries;

golden<Message>("messages", Object.values(samples.MESSAGES), { write: writeMessage, read: readMessage });
golden<Outbox>("outboxes", [[], ...effects.map((effect) => [effect])], { write: writeOutbox, read: readOutbox });
const oldNodes = Object.values(samples.NODES).map((node) => ({ ...node, options: withEtcdStalls(node.options) }));
golden<Node>("nodes", oldNodes, { write: writeNode, read: readNode });
const trusting = { ...samples.NODES.follower, options: withEtcdTrust(samples.NODES.follower.options) };
golden<Node>("nodes_without_stalls", [trusting], { write: writeNode, read: readNode });
const withStaleReads = { ...samples.NODES.follower, options: withEtcdReads(samples.NODES.follower.options) };
golden<Node>("nodes_that_check_peers", [withStaleReads], { write: writeNode, read: readNode });
const silent = { ...samples.NODES.follower, options: withEtcdSilence(samples.NODES.follower.options) };
golden<Node>("nodes_that_check_every_read", [silent], { write: writeNode, read: readNode });
golden<Node>("nodes_that_answer_stale_leaders", [samples.NODES.follower], { write: writeNode, read: readNode });
golden<readonly Entry[]>("entry_lists", [[], samples.ENTRIES], { write: writeEntries, read: readEntries });
golden<Entry>("entries", samples.ENTRIES, { write: writeEntry, read: readEntry });
golden<readonly Proposal[]>("proposals", [[], proposals], { write: writeProposals, read: readProposals });
golden("hard_states", [samples.HARD_STATE], { write: writeHardState, read: readHardState });
golden("configurations", [samples.CONFIGURATION], { write: writeConfiguration, read: readConfiguration });
golden("snapshots", [samples.SNAPSHOT], { write: writeSnapshot, read: readSnapshot });
golden("conf_changes", [samples.CHANGE], { write: writeConfChange, read: readConfChange });
const formats: readonly FormatName[] = ["segment", "snapshot", "recording", "handshake"];
golden<FormatName>("headers", formats, {
  write: (writer, name) => {
    writeFormat(writer, name);
    writeAnnouncement(writer, name);
  },
  read: readHeaders,
});
for (const version of ["1.0", "1.1", "1.2", "1.3"]) {
  test(`Golden headers of handshake ${version} are still readable`, () => {
    assertEquals(framesOf(`headers_${version}`, readHeaders), formats);
  });
}

function readHeaders(reader: Reader): FormatName {
  const bytes = reader.remaining();
  const found = formats.filter((name) => E.isRight(readFormat(bytes, name)));
  assertEquals(found.length, 1);
  assertEquals(negotiateVersion(bytes.subarray(8), found[0]), readFormat(bytes, found[0]));
  return found[0];
}

function golden<A>(name: string, values: readonly A[], { write, read }: Codec<A>): void {
  test(`Golden ${name.replaceAll("_", " ")} decode and encode unchanged`, () => {
    const writer = new Writer();
    for (const value of values) {
      const at = beginFrame(writer);
      write(writer, value);
      endFrame(writer, at);
    }
    if (UPDATE) Deno.writeFileSync(fileOf(name), writer.view());
    assertEquals(framesOf(name, read).map(observable), values.map(observable));
    const bytes = Deno.readFileSync(fileOf(name));
    assertEquals(writer.copy(), bytes, `${name} are written in another way; UPDATE=1 would rewrite the file.`);
  });
}

function fileOf(name: string): URL {
  return new URL(`./golden/${name}.bin`, import.meta.url);
}

function framesOf<A>(name: string, read: (reader: Reader) => A): readonly A[] {
  const bytes = Deno.readFileSync(fileOf(name));
  const found: A[] = [];
  for (let at = 0; at < bytes.length;) {
    const frame = frameAt(bytes, at, bytes.length);
    assert(frame.type === "Frame", `${name}.bin is damaged at ${at}`);
    found.push(right(decode(frame.payload, read)));
    at = frame.next;
  }
  return found;
}
