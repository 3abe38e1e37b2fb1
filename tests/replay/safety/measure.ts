// Measures `replay` on a generated log, on Linux: `deno run -A tests/replay/safety/measure.ts LINES [FORMAT]`.
// The formats are native and the keys of `PRINTERS`.
//
// Three nodes replicate one command at a time, and the leader changes every 200 commands.
import process from "node:process";
import { bootstrap, DEFAULT_OPTIONS as options, type Message, proposal } from "../../../core/mod.ts";
import { main } from "../../../effects/cli.ts";
import { forEachSent, isFromPeer } from "../../../effects/replay/common/message_origin.ts";
import { recordLog } from "../../../effects/replay/message_log/mod.ts";
import { right } from "../../either.ts";
import { etcdJson, etcdText } from "../foreign/go_formats.ts";
import { ask, asMessages, send } from "../message_log/rpc_lines.ts";
import { kv } from "../message_log/tinykv_lines.ts";

const [count = "100000", format = "text", path] = Deno.args;

/** Every request of this run is accepted. */
function calls(to: number, message: Message): readonly string[] {
  if (message.type === "RequestVote") {
    return [ask(message.from, to, message.term, [message.last.index, message.last.term])];
  }
  if (message.type !== "Append") return [];
  const { commit, entries, from, prev, term } = message;
  return [
    send(from, to, term, [prev.index, prev.term], entries.map(({ data }) => new TextDecoder().decode(data)), commit),
  ];
}

function tinykv(to: number, message: Message): readonly string[] {
  if (!isFromPeer(message)) return [];
  const { index, term } = "prev" in message ? message.prev : "last" in message ? message.last : { index: 0, term: 0 };
  const entries = (message.type === "Append" ? message.entries : []).map(({ data, index, term }) =>
    `term:${term} index:${index} data:"${new TextDecoder().decode(data)}" `
  ).join(" ");
  return [
    `2026/01/31 12:00:00 ${
      kv(message.type, `${message.from}>${to}`, message.term, { ...message, prev: [index, term], entries })
    }`,
  ];
}

const PRINTERS: Readonly<Record<string, typeof calls>> = {
  text: etcdText,
  json: etcdJson,
  tinykv,
  calls,
  messages: (to, message) => calls(to, message).flatMap((line) => asMessages(line)),
};

function generate(): string {
  const lines: string[] = [];
  const log = recordLog({ write: (line) => void (format === "native" && lines.push(line)) });
  const nodes = [1, 2, 3].map((id) => right(bootstrap({ id, options }, [1, 2, 3])));
  for (let i = 0; lines.length < Number(count); i++) {
    const entries = [proposal(new TextEncoder().encode(`put k${i}=value`))];
    const inbox: [number, Message][] = [[
      1 + Math.floor(i / 200) % 3,
      i % 200 === 0 ? { type: "Campaign" } : { type: "Propose", ticket: i, entries },
    ]];
    for (const [id, message] of inbox) {
      if (format !== "native") lines.push(...PRINTERS[format](id, message));
      const [node, outbox] = log.step(nodes[id - 1], message);
      nodes[id - 1] = node;
      forEachSent(outbox, (sent) => inbox.push(["to" in sent ? sent.to : id, sent]));
      for (const effect of outbox) {
        if (effect.type === "Apply") inbox.push([id, { type: "Applied", index: effect.entries.at(-1)!.index }]);
      }
    }
  }
  return lines.slice(0, Number(count)).join("\n");
}

if (path === undefined) {
  const file = await Deno.makeTempFile();
  await Deno.writeTextFile(file, generate());
  // A separate process keeps the generator out of the measurement.
  await new Deno.Command(Deno.execPath(), { args: ["run", "-A", import.meta.url, count, format, file] }).spawn().status;
  await Deno.remove(file);
} else {
  const out = (line: string): void => void (/Checked|skipped|violation/.test(line) && console.log(line));
  await main(["replay", path], { out, err: console.error, terminal: false });
  // A timer could not sample the memory while the check runs.
  const peak = 1024 * Number(/VmHWM:\s*(\d+)/.exec(Deno.readTextFileSync("/proc/self/status"))?.[1]);
  const { system, user } = process.cpuUsage();
  console.log(
    `${count} ${format} lines: ${((user + system) / 1e6).toFixed(1)} s CPU, ${Math.round(peak / 1e6)} MB peak RSS`,
  );
}
