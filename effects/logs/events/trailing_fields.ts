// Recognizes the fields that a logger appends to a line, such as `node=1 thread=main`.
//
// A statement ends with free text, so such fields would become part of an applied command or of a list of voters, and
// make equal commands differ. Nothing marks where they begin. The callers therefore pass a test that decides which
// candidates really come from the logger.

/** What loggers append: `key=value`, `, key: value`, a flat JSON object, or a remark in brackets. */
const LAST_FIELD =
  /(?:\s([\w.@-]+)=(?:"(?:[^"\\]|\\.)*"|[^\s"]*)|, ([\w.-]+): [^\s,{}]+|\s(\{ ?"?\w+"?:)[^{}]*\}|\s([[(][^[\]()]+[\])]))$/;
/** The usual keys of loggers. The last is the shape of a source position, such as `(raft.py:12)`. */
const LOGGER_KEY = /^\W*(?:node|server|peer|thread|pid|host|time|ts\b|level|logger|caller|module|_\._:_)/i;
/** A container's JSON record, with the line that it wraps. */
const CONTAINER_RECORD = /^\{.*?"(?:log|message)": ?"((?:[^"\\]|\\.){0,99999})"/i;
const MAX_FIELD_CHARS = 300;
const MAX_FIELDS = 16;

interface TrailingField {
  readonly key: string;
  /** As printed, with its separator. */
  readonly field: string;
  /** The line up to this field. */
  readonly before: string;
}

/** Yields what look like fields at the end of a line, the last one first. */
export function* trailingFields(line: string): Generator<TrailingField> {
  const keys = new Set<string>();
  let before = line.trimEnd();
  while (keys.size < MAX_FIELDS) {
    const found = LAST_FIELD.exec(before.slice(-MAX_FIELD_CHARS));
    if (found === null) return;
    const [field, keyBeforeEquals, keyBeforeColon, objectStart, remark] = found;
    // A remark has no key, so its shape serves as one.
    let key = keyBeforeEquals ?? keyBeforeColon ?? objectStart ?? remark.replace(/\w+/g, "_");
    // A repeated key counts as another one, because only the last field of `add node=4 node=1` is the logger's.
    while (keys.has(key)) key += "'";
    keys.add(key);
    before = before.slice(0, -field.length).trimEnd();
    yield { key, field, before };
  }
}

/** Removes the fields at the end of a line, for as long as `isField` accepts them. */
export function withoutFields(
  line: string,
  isField: (candidate: TrailingField) => boolean,
): { readonly text: string; readonly keys: readonly string[] } {
  const keys: string[] = [];
  let text = line.trimEnd();
  for (const candidate of trailingFields(line)) {
    if (!isField(candidate)) break;
    keys.push(candidate.key);
    text = candidate.before;
  }
  return { text, keys };
}

/** The keys of a logger's fields after a message. A message may itself look like fields, but not after its term. */
export function loggerKeysAfterMessage(line: string): readonly string[] {
  return withoutFields(unwrapped(line), ({ before }) => /term/i.test(before)).keys;
}

/** The keys of a logger's fields on any other line. It may end with a command such as `x=1`, so only usual keys count. */
export function loggerKeysAfterText(line: string): readonly string[] {
  return withoutFields(unwrapped(line), ({ key }) => LOGGER_KEY.test(key)).keys;
}

function unwrapped(line: string): string {
  const wrapped = CONTAINER_RECORD.exec(line)?.[1];
  return wrapped === undefined ? line : unescaped(wrapped);
}

/** Decodes the contents of a string in a logger's record. */
export function unescaped(text: string): string {
  try {
    return JSON.parse(`"${text}"`);
  } catch {
    return text; // Escapes that JSON lacks are the same on every node.
  }
}
