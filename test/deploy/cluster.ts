import { appendFile, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { startChild } from '@colonnade/embedded/servers';
import { installFromConda } from '../support/conda.ts';
import { writeKubeconfig } from '../support/fake-webhook.ts';
import { findKube } from '../support/find-kube.ts';
import type { Image } from '../support/image.ts';
import { startKube } from '../support/kube.ts';
import { startNetwork } from '../support/kube-nodes/network.ts';
import { startKubelet } from './kubelet.ts';
import type { Operator } from './operator.ts';
import { lendPrograms } from './programs.ts';

/** mongod reads the CPU count from this folder. */
const CPUS = '/sys/devices/system/cpu';
const STATEFUL = [
  'nats',
  'exchange',
  'mongodb',
  'redis',
  'sentinel',
  'crypto-kms',
  'audit-sink',
  'hook-runner',
];

/**
 * Starts the real kube-apiserver and controllers, with a stand-in for the kubelet. The operator's `cli.env` provides
 * kubectl and pillar-api's address. kubectl is real too, except for `exec`, which needs a kubelet.
 * @param namespaces the namespaces whose pods get host names; only one of them can have pods at a time
 * @param idle matches pods that are reported as ready without being run
 */
export async function startCluster(
  image: Image,
  { at, run }: Operator,
  namespaces: readonly string[],
  idle: RegExp,
) {
  await using started = new AsyncDisposableStack();
  const network = started.use(await startNetwork(3));
  const kube = started.use(await startKube());
  const server = { server: kube.url, 'certificate-authority-data': Buffer.from(kube.ca).toString('base64') };
  const config = await writeKubeconfig(kube.dir, server, { token: 'admin-token' });
  started.use(
    await startChild({
      command: path.join(path.dirname((await findKube()).apiserver), 'kube-controller-manager'),
      args: [
        `--kubeconfig=${config}`,
        '--controllers=deployment,replicaset,statefulset,job',
        '--leader-elect=false',
        '--secure-port=0',
      ],
      logFile: at('controllers.log'),
    }),
  );
  for (const number of [1, 2, 3]) {
    await run(`ip -n ${network.namespace(number)} link set lo up`);
    const names = namespaces.flatMap((namespace) => [
      ...STATEFUL.map((part) => `${part}-${number - 1}.${part}.${namespace}.svc`),
      ...(number === 1 ? [`pillar-api.${namespace}.svc`, `pillar-merger.${namespace}.svc`] : []),
    ]);
    await appendFile(path.join(image.root, 'etc/hosts'), `${network.address(number)} ${names.join(' ')}\n`);
  }
  const programs = { ...(await lendPrograms(at('bin'))), '/opt/bin': at('bin'), [CPUS]: CPUS };
  started.use(startKubelet({ kube, image, network, dir: at('pods'), programs, idle }));
  await mkdir(at('path'));
  const kubectl = `#!/bin/sh
[ "$3" = exec ] || exec ${await installFromConda('kubectl')}/kubectl "$@"
script=${at('pods')}/$2/$5.exec; shift 6; exec sh "$script" "$@"\n`;
  await writeFile(at('path/kubectl'), kubectl, { mode: 0o755 });
  const api = `http://${network.address(1)}:8080`;
  await writeFile(
    at('cli.env'),
    `export PATH=${at('path')}:$PATH KUBECONFIG=${config} COLONNADE_URL=${api} COLONNADE_TOKEN_FILE=secrets/admin-token\n`,
  );
  const kept = started.move();
  return { api, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}
