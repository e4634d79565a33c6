import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { startChild } from '@colonnade/embedded/servers';
import { installFromConda } from '@colonnade/test-support/conda';
import {
  buildImage,
  type ContainerImage,
  type ContainerOptions,
  skipWithoutImage,
} from '@colonnade/test-support/image';
import { skipWithoutNodes, startNetwork } from '@colonnade/test-support/kube-nodes/network';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { skipWithoutProxy } from '@colonnade/test-support/programs';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createOperator } from './operator.ts';
import { prepareProgramMounts } from './programs.ts';

type Service = {
  image: string;
  user: string;
  entrypoint: string[];
  volumes: { source: string; target: string }[];
};

const skip = skipWithoutImage() || skipWithoutNodes() || skipWithoutProxy() || (await skipWithoutMongod());

describe('the image', { skip }, () => {
  let image: ContainerImage;
  before(async () => {
    image = await buildImage();
  });
  after(() => image[Symbol.asyncDispose]());

  test('is read-only, does not run as root, and includes the CLI and tls-rotator', () => {
    const run = (container?: ContainerOptions) => {
      const { command, args } = image.container(container);
      return spawnSync(command, args, { encoding: 'utf8' });
    };
    assert.equal(run({ command: ['id', '-un'] }).stdout, 'colonnade\n');
    assert.match(run({ command: ['touch', 'x'] }).stderr, /Read-only/u);
    assert.match(run().stdout, /pillar/u);
    assert.match(run({ command: ['ls', 'lib/console'] }).stdout, /main\.js/u);
    // Operators' unit files refer to the source paths.
    const { status, stderr } = run({ command: ['node', 'services/tls-rotator/src/main.ts'] });
    assert.equal(status, 78, `it loads, and misses its settings: ${stderr}`);
  });

  test('runs a single-host installation with the users, mounts and commands from the Compose file', async () => {
    await using operator = await createOperator();
    await using network = await startNetwork(1);
    await using containers = new AsyncDisposableStack();
    const host = network.address(1);
    const namespace = network.namespace(1);
    await operator.writeConfig({
      hosts: [host],
      image: 'colonnade:test',
      exchange: true,
      streams: { shared_files_mib: 16 },
    });
    await operator.run(`colonnade deploy files out; ip -n ${namespace} link set lo up`);
    const compose = `${await installFromConda('deployTools')}/docker-compose -f out/${host}/etc/colonnade/compose.yaml`;
    const services = Object.entries<Service>(
      JSON.parse(await operator.run(`${compose} config --format json`)).services,
    );
    // The test servers stand in for third-party images.
    const servers = {
      ...(await prepareProgramMounts(operator.resolvePath('bin'))),
      '/opt/bin': operator.resolvePath('bin'),
    };
    const start = async ([name, { user, entrypoint, volumes }]: [string, Service], extraMounts = {}) => {
      const mounts = Object.fromEntries(
        volumes.map(({ source, target }) => [target, operator.resolvePath(`out/${host}${source}`)]),
      );
      for (const dir of Object.values(mounts))
        await operator.run(`mkdir -p -m 700 ${dir}; chown -fR ${user} ${dir} || true`);
      const env = { PATH: '/opt/bin:/usr/local/bin:/usr/sbin:/usr/bin' };
      const { command, args } = image.container({
        command: entrypoint,
        user,
        env,
        mounts: { ...mounts, ...extraMounts },
      });
      containers.use(
        await startChild({
          command: 'ip',
          args: ['netns', 'exec', namespace, command, ...args],
          logFile: operator.resolvePath(`${name}.log`),
        }),
      );
    };
    const isColonnadeService = ([, service]: [string, Service]) => service.image === 'colonnade:test';
    for (const service of services.filter((candidate) => !isColonnadeService(candidate)))
      await start(service, servers);
    await operator.run('colonnade deploy provision');
    for (const service of services.filter(isColonnadeService)) await start(service);

    const login = `export COLONNADE_URL=https://${host}:8443 COLONNADE_CA_FILE=secrets/ca.crt COLONNADE_TOKEN_FILE=secrets/admin-token`;
    const retryCommand = (line: string) =>
      waitFor(line, () => operator.run(`${login}; ${line} || { tail -n 3 *.log; false; }`), {
        limitMs: 120_000,
        everyMs: 1000,
      });
    await retryCommand(
      '{ printf s3cret | colonnade pillar create password --root --secret || true; } && colonnade pillar reveal password --root | grep s3cret',
    );
    for (const port of [8082, 8083, 8084, 8086])
      await waitFor(`port ${port}`, async () => (await fetch(`http://${host}:${port}/readyz`)).ok, {
        limitMs: 60_000,
      });
    await retryCommand(`grep password out/${host}/var/lib/colonnade/audit-sink/audit.log`);
    await operator.run(`${login}; colonnade service create billing; colonnade subscription set billing 'pillar.*'
colonnade pillar create first --root --value 1`);
    await retryCommand(`colonnade subscription get billing --json | grep '"waiting":1[,}]'`);
  });
});
