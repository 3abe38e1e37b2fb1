/**
 * Conversions between the words of a request and strings.
 *
 * @module
 */

export { asLatin1 } from "../engine/words.ts";
