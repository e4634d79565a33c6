import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { createBundledCli } from '@colonnade/test-support/cli/harness';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { copyRedisLibrary } from '@colonnade/test-support/salt';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';

const here = import.meta.dirname;

/**
 * Runs a file of `trees/` against a real stack.
 * @param treeCount the number of trees in the file, because each needs its own master
 * @param releases the folders of earlier releases, by version
 */
export async function runTrees(
  file: string,
  treeCount: number,
  releases: Record<string, string | null>,
): Promise<void> {
  await using world = await startTestStack();
  await using folder = await tempDir('trees');
  await using cli = await createBundledCli();
  const { api, redis, secrets } = world.stack;
  const masters = [];
  for (let number = 0; number < treeCount; number++) {
    const { redisUser: username, redisPassword: password, token } = await world.addMaster(`m${number}`);
    masters.push({ master: `m${number}`, port: redis.port, username, password, token, api_url: api.url });
  }
  await copyRedisLibrary(folder.path);
  const python = await ensureVenv(
    'salt-3008',
    await readRequirements(path.join(here, 'requirements-3008.txt')),
  );
  const running = promisify(execFile)(python, [path.join(here, 'trees', file)], {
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
    is_soak_test: isSoakTest,
    cli: [process.execPath, path.join(cli.dir, 'colonnade.cjs')],
    folder: folder.path,
    token_file: secrets.adminTokenFile,
  };
  running.child.stdin?.end(JSON.stringify(settings));
  await running.catch(({ stderr }) => assert.fail(stderr));
}
