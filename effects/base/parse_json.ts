// Parses all JSON that holds users' data.
//
// In Deno 2.9, `JSON.parse` can return another key for one that has an escape, such as `\` for `"`. That depends on which
// objects the process has seen before, so replicas would differ (V8 issue 521080746, nodejs/node#63785). Strings by
// themselves and keys without escapes are parsed correctly. So escaped keys get aliases, and are renamed after parsing.

/** Matches the last escape of a key. It may also match inside a string, which only costs time. */
const ESCAPED_KEY = /\\.[^"\\]*"\s*:/;
const COLON = /\s*:/y;
/** An alias is this character and a number. A real key that begins with it gets an alias too. */
const ALIAS_PREFIX = "\ue000";

/** Like `JSON.parse` without a reviver. */
// deno-lint-ignore no-explicit-any
export function parseJson(text: string): any {
  if (!text.includes("\\") || !ESCAPED_KEY.test(text)) return JSON.parse(text);
  try {
    const keys: string[] = [];
    return withRealKeys(JSON.parse(withAliases(text, keys)), keys);
  } catch (error) {
    JSON.parse(text); // its error has the position in the real text
    throw error;
  }
}

/** Adds the key of each alias to `keys`. */
function withAliases(text: string, keys: string[]): string {
  const parts: string[] = [];
  let copied = 0;
  for (let start = text.indexOf('"'); start >= 0;) {
    const end = endOfString(text, start);
    COLON.lastIndex = end;
    const key = COLON.test(text) ? text.slice(start, end) : "";
    if (key.includes("\\") || key[1] === ALIAS_PREFIX) {
      parts.push(text.slice(copied, start), `"${ALIAS_PREFIX}${keys.length}"`);
      keys.push(JSON.parse(key));
      copied = end;
    }
    start = text.indexOf('"', end);
  }
  return parts.join("") + text.slice(copied);
}

/** The offset after the string that begins at `start`. */
function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at + 1;
}

/** Replaces each alias by its key. It does not recurse, so that the result does not depend on the size of the stack. */
function withRealKeys(root: unknown, keys: readonly string[]): unknown {
  const holder = [root];
  // The loop also visits the objects that it adds.
  const parents: object[] = [holder];
  for (const parent of parents) {
    for (const [name, child] of Object.entries(parent)) {
      if (typeof child !== "object" || child === null) continue;
      const renamed = withOwnKeysRenamed(child, keys);
      if (renamed !== child) Reflect.set(parent, name, renamed);
      parents.push(renamed);
    }
  }
  return holder[0];
}

/** Returns `object` itself if it has no alias, and otherwise a copy, which keeps the order of the keys. */
function withOwnKeysRenamed(object: object, keys: readonly string[]): object {
  if (Array.isArray(object) || !Object.keys(object).some(isAlias)) return object;
  const realKey = (key: string): string => isAlias(key) ? keys[Number(key.slice(ALIAS_PREFIX.length))] : key;
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [realKey(key), value]));
}

function isAlias(key: string): boolean {
  return key[0] === ALIAS_PREFIX;
}
