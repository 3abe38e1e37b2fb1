// Logs that grow in one respect each. The size is the number of elections, restarts, files and so on.
import * as O from "fp-ts/lib/Option.js";
import { bootstrap, DEFAULT_OPTIONS } from "../../../core/mod.ts";
import { Processes } from "../processes.ts";
import { ask, send } from "../rpc_lines.ts";
import { dockerRecords, type Lines, wrapped } from "../saved/forms.ts";
import { right } from "../../support/either.ts";

export type Logs = ReadonlyMap<string, Lines>;

const HEADER = '{"version":"1.7","nodes":[1,2,3],"disk":"logged"}';

function range(count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => i + 1);
}

function linesOf({ files }: Processes): Logs {
  return new Map([...files].map(([name, text]) => [name, text.trim().split("\n")]));
}

function peersOf(leader: number): readonly number[] {
  return [1, 2, 3].filter((id) => id !== leader);
}

/** Ten entries in each term, none of which is ever applied. */
function elections(terms: number): Lines {
  return range(terms).flatMap((term) => {
    const leader = 1 + term % 3;
    const last: [number, number] = [10 * (term - 1), term - 1];
    return [
      ...peersOf(leader).map((to) => ask(leader, to, term, last)),
      ...peersOf(leader).map((to) => send(leader, to, term, last, new Array(10).fill("a"), last[0])),
    ];
  });
}

function restarts(count: number, fileOf: (restart: number) => string): Processes {
  const cluster = new Processes().lead(1, "a");
  for (const i of range(count)) {
    cluster.give(1, { type: "Beat" }).settle();
    cluster.restart(3, fileOf(i));
  }
  return cluster;
}

function inParts(logs: Logs, linesPerFile: number): Logs {
  return new Map([...logs].flatMap(([name, lines]) => {
    const count = Math.ceil(lines.length / linesPerFile);
    return range(count).map((i) => [
      i === count ? `${name}.log` : `${name}.log.${count - i}`,
      lines.slice((i - 1) * linesPerFile, i * linesPerFile),
    ]);
  }));
}

function heartbeats(count: number): Logs {
  const cluster = new Processes().lead(1, "a");
  for (const _ of range(count)) cluster.give(1, { type: "Beat" }).settle();
  return linesOf(cluster);
}

export const GROWING_LOGS: Readonly<Record<string, (size: number) => Logs>> = {
  "elections of another Raft": (size) => new Map([["log", ["raftfold: voters 1 2 3", ...elections(size)]]]),
  "elections of recordLog": (size) => {
    const cluster = new Processes();
    for (const term of range(size)) cluster.lead(1 + term % 3, "a", "b");
    return linesOf(cluster);
  },
  "restarts in one file": (size) => linesOf(restarts(size, () => "n3")),
  "restarts with a file each": (size) => linesOf(restarts(size, (i) => `pid-${i}`)),
  "restarts in journald": (size) => {
    let pid = 0;
    const lines = [...linesOf(restarts(size, () => "n3")).values()].flat();
    return new Map([[
      "log",
      lines.map((line) => `Jan 01 00:00:00 a deno[${pid += +line.includes("version")}]: ${line}`),
    ]]);
  },
  "files of separate runs": (size) =>
    new Map(range(size).map((i) => [`run-${i}`, [HEADER, `{"node":${1 + i % 3},"message":{"type":"Campaign"}}`]])),
  "files with stored states": (size) => {
    const cluster = new Processes();
    const node = right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]));
    for (const i of range(size)) {
      cluster.start(1, `run-${i}`, { ...node, term: 1 + (i >> 1), vote: O.none });
      cluster.give(1, { type: "Tick", random: 0.5 });
    }
    return linesOf(cluster);
  },
  "files of another Raft": (size) => new Map(range(size).map((i) => [`run-${i}`, [ask(1, 2, i)]])),
  "files of one line for each node": (size) =>
    new Map(range(size).map((i) => [`run-${i}`, [ask(1 + i, 2 + i % 50, 1)]])),
  "rotated files": (size) => inParts(heartbeats(size), 3),
  "rotated files of another Raft": (size) => inParts(new Map([["raft", elections(size)]]), 4),
  "violations": (size) =>
    new Map([[
      "log",
      range(size).flatMap((
        term,
      ) => [ask(1, 2, term), ask(3, 2, term), send(1, 2, term, [0, 0], []), send(3, 2, term, [0, 0], [])]),
    ]]),
  "violations of recordLog": (size) => {
    const cluster = new Processes();
    for (const _ of range(size)) {
      cluster.give(1, { type: "Campaign" }).give(2, { type: "Campaign" }).deliver(1, 3);
      cluster.restart(3, "n3", { vote: O.none });
      cluster.settle();
    }
    return linesOf(cluster);
  },
  "terms with two elected leaders": (size) => {
    const lines = range(size).flatMap((term) =>
      [1, 2].flatMap((id) => [
        `{"node":${id},"state":{"term":${term - 1}}}`,
        `{"node":${id},"type":"Campaign"}`,
        `{"type":"RequestVoteResponse","from":3,"to":${id},"term":${term},"granted":true}`,
      ])
    );
    return new Map([["log", ['{"nodes":[1,2,3]}', ...lines]]]);
  },
  "lost endings": (size) => {
    const cluster = new Processes().lead(2);
    for (const _ of range(size)) {
      const logged = cluster.give(3, { type: "Beat" }).files.get("n3")!;
      cluster.give(3, { type: "Campaign" }).deliver(3, 1);
      cluster.files.set("n3", logged);
      cluster.restart(3, "n3");
    }
    return linesOf(cluster);
  },
  "unreadable lines": (size) =>
    new Map([["log", elections(size).flatMap((line, i) => i % 4 === 3 ? [line.slice(0, 60), line] : [line])]]),
  "the length of a split line": (size) => {
    const lines = [...linesOf(new Processes().lead(1, "x".repeat(200 * size))).values()].flat();
    return new Map([["docker", lines.flatMap((line, i) => dockerRecords(line, i))], ["console", wrapped(lines, 80)]]);
  },
};
