// Makes the lines of a fuzz report easier to read. The saved log keeps the messages as the nodes have encoded them.
import { typeNameOf } from "../../logs/mod.ts";
import type { Cluster } from "./cluster.ts";

/** Go encodes bytes as Base64. These begin with "cmd" or "state", as do the commands and snapshots of a run. */
const ENCODED_DATA = /"((?:Y21k|c3RhdG)[A-Za-z\d+/]{1,24}={0,2})"/g;
const NUMBERED_TYPE = /"(msg_type|type)":(\d\d?)(?=,"to":)/g;
/** Bookkeeping fields that our adapter for the labs of MIT 6.5840 adds to each message. */
const ADAPTER_IDS = /,"rpcId":\d+(,"success":\w+)?(?:,"wire":\d+)?(?=\})/g;

/** Names the types of protobuf messages, decodes commands, and omits the adapter's own fields. */
export function readable(line: string): string {
  return line
    .replace(NUMBERED_TYPE, (whole, field, number) => {
      const name = typeNameOf(field === "type" ? "etcd" : "tinykv", Number(number));
      return name === undefined ? whole : `"${field}":"${name}"`;
    })
    .replace(ENCODED_DATA, (whole, data) => {
      const text = data.length % 4 === 0 ? atob(data) : "";
      return /^(?:cmd|state)\d+$/.test(text) ? `"${text}"` : whole;
    })
    .replace(ADAPTER_IDS, "$1");
}

/** The proposals and faults before line `end` of the log. Consecutive equal ones share a line. */
export function storyOf({ lines, story }: Cluster, end: number = lines.length): readonly string[] {
  const earlier = new Set(lines.slice(0, end));
  const groups: { readonly text: string; readonly times: string[] }[] = [];
  for (const line of story.filter((event) => earlier.has(`# ${event}`))) {
    const [time] = line.split(" ", 1);
    const text = line.slice(time.length);
    if (groups.at(-1)?.text === text) groups[groups.length - 1].times.push(time);
    else groups.push({ text, times: [time] });
  }
  return groups.map(({ text, times }) =>
    times.length === 1 ? times[0] + text : `${times[0]} to ${times.at(-1)}${text} (${times.length} times)`
  );
}
