// Redis' keyspace notifications: the pub/sub messages that announce changes to keys.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import { literalPrefix } from "../engine/glob.ts";
import { asLatin1 } from "../engine/words.ts";
import type { Publish } from "../machine/command.ts";
import type { AllDeleted, KeyChange } from "../machine/events.ts";
import type { TopicKind } from "./client_state.ts";

const ASCII = new TextEncoder();

const PREFIX = "__key";

const KEYSPACE = ASCII.encode("__keyspace@0__:");

export type Message = Pick<Publish, "channel" | "message">;

/** Whether a subscription can match a keyspace notification. */
export function matchesKeyEvents(kind: TopicKind, name: Bytes): boolean {
  const prefix = asLatin1(kind === "pattern" ? literalPrefix(name) : name, PREFIX.length);
  return kind === "pattern" ? PREFIX.startsWith(prefix) : prefix === PREFIX;
}

/** The notifications for a change. As in Redis, `FLUSHDB` produces none. */
export function keyEvents(change: KeyChange | AllDeleted): readonly Message[] {
  if (change.type === "AllDeleted") return [];
  return change.cf === "default" ? namesOf(change).flatMap((event) => keyEvent(change.key, event)) : [];
}

/** `__keyspace@0__:KEY` receives the event name, and `__keyevent@0__:EVENT` receives the key. */
export function keyEvent(key: Bytes, event: string): readonly Message[] {
  return [
    { channel: concatBytes([KEYSPACE, key]), message: ASCII.encode(event) },
    { channel: ASCII.encode(`__keyevent@0__:${event}`), message: key },
  ];
}

function namesOf(change: KeyChange): readonly string[] {
  switch (change.type) {
    case "Set":
      return (change.deadline ?? Infinity) < Infinity ? ["set", "expire"] : ["set"];
    case "Expires":
      return [change.deadline < Infinity ? "expire" : "persist"];
    case "Changed":
      return [change.event];
    case "Deleted":
      return ["del"];
  }
}
