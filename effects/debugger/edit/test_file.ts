// Generates a Deno test that plays a script and asserts a property.
import { Log } from "../../../core/log.ts";
import { isInstance } from "../../base/realm.ts";
import type { Script, ScriptLine } from "./script.ts";
import { describeMessage } from "../../describe/describe.ts";

/**
 * The form of the property's export: a function of each step, a factory, or a `Check`. "same" requires another reducer
 * to behave identically.
 */
export type PropertyForm = "step" | "factory" | "check" | "same";

/** The name and the imports of a test. */
export interface TestFile {
  /** The name of the test. */
  readonly name: string;
  /** The import specifier for `Log`. */
  readonly core: string;
  /** The import specifier for `objectionTo`. */
  readonly debugger: string;
  /** The import specifier for the `step` under test. */
  readonly reducer: string;
  /** The import specifier for the property or, with "same", for the other `step`. */
  readonly property: string;
  /** The form of the property's export. */
  readonly form: PropertyForm;
}

/** Returns the source of a test that fails if `script` violates the property. */
export function testOf(script: Script, file: TestFile): string {
  const nodes = script.nodes.map((node) => `    ${literal(node)},`);
  const lines = script.lines.map((line) => `    ${literal(line)}, // ${describeLine(line)}`);
  const data = [...nodes, ...lines].join("\n");
  return [
    `/** ${file.name.replaceAll("*/", "* /")} */`,
    ...imports(file, data.includes("Log.of(")),
    "",
    ...optionLiterals(data),
    "/** The states with which the nodes begin, and the messages that they receive. */",
    "const script: Script = {",
    "  nodes: [",
    ...nodes,
    "  ],",
    "  lines: [",
    ...lines,
    "  ],",
    "};",
    "",
    `Deno.test(${JSON.stringify(file.name)}, () => {`,
    `  const objection = objectionTo(script, ${PROPERTIES[file.form]}, step);`,
    "  if (objection === null) return;",
    "  const { node, number, sentence } = objection;",
    "  throw new Error(`step ${number} of node ${node}: ${sentence}`);",
    "});",
    "",
  ].join("\n");
}

const PROPERTIES: Readonly<Record<PropertyForm, string>> = {
  step: "() => property",
  factory: "property",
  check: "() => property",
  same: "doesTheSame(other)",
};

/** A short description of a script line. */
export function describeLine(line: ScriptLine): string {
  return line.type === "told" ? describeMessage(line.message) : "starts again";
}

function imports({ core, debugger: tools, form, property, reducer }: TestFile, usesLog: boolean): readonly string[] {
  const same = form === "same";
  return [
    ...(usesLog ? [`import { Log } from ${JSON.stringify(core)};`] : []),
    `import { ${same ? "doesTheSame, " : ""}objectionTo, type Script } from ${JSON.stringify(tools)};`,
    `import { step } from ${JSON.stringify(reducer)};`,
    `import ${same ? "{ step as other }" : "property"} from ${JSON.stringify(property)};`,
  ];
}

/** Defines `none` and `some` if the generated literals use them. */
function optionLiterals(data: string): readonly string[] {
  const lines: string[] = [];
  if (/\bnone\b/.test(data)) lines.push('const none = { _tag: "None" } as const;', "");
  if (data.includes("some(")) {
    lines.push('function some<A>(value: A): { readonly _tag: "Some"; readonly value: A } {');
    lines.push('  return { _tag: "Some", value };', "}", "");
  }
  return lines;
}

/** Formats a value as TypeScript source. */
export function literal(value: unknown): string {
  if (typeof value === "number") return Object.is(value, -0) ? "-0" : String(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? "undefined";
  if (isInstance(value, Uint8Array)) return `Uint8Array.of(${[...value].join(", ")})`;
  if (value instanceof Log) {
    return `Log.of(${literal(value.snapshot)}, ${literal(value.slice(value.first, value.last.index))})`;
  }
  if (Array.isArray(value)) return `[${value.map(literal).join(", ")}]`;
  if ("_tag" in value) return "value" in value ? `some(${literal(value.value)})` : "none";
  return `{ ${Object.entries(value).map(([name, member]) => `${name}: ${literal(member)}`).join(", ")} }`;
}
