// A reference model of the typed commands, on plain maps.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/mod.ts";
import { bytes } from "../../support/bytes.ts";
import { COLUMN_FAMILIES } from "../../../effects/kv/store/pair.ts";
import type { KvCommand, KvReply } from "../../../effects/kv/mod.ts";
import type { Executed, Lifetime, Transaction, TransactionStep } from "../../../effects/kv/machine/command.ts";

const characters = (bytes: Bytes): string => new TextDecoder("latin1").decode(bytes);

/** Keys and values of all families, in hexadecimal. */
export class Model {
  #families = new Map(COLUMN_FAMILIES.map((cf) => [cf, new Map<string, string>()]));
  /** The expiry times of keys in the `default` family. */
  #deadlines = new Map<string, number>();

  /** Advances the log time. */
  timeIs(time: number): void {
    const values = this.#families.get("default");
    for (const [key, deadline] of this.#deadlines) {
      if (deadline > time && values?.has(key)) continue;
      this.#deadlines.delete(key);
      if (deadline <= time) values?.delete(key);
    }
  }

  /** Applies a command at a log time. */
  apply(command: KvCommand, time = 0): KvReply {
    if (command.type === "Run") throw new Error("the model covers only typed commands");
    this.timeIs(time);
    const values = this.#families.get("default");
    const pairs = this.#families.get(command.cf) ?? new Map<string, string>();
    const get = (key: Bytes) => pairs.get(key.toHex());
    const put = (key: Bytes, value: Bytes) => {
      if (pairs === values) this.#deadlines.delete(key.toHex());
      pairs.set(key.toHex(), value.toHex());
    };
    const live = (key: Bytes, lifetime: Lifetime) => {
      if (lifetime.type === "Kept") return;
      this.#deadlines.delete(key.toHex());
      if (lifetime.type === "Forever") return;
      this.#deadlines.set(key.toHex(), lifetime.type === "For" ? time + lifetime.ms : lifetime.time);
    };
    switch (command.type) {
      case "Set": {
        const old = get(command.key);
        const wanted = { always: true, ifAbsent: old === undefined, ifPresent: old !== undefined }[command.condition];
        if (wanted) put(command.key, command.value);
        return { type: "Written", written: wanted, old: command.returnOld ? optional(old) : O.none };
      }
      case "SetMany":
        command.pairs.forEach(({ key, value }) => put(key, value));
        return { type: "Count", count: command.pairs.length };
      case "Delete":
        return { type: "Count", count: command.keys.filter((key) => pairs.delete(key.toHex())).length };
      case "AppendValue": {
        const joined = (get(command.key) ?? "") + command.value.toHex();
        pairs.set(command.key.toHex(), joined);
        return { type: "Count", count: joined.length / 2 };
      }
      case "Increment": {
        const old = new TextDecoder().decode(Uint8Array.fromHex(get(command.key) ?? "30"));
        const isNumber = /^-?\d{1,19}$/.test(old) && String(BigInt(old)) === old && fits(BigInt(old));
        if (!isNumber) return { type: "Failed", reason: "NotAnInteger" };
        const value = BigInt(old) + command.by;
        if (!fits(value)) return { type: "Failed", reason: "Overflow" };
        pairs.set(command.key.toHex(), new TextEncoder().encode(String(value)).toHex());
        return { type: "Integer", value };
      }
      case "CompareAndSet": {
        const wanted = get(command.key) === (O.isSome(command.expected) ? command.expected.value.toHex() : undefined);
        if (wanted) put(command.key, command.value);
        return { type: "Written", written: wanted, old: O.none };
      }
      case "Take": {
        const old = get(command.key);
        return { type: "Written", written: pairs.delete(command.key.toHex()), old: optional(old) };
      }
      case "SetNew": {
        const wanted = command.pairs.every(({ key }) => get(key) === undefined);
        if (wanted) command.pairs.forEach(({ key, value }) => put(key, value));
        return { type: "Written", written: wanted, old: O.none };
      }
      case "SetRange": {
        const [old, value, at] = [get(command.key) ?? "", command.value.toHex(), 2 * command.offset];
        if (value === "") return { type: "Count", count: old.length / 2 };
        const joined = old.padEnd(at, "0").slice(0, at) + value + old.slice(at + value.length);
        pairs.set(command.key.toHex(), joined);
        return { type: "Count", count: joined.length / 2 };
      }
      case "SetBit": {
        const { key, offset, on } = command;
        const bits = Array.from(Uint8Array.fromHex(get(key) ?? ""), (byte) => byte.toString(2).padStart(8, "0")).join(
          "",
        );
        const long = bits.padEnd(8 * (Math.floor(offset / 8) + 1), "0");
        const changed = long.slice(0, offset) + (on ? "1" : "0") + long.slice(offset + 1);
        const bytes = changed.match(/.{8}/g)?.map((byte) => parseInt(byte, 2)) ?? [];
        pairs.set(key.toHex(), Uint8Array.from(bytes).toHex());
        return { type: "Count", count: Number(long[offset]) };
      }
      case "AddDecimal": {
        const texts = [get(command.key) ?? "30", command.by.toHex()].map((hex) => characters(Uint8Array.fromHex(hex)));
        if (!texts.every((text) => /^-?\d+(\.\d)?$/.test(text))) return { type: "Failed", reason: "NotADecimal" };
        const tenths = texts.map((text) => BigInt(text.replace(".", "")) * (text.includes(".") ? 1n : 10n));
        const sum = String(tenths[0] + tenths[1]).replace(/^(-?)(\d)$/, "$10$2");
        const value = bytes(`${sum.slice(0, -1)}.${sum.slice(-1)}`.replace(".0", ""));
        pairs.set(command.key.toHex(), value.toHex());
        return { type: "Value", value };
      }
      case "Copy": {
        const value = get(command.key);
        if (value === undefined) return { type: "Failed", reason: "NoKey" };
        if (!command.replace && get(command.to) !== undefined) return { type: "Failed", reason: "Exists" };
        const deadline = pairs === values ? this.#deadlines.get(command.key.toHex()) : undefined;
        if (command.remove) pairs.delete(command.key.toHex());
        put(command.to, Uint8Array.fromHex(value));
        if (deadline !== undefined) this.#deadlines.set(command.to.toHex(), deadline);
        return { type: "Count", count: value.length / 2 };
      }
      case "SetLiving": {
        const { key, lifetime } = command;
        const kept = this.#deadlines.get(key.toHex());
        const reply = this.apply({ ...command, type: "Set" }, time);
        if (reply.type !== "Written" || !reply.written) return reply;
        live(key, lifetime.type === "Kept" && kept !== undefined ? { type: "Until", time: kept } : lifetime);
        this.timeIs(time);
        return reply;
      }
      case "Expire": {
        const { condition, key, lifetime } = command;
        if (get(key) === undefined) return { type: "Count", count: 0 };
        const before = this.#deadlines.get(key.toHex());
        live(key, lifetime);
        const after = this.#deadlines.get(key.toHex());
        const holds = {
          always: true,
          ifForever: before === undefined,
          ifMortal: before !== undefined,
          ifEarlier: before !== undefined && (after === undefined || before < after),
          ifLater: after !== undefined && (before === undefined || before > after),
          ifMortalAndLater: after !== undefined && before !== undefined && before > after,
        }[condition];
        if (!holds) live(key, before === undefined ? { type: "Forever" } : { type: "Until", time: before });
        this.timeIs(time);
        return { type: "Count", count: holds ? 1 : 0 };
      }
      case "Transaction":
        return this.#transact(command, time);
      case "Clear":
        pairs.clear();
        return { type: "Written", written: true, old: O.none };
      case "Publish":
        return { type: "Count", count: 0 };
    }
  }

