import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startSingleHost } from './single-host.ts';
import { LONG_WAIT, skipWithoutSite } from './site.ts';

test('a restore says what it undoes, and on another host runs no hook until it is promoted', {
  skip: await skipWithoutSite(),
}, async () => {
  await using site = await startSingleHost();
  const { operator, host, spare, ssh } = site;
  await operator.run('printf second | colonnade pillar replace password --root');
  const namesRotation = async () => {
    const { stderr } = await operator.attempt('colonnade backup restore backup --replace');
    assert.match(stderr, /old value back.*1 secret: password\n.*add --yes/su);
    return true;
  };
  await waitFor('the rotation', namesRotation, { ...LONG_WAIT, limitMs: 60_000 });

  await Promise.all([host.destroy(), spare.boot()]);
  await operator.writeConfig({ hosts: [spare.address], ssh });
  // The backup alone must tell where production runs.
  const restored = await operator.run('rm -f secrets/.production; colonnade backup restore backup 2>&1');
  assert.match(restored, /this is a rehearsal/u);
  assert.doesNotMatch(restored, /salt-east/u);
  await site.assertReveals();
  const readRuns = () => operator.run('colonnade hooks history --event pillar-changed --json');
  await operator.run('colonnade pillar create rehearsed --root --value 1');
  await waitFor('the skipped hook', async () => (await readRuns()).includes('rehearsal'), LONG_WAIT);

  const countSuccesses = async () => (await readRuns()).split(/"status": ?"ok"/u).length;
  const before = await countSuccesses();
  const promoted = await operator.run('colonnade deploy apply --production 2>&1');
  assert.match(promoted, RegExp(`salt-east is set up for ${host.address}:.* to ${spare.address}:`, 'u'));
  await operator.run('colonnade pillar create real --root --value 1');
  await waitFor('the hook', async () => (await countSuccesses()) > before, LONG_WAIT);
});
