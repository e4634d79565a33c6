// Reads a server's version from a real Docker engine. The images hold only a shell and a script that prints a version.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspectInstalledImages } from '../../packages/deploy/src/hosts/installed-images.ts';
import { openInstallation } from '../../packages/deploy/src/installation.ts';
import { COMPOSE_FILE } from '../../packages/deploy/src/runtimes/compose.ts';
import { CGROUP_CONTROLLERS, startDockerEngine } from './container-engine.ts';
import { skipWithoutContainerTools } from './container-tools.ts';
import { skipWithoutSite, startSite } from './site.ts';

const skip = skipWithoutContainerTools() || (await skipWithoutSite());

test('a host keeps a newer Redis behind a floating tag, even after the tag moves', {
  skip,
  timeout: 900_000,
}, async (t) => {
  await using site = await startSite(3, [], CGROUP_CONTROLLERS);
  const [, host] = site.hosts.all;
  await startDockerEngine(site, host, []);
  await site.writeSiteConfig({ hosts: [host.address], image: 'colonnade:1' });
  const messages: string[] = [];
  const installation = openInstallation(site.operator.resolvePath('colonnade.yaml'), {
    version: '1',
    signal: t.signal,
    print: (text) => messages.push(text),
    createSecrets: false,
  });
  const findKeptImage = async () =>
    (await inspectInstalledImages(installation, host.address)).keptImages?.redis;
  const importImage = (version: string) =>
    host.sh(`set -e; cd $(mktemp -d); cp -L --parents /bin/sh $(ldd /bin/sh | grep -o '/[^ ]*') .
printf '#!/bin/sh\\necho Redis server v=${version}\\n' >bin/redis-server; chmod +x bin/redis-server
tar -c . | docker import - redis:7.4`);
  const startContainer = (image: string) =>
    host.sh(`set -e; mkdir -p $(dirname ${COMPOSE_FILE})
echo 'services: {redis: {image: "${image}", command: redis-server, network_mode: none}}' >${COMPOSE_FILE}
docker compose -f ${COMPOSE_FILE} up --detach --force-recreate --pull never`);

  const id = (await importImage('7.4.100')).trim();
  await startContainer('redis:7.4');
  assert.equal(await findKeptImage(), 'redis:7.4');
  await host.sh(`docker compose -f ${COMPOSE_FILE} down`);
  assert.equal(await findKeptImage(), 'redis:7.4');

  await startContainer('redis:7.4');
  await importImage('7.4.1');
  assert.equal(await findKeptImage(), id);
  await startContainer(id);
  assert.equal(await findKeptImage(), id);

  await startContainer('redis:7.4');
  assert.equal(await findKeptImage(), undefined);
  assert.doesNotMatch(messages.join(), /could not read/u);
});
