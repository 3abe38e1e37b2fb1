// The files of docs/guides/service.md, as a reader would save them.
import { codeBlocksOf } from "../host/manual_programs.ts";
import { tempDirectory } from "../support/directory.ts";

/** Returns their directory. `server2.mjs` is the second release. `edit` patches both servers. */
export function saveServiceGuide(edit = (server: string): string => server): string {
  const [auction, test, server, auction2, upgrade] = ["Write the machine", "Test it", "Serve it", "Change the machine"]
    .flatMap((heading) => codeBlocksOf("docs/guides/service.md", heading));
  const server2 = server.replace("./auction.mjs", "./auction2.mjs")
    .replace("stateMachine: ", "appVersion: 2, $&")
    .replace("async function* ", `${upgrade}$&`);
  const directory = tempDirectory();
  const files = { auction, auction2, "auction.test": test, server: edit(server), server2: edit(server2) };
  for (const [name, code] of Object.entries(files)) Deno.writeTextFileSync(`${directory}/${name}.mjs`, code);
  return directory;
}
