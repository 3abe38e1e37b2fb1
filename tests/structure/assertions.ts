// Lint rules for tests: a failure must show the actual values and be reproducible.
import { pathToFileURL } from "node:url";

const TESTS = new URL("../", import.meta.url).href;

/** These assertions show no values when they fail. */
const SILENT = new Set(["assert", "assertFalse"]);

const plugin: Deno.lint.Plugin = {
  name: "tests",
  rules: {
    "say-what-was-seen": {
      create(context) {
        if (!pathToFileURL(context.filename).href.startsWith(TESTS)) return {};
        return {
          CallExpression(node) {
            const name = node.callee.type === "Identifier" ? node.callee.name : "";
            const [actual, expected] = node.arguments;
            if (SILENT.has(name) && node.arguments.length === 1) {
              const message = `${name}() needs a message that shows the actual value.`;
              context.report({ node, message, hint: "Use assertEquals, assertGreater, … or add a message." });
            }
            if (name === "assertEquals" && node.arguments.length === 2 && isComparison(actual) && isBoolean(expected)) {
              const message = "Asserting on a boolean expression hides the compared values.";
              context.report({ node, message, hint: "Use the assertion that compares by itself." });
            }
          },
        };
      },
    },

    "seed-properties": {
      create(context) {
        if (!pathToFileURL(context.filename).href.startsWith(TESTS)) return {};
        return {
          CallExpression(node) {
            const { arguments: [, parameters], callee } = node;
            if (
              callee.type !== "MemberExpression" || !isNamed(callee.object, "fc") || !isNamed(callee.property, "assert")
            ) {
              return;
            }
            if (parameters?.type === "ObjectExpression" && parameters.properties.some(isSeed)) return;
            const message = "A property test needs a seed to be reproducible.";
            context.report({ node, message, hint: "Add `{ seed: 1 }`." });
          },
        };
      },
    },
  },
};
export default plugin;

function isNamed(node: Deno.lint.Node, name: string): boolean {
  return node.type === "Identifier" && node.name === name;
}

function isSeed(node: Deno.lint.Node): boolean {
  return node.type === "Property" && isNamed(node.key, "seed");
}

function isComparison({ type }: Deno.lint.Node): boolean {
  return type === "BinaryExpression" || type === "LogicalExpression" || type === "UnaryExpression";
}

function isBoolean(node: Deno.lint.Node): boolean {
  return node.type === "Literal" && typeof node.value === "boolean";
}
