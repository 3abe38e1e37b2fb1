// Lint rules against forms that make the source shorter, but harder to read.
import { pathToFileURL } from "node:url";

type Context = Deno.lint.RuleContext;
type Node = Deno.lint.Node;

interface Ancestor {
  readonly type: string;
  readonly parent?: Ancestor;
}

const SOURCE = ["../../core/", "../../effects/"].map((path) => new URL(path, import.meta.url).href);

/** Creates a rule that applies to `core/` and `effects/`. */
function sourceRule(create: (context: Context) => Deno.lint.LintVisitor): Deno.lint.Rule {
  return {
    create(context) {
      const url = pathToFileURL(context.filename).href;
      return SOURCE.some((directory) => url.startsWith(directory)) ? create(context) : {};
    },
  };
}

/** Whether `[a, b] = [x, y]` only pairs names with values. */
function isPacked(target: Node, value: Node | null): target is Deno.lint.ArrayPattern {
  return target.type === "ArrayPattern" && value?.type === "ArrayExpression" &&
    value.elements.every((element) => element.type !== "SpreadElement");
}

/** Whether the assignment exchanges two values, which needs a temporary variable in any other form. */
function isSwap({ left, right }: Deno.lint.AssignmentExpression, { sourceCode }: Context): boolean {
  const itemsOf = (node: Node): string[] =>
    "elements" in node ? node.elements.map((element) => element === null ? "" : sourceCode.getText(element)) : [];
  return itemsOf(left).join() === itemsOf(right).reverse().join();
}

/** Whether the node is a whole statement, the body of an arrow function, or in the header of a loop. */
function standsAlone(node: Deno.lint.AssignmentExpression): boolean {
  return node.parent.type === "ExpressionStatement" || node.parent.type === "ArrowFunctionExpression" ||
    isInLoopHeader(node);
}

function isInLoopHeader({ parent }: Ancestor): boolean {
  if (parent?.type === "ForStatement" || parent?.type === "WhileStatement") return true;
  return parent !== undefined && !parent.type.endsWith("Statement") && isInLoopHeader(parent);
}

/** The nodes whose value has a name: that of a variable or a field. */
const NAMED_VALUES: readonly string[] = ["VariableDeclarator", "AssignmentExpression", "Property"];

function isConditional(node: Node): node is Deno.lint.ConditionalExpression {
  return node.type === "ConditionalExpression";
}

/** Such an expression is an `if` statement in disguise, unless its value is used. */
function isChoice(node: Node): boolean {
  return node.type === "ConditionalExpression" || node.type === "LogicalExpression";
}

/** Whether the conditional has the form `a ? b : c`, or `name = a ? b : c ? d : e`. */
function isSimpleChoice({ alternate, consequent, parent, test }: Deno.lint.ConditionalExpression): boolean {
  if (isConditional(test) || isConditional(consequent)) return false;
  return !isConditional(alternate) || (NAMED_VALUES.includes(parent.type) && !isConditional(alternate.alternate));
}

const plugin: Deno.lint.Plugin = {
  name: "habits",
  rules: {
    "no-packed-bindings": sourceRule((context) => {
      const report = (node: Node): void =>
        context.report({ node, message: "This packs several bindings into one.", hint: "Write one for each name." });
      return {
        VariableDeclarator(node) {
          if (isPacked(node.id, node.init)) report(node);
        },
        AssignmentExpression(node) {
          if (isPacked(node.left, node.right) && !isSwap(node, context)) report(node);
        },
      };
    }),
    "no-hidden-effect": sourceRule((context) => {
      const report = (node: Node): void =>
        context.report({ node, message: "This hides an effect in a value.", hint: "Give it a statement of its own." });
      return {
        AssignmentExpression(node) {
          // `??=` as a value is the usual form of a lazy initialization.
          if (node.operator !== "??=" && !standsAlone(node)) report(node);
        },
        SequenceExpression(node) {
          if (!isInLoopHeader(node)) report(node);
        },
        ExpressionStatement({ expression }) {
          if (isChoice(expression)) report(expression);
        },
        UnaryExpression({ argument, operator }) {
          if (operator === "void" && isChoice(argument)) report(argument);
        },
        ReturnStatement({ argument }) {
          if (argument?.type === "UnaryExpression" && argument.operator === "void") report(argument);
        },
      };
    }),
    "no-deep-conditional": sourceRule((context) => ({
      ConditionalExpression(node) {
        if (isConditional(node.parent) || isSimpleChoice(node)) return;
        context.report({
          node,
          message: "This nests conditional expressions.",
          hint: "Give a choice among three values a name. For more, write a function with if or switch.",
        });
      },
    })),
    "no-spread-literal": sourceRule((context) => ({
      SpreadElement(node) {
        if (node.argument.type !== "ObjectExpression") return;
        // This is how an object gets internal symbol keys that its public type does not declare.
        if (node.argument.properties.every((field) => field.type === "Property" && field.computed)) return;
        context.report({ node, message: "This spreads an object literal.", hint: "Write its fields in place." });
      },
    })),
    "no-broken-template": sourceRule((context) => ({
      TemplateLiteral(node) {
        const gaps = node.quasis.slice(1).map((next, i) => [node.quasis[i].range[1], next.range[0]]);
        if (!gaps.some(([start, end]) => context.sourceCode.text.slice(start, end).includes("\n"))) return;
        context.report({
          node,
          message: "This template has a line break inside a placeholder.",
          hint: "Give the value a name, or join several templates with +.",
        });
      },
    })),
    "no-unwrapped-task": sourceRule((context) => ({
      CallExpression(node) {
        const isUnwrap = node.callee.type === "Identifier" && node.callee.name === "orThrow";
        if (!isUnwrap || node.arguments[0]?.type !== "AwaitExpression") return;
        context.report({
          node,
          message: "This turns an Either back into the exception that it came from.",
          hint: "Let the function throw. Option and Either belong in core/ and at public functions.",
        });
      },
    })),
  },
};
export default plugin;
