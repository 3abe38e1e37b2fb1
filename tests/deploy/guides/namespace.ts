// A namespace of the test's own in the cluster that the caller has named, and the pods of one workload in it.
import assert from "node:assert/strict";
import { Client, CLIENT_PROGRAM } from "./client.ts";
import { KILL_PROGRAM, type Workspace } from "./workspace.ts";

export interface Pod {
  readonly name: string;
  readonly uid: string;
  readonly worker: string;
  readonly image: string;
  readonly isReady: boolean;
  readonly restarts: number;
}

interface PodObject {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string };
  readonly spec: { readonly nodeName: string; readonly containers: readonly { readonly image: string }[] };
  readonly status: {
    readonly containerStatuses?: readonly { readonly ready: boolean; readonly restartCount: number }[];
  };
}

export class Namespace {
  readonly #workspace: Workspace;
  /** The label `app` of the workload's pods, which is also the name of its Secret. */
  readonly #app: string;
  readonly #callersConfig = Deno.env.get("KUBECONFIG") || `${Deno.env.get("HOME")}/.kube/config`;

  constructor(workspace: Workspace, app: string) {
    this.#workspace = workspace;
    this.#app = app;
  }

  /** Creates the namespace, and points every later `kubectl` of the workspace at it. */
  async create(): Promise<void> {
    const workspace = this.#workspace;
    const { env, name, options, project } = workspace;
    Object.assign(env, { CALLERS_CONFIG: this.#callersConfig, CONTEXT: options.context });
    const named = await workspace.run(
      `KUBECONFIG=$CALLERS_CONFIG kubectl --context "$CONTEXT" config view --minify -o 'jsonpath={.contexts[0].context}'`,
    );
    // The first file in KUBECONFIG sets the current context, so the caller's files are neither changed nor copied.
    const contexts = [{ name, context: { ...JSON.parse(named), namespace: name } }];
    const config = { apiVersion: "v1", kind: "Config", "current-context": name, contexts };
    Deno.writeTextFileSync(`${project}/kubeconfig`, JSON.stringify(config));
    env.KUBECONFIG = `${project}/kubeconfig:${this.#callersConfig}`;

    workspace.defer(`kubectl delete namespace ${name} --ignore-not-found`);
    await workspace.run(`kubectl create namespace ${name}
      kubectl label namespace ${name} pod-security.kubernetes.io/enforce=restricted`);
    await workspace.until("the service account", async () => await workspace.run("kubectl get sa default") !== "");
    workspace.diagnosis = `kubectl get pods,pvc -o wide; kubectl get events | tail -n 20
      kubectl logs -l app=${this.#app} --prefix --tail 20 --ignore-errors`;
  }

  /** Builds an image with `command`, and makes it available to the workers. */
  async publish(image: string, command: string, cwd?: string): Promise<void> {
    const workspace = this.#workspace;
    workspace.deferRemoval(image);
    await workspace.run(command, { cwd });
    await workspace.run(`export KUBECONFIG=$CALLERS_CONFIG; ${workspace.options.load} ${image}`, { cwd: Deno.cwd() });
  }

  /** Starts a pod that writes to `url`, and waits until its writes succeed. */
  async startClient(image: string, url: string): Promise<Client> {
    const container = {
      name: "client",
      image,
      command: ["/tini", "--", "deno", "eval", "--no-config", CLIENT_PROGRAM, "write", url],
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
      volumeMounts: [{ name: "secrets", mountPath: "/secrets" }],
    };
    const spec = {
      restartPolicy: "Never",
      securityContext: { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } },
      containers: [container],
      volumes: [{ name: "secrets", secret: { secretName: this.#app } }],
    };
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "client" }, spec };
    Deno.writeTextFileSync(`${this.#workspace.clone}/client.json`, JSON.stringify(pod));
    await this.#workspace.run(
      "kubectl create -f client.json; kubectl wait --for=condition=Ready pod/client --timeout=5m",
    );
    const client = new Client(this.#workspace, { exec: "kubectl exec client --", logs: "kubectl logs client" });
    await client.untilWritesSucceed();
    return client;
  }

  async pods(): Promise<readonly Pod[]> {
    const { items } = JSON.parse(await this.#workspace.run(`kubectl get pods -l app=${this.#app} -o json`));
    return items.map(({ metadata: { deletionTimestamp, name, uid }, spec, status }: PodObject): Pod => {
      const { ready = false, restartCount: restarts = 0 } = status.containerStatuses?.[0] ?? {};
      const isReady = ready && deletionTimestamp === undefined;
      return { name, uid, worker: spec.nodeName, image: spec.containers[0].image, isReady, restarts };
    });
  }

  untilPods(what: string, condition: (pods: readonly Pod[]) => boolean): Promise<void> {
    return this.#workspace.until(what, async () => condition(await this.pods()));
  }

  /** Waits until there are exactly `count` pods, and all are ready. */
  untilReady(count: number): Promise<void> {
    return this.untilPods(`${count} ready pods`, (pods) => pods.length === count && pods.every((pod) => pod.isReady));
  }

  /** Kills the program in a pod, and waits until the kubelet has restarted it. */
  async kill({ name, restarts }: Pod): Promise<void> {
    // The command may end with its container.
    await this.#workspace.run(`kubectl exec ${name} -- ${KILL_PROGRAM} || true`);
    await this.untilPods("the restart", (pods) => pods.some((pod) => pod.name === name && pod.restarts > restarts));
    await this.untilReady(3);
  }

  /** Waits until a new pod has crashed twice, and returns how many of the pods `before` are still ready then. */
  async countSurvivors(before: readonly Pod[]): Promise<number> {
    const isOld = (pod: Pod): boolean => before.some(({ uid }) => uid === pod.uid);
    await this.untilPods("a new pod to crash twice", (pods) => pods.some((pod) => !isOld(pod) && pod.restarts >= 2));
    return (await this.pods()).filter((pod) => isOld(pod) && pod.isReady).length;
  }

  /** Drains the worker of a pod with `command`, calls `whileDrained`, and waits for the pod's replacement. */
  async drain(command: string, { name, uid, worker }: Pod, whileDrained: () => Promise<unknown>): Promise<void> {
    const workspace = this.#workspace;
    // A drain covers all namespaces, so it must select by a label that no other pod has.
    const label = `drained-by=${workspace.name}`;
    await workspace.run(`kubectl label pod ${name} ${label}`);
    workspace.defer(`kubectl uncordon ${worker}`);
    await workspace.run(`${command} --pod-selector ${label} ${worker}`);
    assert.deepEqual((await this.pods()).filter((pod) => pod.uid === uid), []);
    await whileDrained();
    await workspace.run(`kubectl uncordon ${worker}`);
    await this.untilReady(3);
  }
}
