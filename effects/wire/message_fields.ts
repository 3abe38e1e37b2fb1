// Generic traversal and construction of messages, field by field.
import type { Header, Message, MessageType, Tagged } from "../../core/message.ts";
import { fieldsOf, type Kind, type Values } from "./message_table.ts";

/** Produces a field's value. `before` is its current value if an existing message is being transformed. */
export type MakeField = <K extends Kind>(kind: K, name: string, before: Values[K]) => Values[K];

/** Calls `visit` for each non-header field of `message`, in table order. */
export function forEachField(message: Message, visit: <K extends Kind>(kind: K, value: Values[K]) => void): void {
  const fields = fieldsOf(message.type);
  const values = asRecord(message);
  for (const name in fields) visit(fields[name], values[name]);
}

/** Builds a message from its type and header, calling `make` for each other field in table order. */
export function buildMessage<M extends Message>(beginning: Tagged<MessageType> & Partial<Header>, make: MakeField): M {
  const fields = fieldsOf(beginning.type);
  const values = asRecord({ ...beginning });
  for (const name in fields) values[name] = make(fields[name], name, values[name]);
  return values as unknown as M; // the compiler checks that the table lists exactly each type's fields
}

function asRecord(message: object): Record<string, Values[Kind]> {
  return message as Record<string, Values[Kind]>;
}
