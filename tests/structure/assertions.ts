/**
 * A linter for tests: where one fails, it says what it saw, and in which file it is, and it does so again.
 *
 * @module
 */
import { pathToFileURL } from "node:url";

const TESTS = new URL("../", import.meta.url).href;

/** These say only that something was not true; every other assertion shows the values. */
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
              const message = `Cannot use \`${name}\` without a message: a failure would not say what was seen.`;
              context.report({ node, message, hint: "Use assertEquals, assertGreater, … or add a message." });
            }
            if (name === "assertEquals" && node.arguments.length === 2 && isComparison(actual) && isBoolean(expected)) {
              const message = "Cannot compare a comparison: a failure would say only that it was true or false.";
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
            const message = "Cannot test a property without a seed: each run would try something else.";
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
