/** Secrets and PEM files are read as people save them, or refused with the cause. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { generateKeyPairSync } from "node:crypto";
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { decodeText, readPem, readText } from "../../../effects/base/input/text_file.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { inFolder } from "../../support/directory.ts";
import { left } from "../../support/either.ts";

const utf8 = (text: string): Bytes => new TextEncoder().encode(text);

function utf16(text: string, isLittle: boolean): Bytes {
  const view = new DataView(new ArrayBuffer(2 * text.length));
  for (let i = 0; i < text.length; i++) view.setUint16(2 * i, text.charCodeAt(i), isLittle);
  return new Uint8Array(view.buffer);
}

Deno.test("decodeText() accepts UTF-8 and UTF-16, optional byte order marks and any line ending", () => {
  const [text, marked] = ["grün\nund €\n", "\ufeffgrün\r\nund €\r\n"];
  for (const bytes of [utf8(text), utf8("grün\rund €\r"), utf8(marked), utf16(marked, true), utf16(marked, false)]) {
    assertEquals(decodeText(bytes), E.right(text));
  }
  assertEquals(decodeText(new Uint8Array()), E.right(""));
});

Deno.test("decodeText() refuses UTF-16 without a byte order mark, and names it", () => {
  for (const isLittle of [true, false]) {
    assertStringIncludes(
      left(decodeText(utf16("a secret token\r\n", isLittle))),
      "UTF-16 text, but no byte order mark",
    );
  }
});

Deno.test("decodeText() explains why it rejects binary data", () => {
  assertEquals(decodeText(new Uint8Array([0x61, 0xff, 0x62])), E.left("it is not valid UTF-8 text. Save it as UTF-8"));
  assertEquals(decodeText(utf8("ab\0")), E.left("it is not a text file. Save it as UTF-8"));
});

testsThatNeed("read", "write")(
  "readPem() accepts any text encoding and explains invalid files",
  () =>
    inFolder(async (folder) => {
      const path = `${folder}/key.pem`;
      const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
      const pem = String(privateKey.export({ type: "pkcs8", format: "pem" }));
      const lines = pem.trim().split("\n");
      const saved = [
        pem,
        `\ufeff${pem}`,
        pem.trim(),
        `\n\n${pem}\n \n`,
        lines.join("\r\n"),
        `  ${lines.join(" \r\n\r\n  ")} `,
      ];
      for (const bytes of [...saved.map(utf8), utf16(`\ufeff${lines.join("\r\n")}\r\n`, true)]) {
        await Deno.writeFile(path, bytes);
        assertEquals(readPem(path), E.right(pem));
      }
      const encrypted = privateKey.export({ type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase: "a" });
      const wrong: readonly (readonly [Bytes, string])[] = [
        [utf8(" \n"), "it is empty."],
        [utf8("something else"), 'it has no line like "-----BEGIN CERTIFICATE-----".'],
        [
          new Uint8Array(privateKey.export({ type: "pkcs8", format: "der" })),
          "it must be PEM, not DER. Convert it with `openssl x509 -inform der` or `openssl pkey -inform der`.",
        ],
        [utf8(String(encrypted)), "the key has a passphrase. Remove it with `openssl pkey`."],
      ];
      for (const [bytes, why] of wrong) {
        await Deno.writeFile(path, bytes);
        assertEquals(readPem(path), E.left(`Cannot read ${path}: ${why}`));
      }
      assertEquals(
        readText(`${folder}/none`),
        E.left(`Cannot read ${folder}/none: there is no such file or directory.`),
      );
    }),
);
