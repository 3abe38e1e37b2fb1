// The files of docs/guides/service.md, as a reader would save them.
import { codeBlocksOf } from "../host/manual_programs.ts";
import { tempDirectory } from "../support/directory.ts";

/** Returns their directory. `server2.ts` and `server3.ts` are the later releases. `edit` patches all servers. */
export function saveServiceGuide(edit = (server: string): string => server): string {
  const blocksOf = (heading: string) => codeBlocksOf("docs/guides/service.md", heading);
  const [[auction], [test], [server, follow]] = ["Write the machine", "Test it", "Serve it"].map(blocksOf);
  const [incident, repairRoutes] = blocksOf("Turn an alarm into a test");
  const [auction2, release, upgrade] = blocksOf("Change the machine");
  const [auction3, deliver] = blocksOf("Expire lots");
  const serverOf = (version: number, afterStart: string): string =>
    server.replace("./auction.ts", `./auction${version}.ts`)
      .replace("stateMachine: ", `appVersion: ${version}, $&`)
      .replace("async function* ", `${afterStart}$&`);
  const files = {
    auction,
    auction2,
    auction3,
    auction_test: test,
    follow,
    incident_test: incident,
    release_test: release,
    server: edit(server),
    repairing_server: edit(server.replace("    default:", `${repairRoutes}$&`)),
    server2: edit(serverOf(2, upgrade)),
    server3: edit(serverOf(3, deliver).replace("import { auction,", "$& deliverSales,")),
  };
  const directory = tempDirectory();
  for (const [name, code] of Object.entries(files)) Deno.writeTextFileSync(`${directory}/${name}.ts`, code);
  return directory;
}
