import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { generatedCases } from '../support/generated-cases.ts';
import { ensureVenv, readRequirements } from '../support/python.ts';
import { copyLibrary } from '../support/salt.ts';
import { seed } from '../support/seed.ts';
import { stackForTests } from '../support/stack.ts';
import { tempDir } from '../support/temp.ts';
import { reasonToSkip } from './full-stack.ts';

const here = import.meta.dirname;

test('a new minion gets what Salt would give it if the unproved files were empty', {
  skip: await reasonToSkip(),
  timeout: 3_600_000,
}, async (t) => {
  await using world = await stackForTests();
  await using folder = await tempDir('proof');
  const { api, redis, secrets } = world.stack;
  const masters = [];
  for (let number = 0; number < generatedCases(60, 4); number++) {
    const { redisUser: username, redisPassword: password, token } = await world.addMaster(`m${number}`);
    const inventories = { api_url: api.url, inventory_token_file: secrets.adminTokenFile };
    masters.push({ master: `m${number}`, port: redis.port, username, password, token, ...inventories });
  }
  await copyLibrary(folder.path);
  const python = await ensureVenv(
    'salt-3008',
    await readRequirements(path.join(here, 'requirements-3008.txt')),
  );
  const running = promisify(execFile)(python, [path.join(here, 'proof', 'check_guarantee.py')], {
    maxBuffer: 2 ** 26,
    env: {
      ...process.env,
      PYTHONPATH: [folder.path, path.join(here, '../../infra/salt')].join(path.delimiter),
      PYTHONDONTWRITEBYTECODE: '1',
      // Some filters return sets, whose order would otherwise change the trees of a seed.
      PYTHONHASHSEED: '0',
      PYTHONWARNINGS: 'ignore',
    },
  });
  const settings = { masters, seed, folder: folder.path, token_file: secrets.adminTokenFile };
  running.child.stdin?.end(JSON.stringify(settings));
  const { stdout } = await running.catch(({ stdout, stderr }) =>
    assert.fail(`seed ${seed}: ${stdout}${stderr}`),
  );
  t.diagnostic(stdout.trim());
});
