/** A guess about how a log is printed neither creates nor hides a violation. */
import { assertEquals, assertMatch } from "@std/assert";
import { checkLog } from "../../effects/logs/public.ts";
import { replayLogs } from "../../effects/logs/read_log.ts";
import { right } from "../support/either.ts";
import { ask, asMessages, send } from "./rpc_lines.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

type Lines = readonly string[];

const NODES = [1, 2, 3];
const applied = (...words: readonly unknown[]): string => `raftfold: applied ${words.join(" ")}`;
const notesOn = (lines: Lines): string => right(checkLog(lines)).notes.join();

async function rulesIn(...files: readonly Lines[]): Promise<Lines> {
  const logs = await replayLogs(files.map((lines, i) => ({ name: `${i}.log`, open: () => [lines] })));
  return [...new Set(logs.flatMap(({ report }) => report.violations.map(({ rule }) => rule)))];
}

/** What the nodes log while node 1 commits the commands. The leader handles no RPC. */
function committed(commands: readonly unknown[], nodes: readonly number[] = NODES): Lines {
  const followers = nodes.filter((id) => id !== 1);
  return [
    ...followers.map((to) => ask(1, to, 1)),
    ...followers.map((to) => send(1, to, 1, [0, 0], commands.map((command) => ({ command })))),
    ...followers.map((to) => send(1, to, 1, [commands.length, 1], [], commands.length)),
  ];
}

describe("a trailing field", () => {
  it("of a logger changes no verdict, although the leader's file has no message", LANDING, async () => {
    for (const field of ["service=kv", "(raft.py:12)", "node=#", "seq=#7#", '{"pid": 10#}']) {
      for (const [command, other] of [["milk", "tea"], ["add node=4", "add node=5"]]) {
        for (const entry of [command, btoa(command)]) {
          const files = (last: string): readonly Lines[] =>
            NODES.map((id) =>
              [...committed([entry], [id]), applied(id, 1, id === 3 ? last : command)]
                .map((line) => `${line} ${field.replaceAll("#", String(id))}`)
            );
          assertEquals(await rulesIn(...files(command)), [], `${entry} ${field}`);
          assertEquals(await rulesIn(...files(other)), ["invariant"], `${entry} ${field}`);
        }
      }
    }
  });

  it("of a logger is dropped although a child logger repeats it", async () => {
    const log = (last: string): Lines => [
      ...committed([btoa("red")]).map((line) => `${line} node=1`),
      ...NODES.map((id) => applied(id, 1, id === 3 ? last : "red", `node=${id} node=${id}`)),
    ];
    assertEquals(await rulesIn(log("red")), []);
    assertMatch(notesOn(log("red")), /without their trailing fields/);
    assertEquals(await rulesIn(log("blue")), ["invariant"]);
  });

  it("of a logger is dropped although it equals a value in the entry, or repeats with another value", async () => {
    for (const [entry, fields] of [[{ op: "red", seq: 1 }, "[#]"], ["red", "[7#0] [#]"]] as const) {
      const log = (last: string): Lines => [
        ...committed([entry]).map((line) => `${line} [1]`),
        ...NODES.map((id) => applied(id, 1, id === 3 ? last : "red", fields.replaceAll("#", String(id * id)))),
      ];
      assertEquals([await rulesIn(log("red")), await rulesIn(log("blue"))], [[], ["invariant"]], fields);
    }
  });

  const run = (entry: unknown, text: string): Lines => [
    ...committed([entry]),
    ...NODES.map((id) => applied(id, 1, text.replaceAll("#", String(id)))),
  ];

  it("with the node's name is dropped if the rest is the entry", LANDING, async () => {
    const put = { op: "put", keyName: "a" };
    const rows = [["red", "red"], ["red", '"red"'], ["set x=1", "set x=1"], [put, JSON.stringify(put)], [
      put,
      "{put a}",
    ]];
    for (const [entry, text] of rows) {
      for (const field of ["node=#", "me=n# service=kv", "[#]", '{"node": #}']) {
        assertEquals(await rulesIn(run(entry, `${text} ${field}`)), [], `${text} ${field}`);
        assertMatch(notesOn(run(entry, `${text} ${field}`)), /without their trailing fields/);
      }
    }
  });

  it("stays if the messages do not show that it is outside the command", async () => {
    for (const entry of ["red node=1", "cmVk", { color: "red", node: 1 }, undefined]) {
      assertEquals(await rulesIn(run(entry, "red node=#")), ["invariant"], JSON.stringify(entry));
    }
    assertEquals(await rulesIn([...run("red", "red node=#"), applied(3, 1, "red node=7")]), ["invariant"]);
    assertEquals(await rulesIn(run("Bob@1000001", "Bob@100000#")), ["invariant"]);
  });
});

