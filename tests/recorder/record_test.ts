/** `recordLog` yields a log that folds to the program's states. */
import { assertEquals } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS as options, type Message, type Node, step } from "../../core/mod.ts";
import { foldLog, Node as NodeCodec, recordLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";
import { singleNodeRun } from "../recording/node_runs.ts";

const CAMPAIGN: Message = { type: "Campaign" };

function fresh(id: number): Node {
  return right(bootstrap({ id, options }, [1, 2, 3]));
}

Deno.test("recordLog's step matches the core reducer, and its log folds to the same states", () => {
  const { first, steps } = singleNodeRun({ commands: 20, compactEvery: 10 });
  const log = recordLog();
  const last = steps.reduce((node, { message }) => log.step(node, message)[0], first);
  assertEquals(NodeCodec.encode(last), NodeCodec.encode(steps[steps.length - 1].after));
  const folded = right(foldLog(log.text()));
  assertEquals([...folded.values()].map(NodeCodec.encode), [NodeCodec.encode(last)]);
});

Deno.test("freshly bootstrapped nodes need only the header", () => {
  const log = recordLog({ now: () => 7 });
  for (const id of [2, 1]) log.step(fresh(id), CAMPAIGN);
  assertEquals(log.lines, [
    '{"version":"1.9","nodes":[1,2,3],"disk":"logged"}',
    '{"node":2,"at":7,"message":{"type":"Campaign"}}',
    '{"node":1,"at":7,"message":{"type":"Campaign"}}',
  ]);
});

Deno.test("a log whose first step is that of a node that joins later can be read", () => {
  const log = recordLog();
  const nodes = [4, 1].map((id) => log.step(fresh(id), CAMPAIGN)[0]);
  assertEquals([...right(foldLog(log.text())).values()].map(NodeCodec.encode), nodes.map(NodeCodec.encode));
});

Deno.test("a state that does not follow from the previous step is logged", () => {
  const lines: string[] = [];
  const log = recordLog({ write: (line) => lines.push(line) });
  log.step(fresh(1), CAMPAIGN);
  const [candidate] = step(fresh(1), CAMPAIGN);
  log.step(structuredCloneOf(candidate), CAMPAIGN); // the same state, but another object
  log.step(fresh(1), CAMPAIGN); // restarted with an empty disk
  assertEquals(lines.map((line) => Object.keys(JSON.parse(line)).join(" ")), [
    "version nodes disk",
    "node message",
    "node message",
    "node state",
    "node message",
  ]);
  assertEquals(right(foldLog(lines)).get(1)?.term, 1);
  assertEquals(log.lines, []);
});

function structuredCloneOf(node: Node): Node {
  return right(NodeCodec.decode(JSON.parse(JSON.stringify(NodeCodec.encode(node)))));
}