  #transact({ allOrNothing, expected, steps }: Transaction, time: number): KvReply {
    const unexpected = expected.findIndex(({ key, exists, value, deadline }) => {
      const known = this.#families.get("default")?.get(key.toHex());
      const due = this.#deadlines.get(key.toHex());
      return exists && known === undefined ||
        value !== undefined && known !== (O.isSome(value) ? value.value.toHex() : undefined) ||
        deadline !== undefined && due !== O.toUndefined(deadline);
    });
    if (unexpected >= 0) return { type: "Executed", executed: false, replies: [], unexpected };
    const before = [
      new Map([...this.#families].map(([cf, pairs]) => [cf, new Map(pairs)])),
      new Map(this.#deadlines),
    ] as const;
    const replies: Executed["replies"][number][] = [];
    for (const step of steps) {
      const reply = this.#step(step, time);
      replies.push(reply);
      if (!allOrNothing || reply.type !== "Failed") continue;
      [this.#families, this.#deadlines] = before;
      return { type: "Executed", executed: false, replies };
    }
    return { type: "Executed", executed: true, replies };
  }

  #step(step: TransactionStep, time: number): Executed["replies"][number] {
    if (step.type === "Get" || step.type === "GetLengths" || step.type === "GetDeadlines") {
      this.timeIs(time);
      const values = step.keys.map((key) => optional(this.#families.get(step.cf)?.get(key.toHex())));
      if (step.type === "Get") return { type: "Values", values };
      if (step.type === "GetLengths") return { type: "Lengths", lengths: values.map(O.map(({ length }) => length)) };
      const deadlines = step.keys.map((key, i) => O.map(() => this.#deadlines.get(key.toHex()) ?? Infinity)(values[i]));
      return { type: "Deadlines", deadlines };
    }
    const reply = this.apply(step, time);
    if (reply.type === "Executed" || reply.type === "Ran") throw new Error("a transaction in a transaction");
    return reply;
  }

  /** All pairs by families, in order, in hexadecimal. */
  contents(): readonly (readonly (readonly [string, string])[])[] {
    return COLUMN_FAMILIES.map((cf) => [...this.#families.get(cf) ?? []].sort(([a], [b]) => a < b ? -1 : 1));
  }
}

function optional(hex: string | undefined): O.Option<Bytes> {
  return hex === undefined ? O.none : O.some(Uint8Array.fromHex(hex));
}

function fits(n: bigint): boolean {
  return n >= -(2n ** 63n) && n < 2n ** 63n;
}
