// A lint rule against code that reads a sentence of raftfold's own. Rewording the sentence would change the code's
// decision without a compiler error. Keep the fact as data, and write the sentence last.
import { pathToFileURL } from "node:url";

type Node = Deno.lint.Node;

const EFFECTS = new URL("../../effects/", import.meta.url).href;
const CHECKED = /^(?:recorder|describe|recording|checks|logs|debugger|testing|cli\/testing)\//;

/** The names of the variables and fields that hold a sentence. A line of a user's log is called `text` or `line`. */
const SENTENCE =
  /^(?:message|note|cause|reason|explanation|sentence|remedy|advice|why|gap|doubt|screen|absence|change|description)s?$|[a-z](?:Note|Cause|Reason|Sentence)s?$/;

/** The functions that return a sentence. */
const WRITER = /^(?:describe|explain|why|narrate)[A-Z]|^(?:reasonOf|linesOfSentences|adviceOn|remedyFor)$|InWords$/;

/** The methods that look into a string. Arrays have some of them too. */
const READS = /^(?:match|matchAll|search|startsWith|endsWith|split|replace|replaceAll)$/;
const SEARCHES = /^(?:includes|indexOf|lastIndexOf)$/;

/** The methods whose result is still the sentence, or a list of them. */
const KEEPS = /^(?:trim|trimStart|trimEnd|toLowerCase|slice|at|join|flat|filter)$/;

/** The methods that pass each item of a list to a callback. */
const ITERATES = /^(?:some|every|find|findLast|findIndex|filter|map|flatMap|forEach)$/;

/** A pattern that can only match punctuation or white space formats a sentence, and does not depend on its words. */
function hasNoWords(node: Node | undefined): boolean {
  if (node?.type !== "Literal") return false;
  const source = node.raw.replace(/\\[nrts]|\\p\{C\w?\}|(?<=\/)[gimu]+$/g, "");
  return !/[\p{L}\p{N}]/u.test(source);
}

function nameOf(node: Node): string {
  if (node.type === "Identifier" || node.type === "PrivateIdentifier") return node.name;
  return node.type === "MemberExpression" && !node.computed ? nameOf(node.property) : "";
}

/** Whether the identifier is the item in `sentences.some((item) => …)`. */
function isItemOfSentences(
  identifier: Deno.lint.Identifier,
  scope: Node | Deno.lint.TSParameterProperty = identifier,
): boolean {
  if (scope.type === "Program" || !("parent" in scope)) return false;
  const declares = scope.type === "ArrowFunctionExpression" &&
    scope.params.some((one) => one.type === "Identifier" && one.name === identifier.name);
  if (!declares) return isItemOfSentences(identifier, scope.parent);
  const callee = scope.parent.type === "CallExpression" ? scope.parent.callee : null;
  return callee?.type === "MemberExpression" && ITERATES.test(nameOf(callee)) && isSentence(callee.object);
}

function isSentence(node: Node): boolean {
  switch (node.type) {
    case "Identifier":
      return SENTENCE.test(node.name) || isItemOfSentences(node);
    case "MemberExpression":
      return node.computed ? isSentence(node.object) : SENTENCE.test(nameOf(node));
    case "ChainExpression":
    case "TSNonNullExpression":
      return isSentence(node.expression);
    case "LogicalExpression":
      return isSentence(node.left) || isSentence(node.right);
    case "TemplateLiteral":
      return node.expressions.some(isSentence);
    case "CallExpression": {
      const { callee } = node;
      if (WRITER.test(nameOf(callee))) return true;
      return callee.type === "MemberExpression" && KEEPS.test(nameOf(callee)) && isSentence(callee.object);
    }
    default:
      return false;
  }
}

/** A string of several words. A single word is a tag, which the compiler checks. */
function isProse(node: Node): boolean {
  return node.type === "Literal" && typeof node.value === "string" && /\p{L} \p{L}/u.test(node.value);
}

function readsSentence({ arguments: [first], callee: called }: Deno.lint.CallExpression): boolean {
  const callee = called.type === "ChainExpression" ? called.expression : called;
  if (callee.type !== "MemberExpression" || first === undefined) return false;
  const method = nameOf(callee);
  if (method === "test" || method === "exec") return isSentence(first) && !hasNoWords(callee.object);
  if (READS.test(method)) return isSentence(callee.object) && !hasNoWords(first);
  // `causes.includes(one)` searches a list for a value.
  const isList = nameOf(callee.object).endsWith("s") && first.type !== "Literal";
  return SEARCHES.test(method) && isSentence(callee.object) && !isList;
}

const plugin: Deno.lint.Plugin = {
  name: "sentences",
  rules: {
    "no-reading": {
      create(context) {
        const url = pathToFileURL(context.filename).href;
        if (!url.startsWith(EFFECTS) || !CHECKED.test(url.slice(EFFECTS.length))) return {};
        const report = (node: Node): void =>
          context.report({
            node,
            message: "This reads a sentence that raftfold wrote.",
            hint: "Decide by a kind or a typed fact. If this is a line of a user's log, call it `text` or `line`.",
          });
        return {
          CallExpression(node) {
            if (readsSentence(node)) report(node);
          },
          BinaryExpression(node) {
            const { left, operator, right } = node;
            if (operator !== "===" && operator !== "!==") return;
            if ((isSentence(left) && isProse(right)) || (isProse(left) && isSentence(right))) report(node);
          },
        };
      },
    },
  },
};
export default plugin;
