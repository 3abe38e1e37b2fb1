// A seeded generator of schemas, statements and values. It knows nothing of the rules for SQL: it combines what SQLite offers
// with extreme values, so that much of its output fails, or must be refused.
import type { Random } from "../../../effects/base/random/random.ts";
import type { SqlParameter } from "../../../effects/machine/sqlite/mod.ts";
import type { Statement } from "./scripted.ts";

export interface Scenario {
  /** The scripts of two versions. */
  readonly migrations: readonly [string, string];
  /** The commands of each version. A statement that begins with a space has its error caught. */
  readonly commands: readonly (readonly (readonly Statement[])[])[];
  readonly queries: readonly Statement[];
}

const LAST = 2n ** 63n - 1n;
const IDS = [null, null, null, null, 1, 2, 3, 7, -1, "5", LAST - 1n, LAST, `${LAST}`];
const NUMBERS = [0, 1, -1, 2, 5, 64, 65, -5, 0.1, 2.5, 1 / 3, 1e15, 1e300, Infinity, 2n ** 53n + 1n, LAST, 1700000000];
const WORDS = [
  "a fox",
  "a hen",
  "fox. ".repeat(30) + "hen ".repeat(50),
  "Fox",
  "",
  " ",
  "é😀",
  "한글",
  "12abc",
  "half \ud800",
];
const DOCUMENTS = [
  ...['{"a":1}', '{"a":"fox"}', '{"a":[1,2.0,{"b":null}]}', "[1,'x',0x10]", '["a","b"]', "{"],
  ...['{"a":"now\\u0000"}', '["a\\u0000b"]', '{"a":"\\ud800"}'],
];
const TIMES = [
  "2024-02-10",
  "2024-01-31 23:59:59.9995",
  "2024-01-01 24:00:00",
  "24:00",
  "12:30",
  "2023-02-31",
  "now",
  "x",
];
const MODIFIERS = [
  ...[
    "+1 day",
    "-13 months",
    "+1.5 hours",
    "+1 week",
    "+01:30",
    "-24:30",
    "+0001-02-03",
    "floor",
    "subsec",
    "unixepoch",
  ],
  ...["start", "end"].flatMap((edge) => ["day", "month", "year"].map((unit) => `${edge} of ${unit}`)),
  ...["weekday 0", "weekday 6", "weekday -1", "localtime"],
];
const SEARCHES = ["fox", "hen", "fox OR hen", "f*", "NEAR(fox hen)", "*reads", "*id", "AND"];
const BLOBS = [new Uint8Array(), Uint8Array.of(0), Uint8Array.of(255, 65), Uint8Array.of(91, 93)];
const LETTERS = [..."dsfgexXqQwcuojJzYmHMSpUVy%"];

const FUNCTIONS =
  `abs/1 char/1 coalesce/2 concat/2 concat_ws/3 glob/2 hex/1 iif/3 instr/2 length/1 like/2 lower/1 ltrim/2 max/2
  min/2 nullif/2 octet_length/1 quote/1 replace/3 round/1 round/2 sign/1 substr/3 trim/1 typeof/1 unhex/1 unicode/1 unistr/1
  upper/1 json/1 json_array/2 json_array_length/1 json_object/2 json_patch/2 json_pretty/1 json_quote/1 json_type/1
  json_valid/1 jsonb/1`.split(/\s+/);

const TABLES = ["t1", "t2"];

export class SqlGenerator {
  readonly #random: Random;
  /** The values of the statement that is being written. */
  #values: SqlParameter[] = [];
  #hasValues = true;

  constructor(random: Random) {
    this.#random = random;
  }

