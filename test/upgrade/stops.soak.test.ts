import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { RELEASES } from '@colonnade/test-support/releases';
import { skipWithout } from '@colonnade/test-support/servers';
import { startInstallation } from '../compatibility/installation.ts';
import {
  addSaltMaster,
  buildCompileCommand,
  EXPORT_TREE,
  SWITCH_TO_COLONNADE,
} from '../compatibility/salt-master.ts';
import { openShell, runOrFail, THIS_VERSION } from '../compatibility/shell.ts';

const skip = (await skipWithoutSalt()) || (await skipWithout('nats', 'redis'));

test("the stops of 0.6's export hold after an upgrade and a rollback, and this version lifts them", {
  skip,
}, async () => {
  await using resources = new AsyncDisposableStack();
  const installation = await startInstallation(await openShell(RELEASES['0.6'], {}, resources), resources);
  const run = (lines: string) => runOrFail(installation, lines);
  const compile = async (minion: string) => JSON.parse(await run(buildCompileCommand(minion))).pillar;
  await addSaltMaster(installation);
  await run(
    `${EXPORT_TREE}; ${SWITCH_TO_COLONNADE}; colonnade minion set north web-8; colonnade minion set north web-9`,
  );
  await run('colonnade pillar create workers --minion web-8 --value 16');

  for (const version of [THIS_VERSION, RELEASES['0.6']]) {
    await installation.selectVersion(version);
    await installation.restart();
    if (version === THIS_VERSION) await run('colonnade minion add north web-8 --like web-2');
    assert.deepEqual(await compile('web-1'), { workers: 2 });
    assert.deepEqual(await compile('web-8'), { workers: 16 });
    assert.match(String((await compile('web-9'))._errors), /COLONNADE_BAD_REQUEST/u);
  }
});
