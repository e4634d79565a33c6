import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { SERVICES } from '@colonnade/contracts';
import { buildImage, type Container, skipWithoutImage } from '../support/image.ts';

test('the image has every service and the command line, and does not run as root', {
  skip: skipWithoutImage(),
}, async () => {
  await using image = await buildImage();
  const run = (container?: Container) => {
    const { command, args } = image.container(container);
    return spawnSync(command, args, { encoding: 'utf8' });
  };
  assert.equal(run({ command: ['id', '-un'] }).stdout, 'colonnade\n');
  assert.match(run({ command: ['touch', 'x'] }).stderr, /Read-only/u);
  assert.match(run().stdout, /pillar/u);
  for (const service of SERVICES) {
    const { status, stderr } = run({ command: ['node', `services/${service}/src/main.ts`] });
    assert.equal(status, 78, `${service} loads, and misses its settings: ${stderr}`);
  }
});
