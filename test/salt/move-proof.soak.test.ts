import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { copyRedisLibrary } from '@colonnade/test-support/salt';
import { seed } from '@colonnade/test-support/seed';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { findSaltSkipReason } from './full-stack.ts';

const here = import.meta.dirname;

/** A line of the checker's output. */
type Report = { tree: number; faults: string[] } | { summary: string };

test("a new or changed host gets exactly Salt's pillar or an error", {
  skip: await findSaltSkipReason(),
  timeout: 3_600_000,
}, async (t) => {
  await using world = await startTestStack();
  await using folder = await tempDir('proof');
  const { api, redis, secrets } = world.stack;
  const masters = [];
  for (let number = 0; number < getCaseCount(60); number++) {
    const { redisUser: username, redisPassword: password, token } = await world.addMaster(`m${number}`);
    const inventories = { api_url: api.url, inventory_token_file: secrets.adminTokenFile };
    masters.push({ master: `m${number}`, port: redis.port, username, password, token, ...inventories });
  }
  await copyRedisLibrary(folder.path);
  const python = await ensureVenv(
    'salt-3008',
    await readRequirements(path.join(here, 'requirements-3008.txt')),
  );
  const checker = spawn(python, [path.join(here, 'proof', 'check_guarantee.py')], {
    signal: t.signal,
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
  const completion = Promise.all([once(checker, 'close'), text(checker.stderr)]);
  checker.stdin.end(JSON.stringify(settings));
  // Each tree is a test of its own, because the runner stops a file that stays silent.
  let checked = 0;
  for await (const line of createInterface(checker.stdout)) {
    const report: Report = JSON.parse(line);
    if ('summary' in report) {
      t.diagnostic(report.summary);
      continue;
    }
    checked++;
    await t.test(`tree ${report.tree} of seed ${seed}`, () =>
      assert.ok(report.faults.length === 0, report.faults.join('\n')),
    );
  }
  const [[code], stderr] = await completion;
  assert.equal(code, 0, `seed ${seed}: ${stderr}`);
  assert.equal(checked, masters.length);
});
