import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { loadSample } from '@colonnade/embedded';
import { bundledCli, type Cli, environmentOf } from '../../packages/cli/test/support.ts';
import { stackForTests, type TestStack } from '../support/stack.ts';

const run = promisify(execFile);
const checkout = path.join(import.meta.dirname, '..', '..');

/** Pages whose blocks of `sh` run from top to bottom, each page as one script. */
const PAGES = [
  'quick-start.md',
  'secrets.md',
  'values.md',
  'history.md',
  'minions.md',
  'tasks.md',
  'import-export.md',
  'access.md',
  'http-api.md',
];

describe('the examples of the pages', () => {
  const owned = new AsyncDisposableStack();
  let world: TestStack;
  let cli: Cli;
  let env: NodeJS.ProcessEnv;
  before(async () => {
    world = owned.use(await stackForTests());
    cli = owned.use(await bundledCli(environmentOf(world)));
    // Readers try them beside `npm start`.
    await loadSample(world.api, world.stack.redis, path.join(world.stack.dir, 'secrets', 'masters'));
    const bin = path.join(cli.dir, 'bin');
    await mkdir(bin);
    await writeFile(
      path.join(bin, 'colonnade'),
      `#!/bin/sh\nexec '${process.execPath}' '${path.join(cli.dir, 'colonnade.cjs')}' "$@"\n`,
      { mode: 0o755 },
    );
    env = {
      ...cli.env,
      PATH: `${bin}:${process.env.PATH}`,
      URL: world.stack.api.url.replace(/\/$/u, ''),
      TOKEN: world.stack.secrets.adminToken,
    };
  });
  after(() => owned.disposeAsync());

  for (const page of PAGES) {
    test(page, async () => {
      const text = await readFile(path.join(checkout, 'docs', page), 'utf8');
      const blocks = Array.from(text.matchAll(/^```sh\n(.*?)^```$/gmsu), ([, block]) => block ?? '');
      assert.ok(blocks.length > 0, page);
      const cwd = path.join(cli.dir, page);
      await mkdir(cwd);
      await run('bash', ['-euxo', 'pipefail', '-c', blocks.join('\n')], { cwd, env }).catch((error) => {
        assert.fail(`${error.stderr}\n${error.stdout}`);
      });
    });
  }
});
