/**
 * The example for browsers: the outcome is the text of the page.
 *
 * @module
 */
import { replicate } from "./three_nodes.ts";

// The project's compiler options include no DOM types.
declare const document: { readonly body: { textContent: string } };

document.body.textContent = JSON.stringify(replicate("hello"));
