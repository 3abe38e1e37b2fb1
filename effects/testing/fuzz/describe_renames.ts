// Writes the line of code, in the user's language, that gives a message's field a name that the fuzzer knows. `field_advice.ts`
// guesses which field that is.

export type Language = "go" | "javascript" | "python" | "rust" | "other";

/** A field of Figure 2, and the implementation's own field that seems to hold its value. */
export interface Rename {
  readonly name: string;
  readonly own: string;
  /** Whether the own field holds a code, and not the boolean that is needed. */
  readonly isCode: boolean;
}

/** What carries the renamed fields: the message itself, or each of its entries. */
type Holder = "entry" | "message";

export function languageOf(command: readonly string[]): Language {
  const has = (pattern: RegExp): boolean => command.some((word) => pattern.test(word));
  if (has(/\.py$|(?:^|[\\/])python[\d.]*(?:\.exe)?$/)) return "python";
  if (has(/^go$|\.go$|^-test\./)) return "go";
  if (has(/^cargo$|target[\\/](?:debug|release)[\\/]/)) return "rust";
  return has(/\.[cm]?[jt]s$/) ? "javascript" : "other";
}

export function describeRenames(renames: readonly Rename[], language: Language, holder: Holder, type: string): string {
  const meanings = listOf(
    renames,
    ({ isCode, name, own }) => isCode ? `the value OK of ${own} means success` : `${own} is ${name}`,
  );
  const fallback = `add ${listOf(renames, ({ name }) => `"${name}"`)} to the JSON of each such ${holder}.`;
  return `If ${meanings}, ${adviceIn(language, renames, holder, type) ?? fallback}`;
}

/** Null if no one-line change is known for that language. */
function adviceIn(language: Language, renames: readonly Rename[], holder: Holder, type: string): string | null {
  const where = holder === "entry" ? "for each entry that is sent" : "before such a message is sent or returned";
  const code = renames.find(({ isCode }) => isCode);
  switch (language) {
    case "javascript": {
      const fields = listOf(renames, ({ isCode, name, own }) => `${name}: ${holder}.${own}${isCode ? " === OK" : ""}`);
      return `add this ${where}: Object.assign(${holder}, { ${fields} });`;
    }
    case "python": {
      const fields = listOf(renames, ({ isCode, name, own }) => `${name}=${holder}["${own}"]${isCode ? " == OK" : ""}`);
      return `add this ${where}: ${holder}.update(${fields})`;
    }
    case "go": {
      const tags = listOf(renames, ({ name, own }) => `the tag \`json:"${name}"\` to the field ${own}`);
      if (code === undefined) return `add ${tags}.`;
      if (!type.endsWith("Reply")) return null;
      return `add this for the adapter of 6.5840: func (r *${type}) FuzzSuccess() bool { return r.${code.own} == OK }`;
    }
    case "rust": {
      const attributes = listOf(renames, ({ name, own }) => `#[serde(rename = "${name}")] to the field ${own}`);
      return code === undefined ? `add ${attributes}.` : null;
    }
    case "other":
      return null;
  }
}

function listOf(renames: readonly Rename[], format: (rename: Rename) => string): string {
  return renames.map(format).join(", ");
}
