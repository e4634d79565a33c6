// An installation in the test cluster, and its operator on a machine outside the cluster.
import { mkdtemp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { installFromConda } from '@colonnade/test-support/conda';
import { installRelease } from '@colonnade/test-support/releases';
import { waitFor } from '@colonnade/test-support/wait-for';
import { checkout, createOperator, type Operator } from '../operator.ts';
import { ADDRESS_LABEL } from './cloud-provider.ts';
import type { Cluster } from './cluster.ts';
import { buildColonnadeImage } from './image.ts';
import { startIngress } from './ingress.ts';
import type { OutsideMachine } from './network.ts';
import { ROLLOUT_WAIT, waitUntilRolledOut } from './rollout.ts';

/** The value of the secret pillar `password` that `install` creates. */
export const PASSWORD = 's3cret';

const STREAMS = { audit_mib: 64, events_mib: 64, hook_history_mib: 16, shared_files_mib: 16 };

/** `release` is the folder with the CLI and the Salt module that belong to the image. */
type Version = { image: string; release: string };

export type KubeSite = Operator &
  Version &
  Pick<OutsideMachine, 'address' | 'range' | 'unlistedAddress'> & {
    /** This is also kubectl's default namespace. */
    namespace: string;
    url: string;
    /** Switches the CLI, the Salt module and `image` to the checkout. */
    useCheckout(): Promise<void>;
    /** Writes colonnade.yaml. */
    writeSiteConfig(overrides?: object): Promise<void>;
    /** Writes and applies the manifests, and waits for the rollouts. */
    apply(): Promise<void>;
    waitUntilReady(): Promise<void>;
    /** Evicts a pod as a drain would, and fails if its budget forbids that. */
    evict(pod: string, query?: string): Promise<void>;
    /** Repeats a command until it succeeds, and returns its output. */
    retryCommand(line: string): Promise<string>;
    login(): Promise<void>;
    /** Installs, logs in, stores `PASSWORD` and adds the master `salt-east`, whose user may reach Redis a little later. */
    install(overrides?: object): Promise<void>;
  };

/**
 * Prepares an empty namespace with an ingress, and loads the image. Disposal deletes the namespace.
 * @param programs programs of this machine to add to the image
 */
export async function openKubeSite(
  cluster: Cluster,
  namespace: string,
  commit?: string,
  programs: readonly string[] = [],
): Promise<KubeSite> {
  await using setup = new AsyncDisposableStack();
  const machine = setup.use(await cluster.addOutsideMachine());
  const { address, range, unlistedAddress } = machine;
  const operator = setup.use(await createOperator(machine.commandPrefix));
  const version = await loadVersion(cluster, operator, commit, programs);
  await createNamespace(cluster, operator, namespace, address);
  setup.defer(() => deleteNamespace(operator, namespace));
  await startIngress(operator, namespace, address);
  const resources = setup.move();
  const site: KubeSite = {
    ...operator,
    ...version,
    namespace,
    address,
    range,
    unlistedAddress,
    url: 'https://pillars.example',
    useCheckout: async () => void Object.assign(site, await loadVersion(cluster, operator)),
    writeSiteConfig: (overrides) =>
      site.writeConfig({
        kubernetes: namespace,
        image: site.image,
        url: site.url,
        streams: STREAMS,
        ...overrides,
      }),
    apply: () => site.run('colonnade deploy files out && kubectl apply -k out').then(site.waitUntilReady),
    waitUntilReady: () => waitUntilRolledOut(operator),
    async evict(name, query = '') {
      const eviction = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } });
      const url = `/api/v1/namespaces/${site.namespace}/pods/${name}/eviction${query}`;
      await site.run(`echo '${eviction}' | kubectl create -f - --raw '${url}'`);
    },
    retryCommand: async (line) =>
      (await waitFor(line, async () => ({ out: await site.run(line) }), ROLLOUT_WAIT)).out,
    login: async () =>
      void (await site.retryCommand(`colonnade login --url ${site.url} <secrets/admin-token`)),
    install: (overrides) => install(site, overrides),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
  return site;
}

async function loadVersion(
  cluster: Cluster,
  { resolvePath, run }: Operator,
  commit?: string,
  programs: readonly string[] = [],
): Promise<Version> {
  const sources = commit === undefined ? checkout : await installRelease(commit);
  const layer = await mkdtemp(resolvePath('image-'));
  for (const name of programs) await run(`install -D -t '${layer}/usr/local/bin' "$(command -v ${name})"`);
  const build = await buildColonnadeImage(sources, layer);
  await cluster.loadImage(build);
  await writeFile(
    resolvePath('colonnade.cjs'),
    `require(${JSON.stringify(path.join(build.release, 'lib/colonnade.cjs'))});\n`,
  );
  return { image: build.name, release: build.release };
}

async function createNamespace(
  cluster: Cluster,
  { resolvePath, run }: Operator,
  name: string,
  address: string,
): Promise<void> {
  const kubectl = await installFromConda('kubectl');
  await writeFile(
    resolvePath('cli.env'),
    `export PATH='${kubectl}':$PATH NODE_EXTRA_CA_CERTS='${resolvePath('ingress/ca.crt')}'\n`,
  );
  await run(`install -D -m 600 '${cluster.kubeconfig}' .kube/config
kubectl config set-context --current --namespace ${name}
kubectl create namespace ${name} --save-config
kubectl label namespace ${name} ${ADDRESS_LABEL}=${address}`);
}

/** Nothing in the namespace is needed again, so its pods get no time to hand over. */
async function deleteNamespace({ run }: Operator, name: string): Promise<void> {
  const remove = `kubectl delete namespace ${name} ${name}-ingress --ignore-not-found`;
  await run(
    `${remove} --wait=false; kubectl -n ${name} delete pods --all --now --wait=false; ${remove} --timeout=5m`,
  );
}

async function install(site: KubeSite, overrides?: object): Promise<void> {
  await site.writeSiteConfig(overrides);
  await site.apply();
  await site.login();
  await site.retryCommand(`printf ${PASSWORD} | colonnade pillar create password --root --secret`);
  await site.run('colonnade deploy master salt-east');
  await site.apply();
}
