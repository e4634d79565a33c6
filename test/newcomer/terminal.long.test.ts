import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { type CommandOutput, type CommandRunner, runPageExamples } from '@colonnade/test-support/transcript';
import { VERSION } from '../../packages/service-kit/src/version.ts';
import { copyBuiltPackage } from './copy-checkout.ts';
import { startAsUser } from './start-as-user.ts';

async function checkWelcome(output: string): Promise<void> {
  assert.ok(output.includes('. .colonnade/data/cli.env; npx . status'), output);
  assert.match(output, / {2}exchange +nats:\/\/127\.0\.0\.1:\d+/u);
  const [, page, code] = / {2}console .* (http\S+)#\S+code=(\w+)\n/u.exec(output) ?? [];
  const signedIn = await fetch(`${page}sign-in`, {
    method: 'POST',
    headers: { authorization: `Bearer ${code}` },
  });
  assert.equal(signedIn.status, 200, 'the link to the console works');
}

/** @returns everything that the examples printed */
async function followReadme(cwd: string): Promise<string> {
  let output = '';
  async function adapt(command: string, run: CommandRunner): Promise<CommandOutput> {
    // The first block lists the npm scripts, which have tests of their own.
    if (/^npm test /mu.test(command)) return { code: 0, output: '' };
    const result = await run(command);
    output += result.output;
    return result;
  }
  // The npm that runs the tests passes its own project's settings along.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'));
  const env = {
    ...Object.fromEntries(inherited),
    HOME: path.dirname(cwd),
    XDG_CONFIG_HOME: cwd,
    npm_config_progress: 'false',
  };
  await runPageExamples('../README.md', { cwd, env, adapt });
  return output;
}

test("the README's examples run as written alongside npm start", { timeout: 600_000 }, async () => {
  await using dir = await tempDir('terminal');
  const cwd = path.join(dir.path, 'My Project');
  await copyBuiltPackage(cwd);
  {
    await using installation = await startAsUser(path.join(cwd, 'scripts', 'colonnade.mjs'), cwd, []);
    await checkWelcome(installation.output);
    const output = await followReadme(cwd);
    assert.match(output, new RegExp(`pillar-api +${VERSION}`, 'u'));
    assert.match(output, /greeting.*good morning/su);
    assert.match(output, /total\W+42/u);
  }
  const log = await readFile(path.join(cwd, '.colonnade/data/nats/nats.log'), 'utf8');
  assert.doesNotMatch(log, /Trapped/u, 'nats-server was killed: a graceful stop can lose a record');
});
