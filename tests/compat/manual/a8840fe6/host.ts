// A host that follows "Write a host" in reducer.md of 0.9.0, without snapshots or membership changes.
import * as core from "../../../../core/mod.ts";
import { foldPersists, peerMessageFor, Persist } from "../../../../effects/host/mod.ts";
import { right } from "./world.ts";

export interface Shell {
  readonly id: number;
  /** The writes of earlier runs, oldest first. */
  readonly stored: readonly unknown[];
  write(json: unknown): void;
  send(to: number, json: unknown): void;
  apply?(index: number, command: string): void;
  readonly step?: typeof core.step;
}

export class Host {
  node: core.Node;

  constructor(readonly shell: Shell) {
    const durable = right(foldPersists([1, 2, 3], shell.stored.map((json) => right(Persist.decode(json)))));
    const started = right(core.start({ id: shell.id, options: core.DEFAULT_OPTIONS }, durable));
    [this.node] = started;
    this.#run(started[1]);
  }

  give(message: core.Message): void {
    this.#run(this.#step(message));
  }

  receive(json: unknown): void {
    this.give(right(peerMessageFor(this.node.id).decode(json)));
  }

  propose(command: string): void {
    this.give({ type: "Propose", ticket: 0, entries: [core.proposal(new TextEncoder().encode(command))] });
  }

  #step(message: core.Message): core.Outbox {
    const [node, outbox] = (this.shell.step ?? core.step)(this.node, message);
    this.node = node;
    return outbox;
  }

  #run(first: core.Outbox): void {
    const own: core.Message[] = [];
    first.forEach((effect) => this.#execute(effect, own));
    for (const message of own) this.#step(message).forEach((effect) => this.#execute(effect, own));
  }

  #execute(effect: core.Effect, own: core.Message[]): void {
    const route = (message: core.Message): void => {
      if (!("to" in message) || message.to === this.node.id) own.push(message);
      else this.shell.send(message.to, peerMessageFor(message.to).encode(message));
    };
    if (effect.type === "Fault") throw new Error(`Node ${this.node.id} has a fault: ${JSON.stringify(effect.reason)}`);
    if (effect.type === "Send") route(effect.message);
    if (effect.type === "Persist") {
      this.shell.write(Persist.encode(effect));
      effect.then.forEach(route);
    }
    for (const { data, index } of effect.type === "Apply" ? effect.entries : []) {
      if (data.length > 0) this.shell.apply?.(index, new TextDecoder().decode(data));
      route({ type: "Applied", index });
    }
  }
}
