// A web server on a store. It handles the signals itself, instead of using `closeOnSignal`, so that it can finish the
// requests in flight first. Run it three times, with the arguments 1, 2 and 3.
//
// The first two of these requests return the same new todo, and the third fails with "That todo exists":
//
//   curl -d milk -H 'Idempotency-Key: 1' http://127.0.0.1:8021
//   curl -d milk -H 'Idempotency-Key: 1' http://127.0.0.1:8022
//   curl -d milk http://127.0.0.1:8023
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { replicate, StoreError } from "@raftfold/raftfold";

type State = { todos: { id: string; title: string }[] };

function reducer(state: State, { title }: { title: string }): State {
  if (state.todos.some((todo) => todo.title === title)) throw new Error("That todo exists.");
  return { ...state, todos: [...state.todos, { id: crypto.randomUUID(), title }] };
}

const n = Number(process.argv[2]);
const cluster = ["127.0.0.1:7021", "127.0.0.1:7022", "127.0.0.1:7023"];
const store = await replicate({ cluster, address: `127.0.0.1:${7020 + n}` }, reducer, { todos: [] });

const server = createServer(async (request, response) => {
  const send = (status: number, body: unknown): void => {
    const connection = server.listening ? "keep-alive" : "close"; // busy clients must not delay a shutdown
    response.writeHead(status, { connection }).end(`${JSON.stringify(body)}\n`);
  };
  try {
    if (request.method !== "POST") return send(200, await store.read());
    const todo = await store.dispatch({ title: await text(request) }, {
      idempotencyKey: request.headers["idempotency-key"]?.toString(),
      result: (state) => state.todos.at(-1),
    });
    send(201, todo);
  } catch (error) {
    const isRefused = error instanceof StoreError && ["ReducerThrew", "KeyReused"].includes(error.reason);
    send(isRefused ? 409 : 503, String(error));
  }
}).listen(8020 + n, "127.0.0.1", () => console.log(`http://127.0.0.1:${8020 + n}`));

try {
  await Promise.race([once(process, "SIGINT"), once(process, "SIGTERM"), store.stopped]);
} finally {
  const answered = new Promise((resolve) => server.close(resolve));
  await Promise.race([answered, delay(3_000, null, { ref: false })]);
  await store.close(); // fails the requests that still wait for a leader or a rollout
  await delay(100); // lets their replies leave
  server.closeAllConnections();
}