describe("statements that look swapped", LANDING, () => {
  const swapped = (commands: string, nodes: readonly number[] = NODES): Lines =>
    [...commands].flatMap((text, i) => nodes.map((node) => applied(i + 1, node, text)));

  it("are refused if the entries or the number of nodes confirm it", async () => {
    const logs = [
      [...committed([..."ab"]), ...swapped("ab")],
      ...["ab", "abca", "abcde", "abcdef"].map((texts) => [...committed([...texts].map(btoa)), ...swapped(texts)]),
      ["raftfold: voters 1 2 3", ...swapped("abcd")],
      ['{"nodes":[1,2,3]}', '{"node":1,"type":"Campaign"}', ...swapped("aabaaab", [1, 2])],
      swapped("abcdefghij"),
    ];
    for (const log of logs) {
      assertEquals(await rulesIn(log), []);
      assertMatch(notesOn(log), /Ignored .* index seems to come before the node/);
    }
    const files = NODES.map((id) => [...committed([..."abcdef"], [id]), ...swapped("abcdef", [id])]);
    assertEquals(await rulesIn(...files), []);
  });

  it("are refused if an index would be applied before it was sent, whatever an earlier test sent", async () => {
    for (const encode of [btoa, () => undefined]) {
      const log = (statement: (node: number, index: number) => string): Lines => [
        ...[
          "raftfold: test first",
          ...committed([..."xxx"]),
          applied(1, 1, "own"),
          "raftfold: test second",
          ask(1, 2, 1),
        ],
        ...[1, 2, 3].flatMap((index) => [
          send(1, 2, 1, [index - 1, Math.sign(index - 1)], [{ command: encode(`c${index}`) }]),
          ...NODES.map((node) => statement(node, index)),
        ]),
      ];
      assertEquals(await rulesIn(log((node, index) => applied(index, node, `c${index}`))), []);
      assertEquals(await rulesIn(log((node, index) => applied(node, index, `c${node}`))), ["invariant"]);
    }
  });

  it("otherwise keep their violation, with a note", async () => {
    for (const [entries, texts] of [["xyz", "abc"], ["xx", "ab"], ["wxyz", "abbb"], ["x", "ab"]]) {
      assertEquals(await rulesIn([...committed([...entries]), ...swapped(texts)]), ["invariant"], entries);
    }
    for (const nodes of [NODES, [1, 2, 3, 4, 5, 6, 7]]) {
      const lines = nodes.flatMap((id) => [1, 2, 3].map((index) => applied(id, index, id === 1 ? "inc" : "undefined")));
      for (const start of [[], committed(["inc", "inc", "inc"]), committed(["x", "y", "z"], nodes)]) {
        assertEquals(await rulesIn([...start, ...lines]), ["invariant"]);
      }
      assertMatch(notesOn(lines), /index may come before the node/);
    }
  });
});

describe("a node's name", () => {
  for (const list of ["at on by index", "YQ== Yg== Yw== ZA==", "YWJj bjI= bjM= bjQ=", "server peer node entry"]) {
    it(`may be one of ${list}`, async () => {
      const names = list.split(" ");
      const messages = [ask(1, 2, 1), ask(1, 3, 1, [0, 0], false), send(1, 2, 1)]
        .map((line) => line.replace(/(?<="to":|Id":)\d/g, (id) => `"${names[Number(id) - 1]}"`));
      assertEquals(await rulesIn([`raftfold: voters ${list}`, ...messages]), ["leader-without-majority"]);
      assertEquals(await rulesIn([`raftfold: voters ${names.slice(0, 3).join(" ")} node=1`, ...messages]), []);
      const [first, second] = [applied(names[0], 1, "5 a"), applied(names[1], 1, "5 b")];
      for (const files of [[[...messages, first, second]], [[first, second]], [[first], [second]]]) {
        assertEquals(await rulesIn(...files), ["invariant"]);
      }
    });
  }

  it("is not a label that no message confirms", async () => {
    const log = [...committed(["a"]), applied("at 1 node 1 a"), applied("at 1 node 2 a")];
    assertEquals(await rulesIn(log), []);
    assertMatch(notesOn(log), /Ignored 2 malformed statements/);
  });
});

describe("two untitled tests", LANDING, () => {
  const test = (heartbeats: number, end: Lines): Lines => [
    ...[2, 3].map((to) => ask(1, to, 1)),
    ...Array.from({ length: heartbeats }, (_, i) => send(1, 2 + i % 2, 1)),
    ...end,
  ];
  const replicated = (entry: string | object): Lines => [2, 3].map((to) => send(1, to, 1, [0, 0], [entry]));
  const ENDS: Readonly<Record<string, readonly [Lines, Lines]>> = {
    "entries": [replicated("milk"), replicated("tea")],
    "applied commands": [[...replicated({}), applied(1, 1, "milk")], [...replicated({}), applied(1, 1, "tea")]],
    "votes": [[ask(2, 3, 2)], [...replicated("tea"), ask(3, 2, 2, [1, 1])]],
    "log lengths": [[...replicated("a"), send(1, 2, 1, [1, 1], ["b"])], [...replicated("a"), ask(2, 3, 2, [1, 1])]],
  };

  for (const [difference, [first, second]] of Object.entries(ENDS)) {
    it(`are separated by their ${difference}, however long they idle`, async () => {
      for (const heartbeats of [4, 300]) {
        assertEquals(await rulesIn([...test(heartbeats, first), ...test(heartbeats, second)]), []);
      }
    });
  }

  it("are not inferred from one duplicated vote and a lost entry", async () => {
    const log = [...test(2, replicated("milk")), ask(1, 2, 1), send(1, 2, 1), ask(2, 3, 2, [0, 0], false)];
    assertEquals(await rulesIn(log), ["acked-entry-lost"]);
  });
});

it("a response answers a request of its own kind, although another has the same id", () => {
  const withId = (call: string): Lines => {
    const [request, response] = asMessages(call, { inReplyTo: 1 });
    return [request.replace("{", '{"msgId":1,'), response];
  };
  const [[asked, granted], [beat, acked]] = [withId(ask(1, 3, 1)), withId(send(1, 3, 1))];
  const rules = (...lines: Lines): Lines =>
    right(checkLog([...withId(ask(1, 2, 1)), ...lines])).violations.map(({ rule }) => rule);
  const rival = withId(ask(3, 2, 1, [0, 0], false));
  assertEquals(rules(...rival, ...withId(ask(1, 3, 1, [0, 0], false)), beat, acked), []);
  assertEquals(rules(...rival, asked, beat, granted, acked), ["two-votes"]);
  assertEquals(rules(beat, asked, granted, acked, ...rival), ["two-votes"]);
});
