// Measures `replay` on a generated log: `deno run -A tests/replay/safety/measure.ts LINES [text|json|native]`.
//
// Three nodes replicate one command at a time, and the leader changes every 200 commands.
import process from "node:process";
import { bootstrap, DEFAULT_OPTIONS as options, type Message, proposal } from "../../../core/mod.ts";
import { main } from "../../../effects/cli.ts";
import { forEachSent } from "../../../effects/replay/common/message_origin.ts";
import { recordLog } from "../../../effects/replay/message_log/mod.ts";
import { right } from "../../either.ts";
import { etcdJson, etcdText } from "../foreign/go_formats.ts";

const [count = "100000", format = "text", path] = Deno.args;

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
      if (format !== "native") lines.push(...(format === "text" ? etcdText : etcdJson)(id, message));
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
  let peak = 0;
  const sampler = setInterval(() => peak = Math.max(peak, process.memoryUsage().rss), 20);
  const out = (line: string): void => void (/Checked|skipped|violation/.test(line) && console.log(line));
  await main(["replay", path], { out, err: console.error, terminal: false });
  clearInterval(sampler);
  const { system, user } = process.cpuUsage();
  console.log(
    `${count} ${format} lines: ${((user + system) / 1e6).toFixed(1)} s CPU, ${Math.round(peak / 1e6)} MB peak RSS`,
  );
}
