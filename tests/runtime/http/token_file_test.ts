/** A token in a file, which may change while a node runs. */
import { assertEquals, assertThrows } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import type { Logger } from "../../../effects/base/logging/logger.ts";
import { tokenFile } from "../../../effects/runtime/http/token.ts";
import { orThrow } from "../../../effects/base/problem.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { inFolder } from "../../support/directory.ts";

const test = testsThatNeed("read", "write");

/** A file whose modification time advances with every write. */
class TokenFile {
  readonly clock = new SimulatedClock();
  readonly events: string[] = [];
  readonly logger: Logger = { log: (level, message) => void this.events.push(`${level}: ${message}`) };
  #seconds = 1_000_000;

  constructor(readonly path: string) {}

  write(text: string): void {
    Deno.writeTextFileSync(this.path, text);
    Deno.utimeSync(this.path, ++this.#seconds, this.#seconds);
  }

  open(): () => O.Option<string> {
    return orThrow(tokenFile(this.path, this.clock, this.logger));
  }
}

function withFile(work: (file: TokenFile) => Promise<void> | void): () => Promise<void> {
  return () => inFolder(async (folder) => await work(new TokenFile(`${folder}/token`)));
}

test(
  "the token is the trimmed first line",
  withFile((file) => {
    for (const text of ["secret", "secret\n", "  secret \r\nand more\n"]) {
      file.write(text);
      assertEquals(file.open()(), O.some("secret"));
    }
  }),
);

test(
  "token files may use a BOM, UTF-16 or CRLF",
  withFile(({ clock, logger, path }) => {
    const utf16 = new Uint8Array([
      0xff,
      0xfe,
      ...new Uint8Array(Uint16Array.from("secret\r\n", (c) => c.charCodeAt(0)).buffer),
    ]);
    for (const bytes of [new TextEncoder().encode("\ufeffsecret\r\n"), utf16]) {
      Deno.writeFileSync(path, bytes);
      assertEquals(orThrow(tokenFile(path, clock, logger))(), O.some("secret"));
    }
  }),
);

test(
  "a file that is missing or whose first line is empty is refused, and named",
  withFile((file) => {
    assertThrows(() => file.open(), Error, `Cannot read the token file ${file.path}: `);
    for (const text of ["", "\n", " \nsecret"]) {
      file.write(text);
      assertThrows(() => file.open(), Error, `Cannot use the token file ${file.path}: its first line is empty.`);
    }
  }),
);

test(
  "a changed token takes effect within a second",
  withFile(async (file) => {
    file.write("old");
    const token = file.open();
    file.write("new");
    assertEquals(token(), O.some("old"), "the file is not looked at for every request");
    await file.clock.advance(1_000);
    assertEquals(token(), O.some("new"));
    await file.clock.advance(1_000);
    assertEquals(token(), O.some("new"));
    assertEquals(file.events, ["info: Reloaded the token file"]);
  }),
);

test(
  "an unreadable token file keeps the previous token and logs a warning",
  withFile(async (file) => {
    file.write("old");
    const token = file.open();
    file.write("");
    await file.clock.advance(1_000);
    assertEquals(token(), O.some("old"));
    Deno.removeSync(file.path);
    await file.clock.advance(1_000);
    assertEquals(token(), O.some("old"));
    file.write("new");
    await file.clock.advance(1_000);
    assertEquals(token(), O.some("new"));
    const warning = "warn: Cannot reload the token file; keeping the previous token";
    assertEquals(file.events, [warning, warning, "info: Reloaded the token file"]);
  }),
);
