// Restores UTF-8 that Windows PowerShell has decoded with the console's code page before it saved it as UTF-16.
//
// Otherwise a command would differ from its copies in the files that were saved in another way.

/** The characters of the bytes from 0x80 to 0xf4 in code page 437. */
const CODE_PAGE_437 = "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐" +
  "└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠";

/** A character class for a range of bytes. */
function bytes(first: number, last: number): string {
  return `[${CODE_PAGE_437.slice(first - 0x80, last - 0x80 + 1)}]`;
}

const NEXT = bytes(0x80, 0xbf);
const CHARACTER = new RegExp(
  `${bytes(0xc2, 0xdf)}${NEXT}|${bytes(0xe0, 0xef)}${NEXT}{2}|${bytes(0xf0, 0xf4)}${NEXT}{3}`,
  "g",
);
const NOT_ASCII = /[\u0080-\uffff]/;

const UTF_8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Changes the text only if all of its bytes in that code page are valid UTF-8, which real text almost never is. */
export function withoutCodePage(text: string): string {
  if (NOT_ASCII.test(text.replace(CHARACTER, ""))) return text;
  return text.replace(
    CHARACTER,
    (chars) => UTF_8.decode(Uint8Array.from(chars, (char) => 0x80 + CODE_PAGE_437.indexOf(char))),
  );
}
