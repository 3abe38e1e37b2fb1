/**
 * Feature flags on three processes. Clients read the flags from any process and are notified of changes:
 *
 *     deno add npm:hono
 *     deno run -A feature_flags.ts 1
 *     curl -X PUT http://127.0.0.1:8001/flags/new-checkout/on
 *     curl http://127.0.0.1:8002/flags
 *     curl -N http://127.0.0.1:8003/changes
 *
 * Start the processes 1, 2 and 3 in separate terminals before you send requests.
 *
 * `/changes` starts with all earlier changes. A client that reconnects to any process with `Last-Event-ID` receives
 * each change exactly once.
 */
import { text } from "node:stream/consumers";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { Hono } from "hono";
import { streamSSE } from "hono/streaming";
import { fileStorage, jsonCodec, startNode, type StateMachine, tcpTransport } from "@raftfold/raftfold";

const Flag = t.type({ name: t.string, on: t.boolean });
const Change = t.type({ name: t.string, on: t.boolean, since: t.number });

type Flag = t.TypeOf<typeof Flag>;
type Change = t.TypeOf<typeof Change>;

export function featureFlags(): StateMachine<Flag, Change | null, null, readonly Change[]> {
  let flags = new Map<string, Change>();

  const apply = ({ name, on }: Flag, since: number): Change | null => {
    if (flags.get(name)?.on === on) return null; // unchanged
    const change = { name, on, since };
    flags.set(name, change);
    return change;
  };

  return {
    codec: { command: jsonCodec(Flag), reply: jsonCodec(t.union([Change, t.null])) },
    apply: ({ commands, time = 0 }) => commands.map((flag) => apply(flag, time)),
    toWatchers: (_flag, change) => change, // null hides a no-op from watchers
    query: () => [...flags.values()],
    async *snapshot() {
      yield new TextEncoder().encode(JSON.stringify([...flags]));
    },
    async restore(chunks) {
      flags = new Map(JSON.parse(await text(chunks)));
    },
  };
}

if (import.meta.main) {
  const id = Number(Deno.args[0]);
  const node = await startNode({
    id,
    cluster: { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" },
    storage: fileStorage(`data/${id}`),
    transport: tcpTransport({ listen: `127.0.0.1:${7000 + id}` }),
    stateMachine: featureFlags(),
  });
  node.stopped.then((reason) => Deno.exit(reason.type === "Closed" ? 0 : 1)); // the node has logged why
  Deno.addSignalListener("SIGINT", () => node.close());

  const app = new Hono();
  app.put("/flags/:name/:to{on|off}", async (context) => {
    const { name, to } = context.req.param();
    const changed = await node.propose({ name, on: to === "on" });
    return E.isRight(changed) ? context.json(changed.right) : context.json(changed.left, 503);
  });
  app.get("/flags", async (context) => {
    const flags = await node.read(null);
    return E.isRight(flags) ? context.json(flags.right) : context.json(flags.left, 503);
  });
  app.get("/changes", (context) =>
    streamSSE(context, async (stream) => {
      const left = new AbortController();
      stream.onAbort(() => left.abort());
      const after = Number(context.req.header("Last-Event-ID") ?? 0);
      for await (const event of node.watch({ after, snapshot: false, signal: left.signal })) {
        // After a "Missed" event the log no longer has the changes, so send all flags instead.
        const flags = event.type === "Applied" ? E.right([event.reply]) : await node.read(null);
        if (E.isLeft(flags)) return; // the client reconnects
        await stream.writeSSE({ id: `${event.index}`, data: JSON.stringify(flags.right) });
      }
    }));
  Deno.serve({ hostname: "127.0.0.1", port: 8000 + id }, app.fetch);
}
