import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { isSoakTest } from '../support/generated-cases.ts';
import { ensureVenv, readRequirements } from '../support/python.ts';
import { copyLibrary } from '../support/salt.ts';
import { stackForTests } from '../support/stack.ts';
import { tempDir } from '../support/temp.ts';
import { RELEASES, unpackRelease } from '../upgrade/release.ts';
import { reasonToSkip } from './full-stack.ts';

const here = import.meta.dirname;
/** Each tree in `trees/test_trees.py` needs its own master. */
const WRITTEN_TREES = 29;

test('exported trees are right for new minions and compatible with earlier exports', {
  skip: await reasonToSkip(),
  timeout: 3_600_000,
}, async () => {
  await using world = await stackForTests();
  await using folder = await tempDir('trees');
  const { api, redis, secrets } = world.stack;
  const masters = [];
  for (let number = 0; number < WRITTEN_TREES; number++) {
    const { redisUser: username, redisPassword: password, token } = await world.addMaster(`m${number}`);
    masters.push({ master: `m${number}`, port: redis.port, username, password, token, api_url: api.url });
  }
  await copyLibrary(folder.path);
  const releases = {
    '0.2': isSoakTest ? await unpackRelease(RELEASES['0.2']) : null,
    '0.3': isSoakTest ? await unpackRelease(RELEASES['0.3']) : null,
    '0.4': await unpackRelease(RELEASES['0.4']),
  };
  const python = await ensureVenv(
    'salt-3008',
    await readRequirements(path.join(here, 'requirements-3008.txt')),
  );
  const running = promisify(execFile)(python, [path.join(here, 'trees', 'test_trees.py')], {
    env: {
      ...process.env,
      PYTHONPATH: [folder.path, path.join(here, '../../infra/salt')].join(path.delimiter),
      PYTHONDONTWRITEBYTECODE: '1',
      PYTHONWARNINGS: 'ignore',
    },
  });
  const settings = {
    masters,
    releases,
    folder: folder.path,
    token_file: secrets.adminTokenFile,
  };
  running.child.stdin?.end(JSON.stringify(settings));
  await running.catch(({ stderr }) => assert.fail(stderr));
});