  scenario(): Scenario {
    const [early, late] = this.#chance(0.5) ? [this.#fullText(), ""] : ["", this.#fullText()];
    const first = [...TABLES.map((name) => this.#table(name)), this.#extra("e1"), early];
    const second = [this.#extra("e2"), this.#alteration(), late, this.#chance(0.2) ? this.#rename() : ""];
    const commands = [0, 1].map(() => this.#times(25, () => this.#times(1 + this.#below(2), () => this.#statement())));
    const queries = this.#times(10, () => this.#collect(() => this.#select()));
    return { migrations: [first.join(";\n"), second.join(";\n")], commands, queries };
  }

  // ---- Schemas ----

  #table(name: string): string {
    const isStrict = this.#chance(0.25);
    const [key, suffix] = this.#pick([
      ["id integer primary key"],
      ["id integer primary key"],
      ["id integer primary key autoincrement"],
      ["id integer unique"],
      ["id integer primary key", "without rowid"],
    ]);
    const type = (): string =>
      this.#pick(isStrict ? ["any", "text", "integer"] : ["", "text", "integer", "real", "numeric"]);
    const a = `a ${type()} ${this.#pick(["", "", "", "unique", "not null", "collate nocase", "default (date())"])}`;
    const reference = name === "t2" ? "references t1 (id) on delete cascade on update cascade" : "";
    const b = `b ${type()} ${this.#pick(["", "", "", "", reference, "check (b <> 5)"])}`;
    const generated = this.#chance(0.3) ? [`g any as (${this.#stored()}) ${this.#pick(["virtual", "stored"])}`] : [];
    const options = [suffix, isStrict && "strict"].filter(Boolean).join();
    return `create table ${name} (${[key, a, b, ...generated].join()}) ${options}`;
  }

  #extra(name: string): string {
    const table = this.#pick(TABLES);
    return this.#pick([
      "",
      `create index ${name} on ${table} (a, b)`,
      `create index ${name} on ${table} (${this.#stored()})`,
      `create index ${name} on ${table} (b) where a > 1`,
      `create view ${name} as select ${this.#withoutValues(() => this.#expression(2))} as v from ${table}`,
      `create trigger ${name} after insert on t1 begin insert or ignore into t2 (id, a) values (new.id, new.a); end`,
      `create trigger ${name} before delete on ${table} when old.id = 2 begin select raise(abort, 'kept'); end`,
    ]);
  }

  #alteration(): string {
    const table = this.#pick(TABLES);
    return this.#pick(["", `alter table ${table} add h any as (${this.#stored()})`, `alter table ${table} add h text`]);
  }

  /** Moves a table away, and puts a new one in its place. */
  #rename(): string {
    return `alter table t1 rename to former; ${this.#pick([this.#table("t1"), ""])}`;
  }

  #fullText(): string {
    const content = this.#pick([
      "",
      ", content=''",
      ", content='', contentless_delete=1",
      ", content=t1, content_rowid=id",
    ]);
    const options = this.#pick(["", "", ", detail=none", ", tokenize=trigram", ", prefix=2"]);
    const triggers = [
      "create trigger added after insert on t1 begin insert into f (rowid, a) values (new.id, new.a); end",
      "create trigger removed after delete on t1 begin insert into f (f, rowid, a) values ('delete', old.id, old.a); end",
    ];
    return [`create virtual table f using fts5(a${content}${options})`, ...content.includes("t1") ? triggers : []].join(
      ";",
    );
  }

  /** An expression for a generated column or an index. */
  #stored(): string {
    return this.#pick(["a ->> 'a'", "json_extract(b, '$.a')", "abs(a)", "lower(a)", "a || b", "length(b)"]);
  }

  // ---- Statements ----

  #statement(): Statement {
    const caught = this.#chance(0.3) ? " " : "";
    return this.#collect(() => caught + (this.#chance(0.15) ? this.#select() : this.#write()));
  }

  #write(): string {
    const table = this.#pick(TABLES);
    const or = this.#pick(["", "", "or replace", "or ignore", "or fail"]);
    const id = (): string => this.#value(IDS);
    const row = (): string => `(${id()}, ${this.#expression(1, false)}, ${this.#expression(2, false)})`;
    const returning = (): string =>
      this.#pick([() => "", () => "", () => "returning *", () => `returning id, ${this.#expression(1)} v`])();
    return this.#pick([
      ...this.#times(5, () => () => `insert ${or} into ${table} (id, a, b) values ${row()} ${returning()}`),
      () => `insert ${or} into ${table} (id, a, b) values ${row()}, ${row()}`,
      () => `insert ${or} into ${table} (rowid, a) values (${id()}, ${this.#value(WORDS)})`,
      () => `insert ${or} into ${table} (a) select value from json_each(${this.#value(DOCUMENTS)})`,
      () => `insert ${or} into ${table} (id, a) values (${id()}, 1) on conflict do update set id = ${id()}`,
      () => `insert ${or} into t2 select * from t1`,
      () => `update ${or} ${table} set b = ${this.#expression(2)} where id is not ${id()} ${returning()}`,
      () => `update ${or} ${table} set id = ${id()} where id = ${id()}`,
      () => `delete from ${table} where id is not ${id()} and ${this.#expression(1)} ${returning()}`,
      () => `delete from ${table} where id = ${id()}`,
      () => `update sqlite_sequence set seq = ${id()}`,
      () => `insert into f (rowid, a) values (${id()}, ${this.#value(WORDS)})`,
      () => `insert into f (f, rowid, a) values ('delete', ${id()}, ${this.#value(WORDS)})`,
      () => `insert into f (f) values (${this.#value(["rebuild", "optimize", "integrity-check"])})`,
      () => `insert ${or} into t2 (a) ${this.#search()}`,
    ])();
  }

  #select(): string {
    const table = this.#pick(TABLES);
    const aggregate = this.#pick(["sum", "avg", "total", "max", "count"]);
    return this.#pick([
      () => `select ${this.#expression(3)} from ${table} order by id, a, b`,
      () => `select ${this.#expression(3, false)}`,
      () => `select ${aggregate}(${this.#expression(1)}) from ${table}`,
      () => `select a from t1 union all select b from t2 union all select ${this.#expression(1, false)}`,
      () => `select * from ${this.#pick(["e1", "e2", "f_idx", "f_data", table])}`,
      () => `select count(*) from (select 'SOUNDEX' as compile_options) natural join pragma_compile_options`,
      () => this.#search(),
    ])();
  }

  #search(): string {
    const size = this.#pick(["-1", "3", "64", "65"]);
    const column = this.#pick([
      "a",
      "rowid",
      "rank",
      "f",
      "bm25(f)",
      "highlight(f, 0, '[', ']')",
      `snippet(f, 0, '[', ']', '', ${size})`,
    ]);
    return `select ${column} from f where f match ${this.#value(SEARCHES)} order by rowid`;
  }

  // ---- Expressions ----

  #expression(depth: number, hasRow = true): string {
    if (depth === 0 || this.#chance(0.4)) {
      if (hasRow && this.#chance(0.5)) return this.#pick(["a", "b", "id"]);
      return this.#value(this.#pick<readonly SqlParameter[]>([NUMBERS, WORDS, WORDS, DOCUMENTS, TIMES, BLOBS, [null]]));
    }
    const inner = (): string => this.#expression(depth - 1, hasRow);
    const time = (): string => this.#chance(0.7) ? this.#value(TIMES) : inner();
    const [name, count] = this.#pick(FUNCTIONS).split("/");
    return this.#pick([
      () => `${name}(${this.#times(Number(count), inner).join()})`,
      () => `${name}(${this.#times(Number(count), inner).join()})`,
      () => `(${inner()} ${this.#pick(["+", "-", "*", "/", "%", "||", "<", "is"])} ${inner()})`,
      () => `cast(${inner()} as ${this.#pick(["integer", "real", "text", "numeric"])})`,
      () => `(${this.#value(DOCUMENTS)} ->> 'a')`,
      () => `${this.#pick(["date", "datetime", "julianday", "unixepoch"])}(${time()}, ${this.#value(MODIFIERS)})`,
      () => `datetime(${this.#chance(0.3) ? `${this.#value(DOCUMENTS)} ->> 'a'` : time()})`,
      () => `strftime('%${this.#pick(LETTERS)}', ${time()})`,
      () => `format('%${this.#pick(["", "", "5", ".3", "!"])}${this.#pick(LETTERS)}', ${inner()})`,
    ])();
  }

  #value(choices: readonly SqlParameter[]): string {
    const value = this.#pick(choices);
    if (this.#hasValues) return this.#values.push(value), "?";
    return typeof value === "string" ? `'${value.toWellFormed().replaceAll("'", "''")}'` : "1";
  }

  #collect(write: () => string): Statement {
    this.#values = [];
    const text = write();
    return [text, ...this.#values];
  }

  #withoutValues(write: () => string): string {
    this.#hasValues = false;
    const text = write();
    this.#hasValues = true;
    return text;
  }

  #times<A>(count: number, make: () => A): A[] {
    return Array.from({ length: count }, make);
  }

  #pick<A>(choices: readonly A[]): A {
    return choices[this.#below(choices.length)];
  }

  #below(limit: number): number {
    return Math.floor(this.#random.next() * limit);
  }

  #chance(probability: number): boolean {
    return this.#random.next() < probability;
  }
}
