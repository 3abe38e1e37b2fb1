// A lint rule against `instanceof` with a built-in class, which fails for a value from another realm, as under Jest.
import { pathToFileURL } from "node:url";

const EFFECTS = new URL("../../effects/", import.meta.url).href;
const BUILT_IN =
  /^((Aggregate|Eval|Range|Reference|Syntax|Type|URI)?Error|(\w+\d+)?Array|ArrayBuffer|DataView|Date|Function|Map|Object|Promise|RegExp|Set)$/;

/** The command and the viewer's page are programs, which no test runner loads. */
const EXEMPT = /^(cli\/|debugger\/viewer\/|base\/realm\.ts)/;
/** These parsers get text, so they have created every map that they see. */
const PARSERS = "logs/foreign/formats/";

const plugin: Deno.lint.Plugin = {
  name: "realms",
  rules: {
    "no-built-in-instanceof": {
      create(context) {
        const url = pathToFileURL(context.filename).href;
        const path = url.slice(EFFECTS.length);
        if (!url.startsWith(EFFECTS) || EXEMPT.test(path)) return {};
        return {
          BinaryExpression(node) {
            const { operator, right } = node;
            if (operator !== "instanceof" || right.type !== "Identifier" || !BUILT_IN.test(right.name)) return;
            if (right.name === "Map" && path.startsWith(PARSERS)) return;
            const message = `\`instanceof ${right.name}\` is false for a value from another realm.`;
            context.report({ node, message, hint: "Use `isInstance` from effects/base/realm.ts." });
          },
        };
      },
    },
  },
};
export default plugin;
