import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import type { BridgeClient } from '@colonnade/embedded';
import { writeCli } from '@colonnade/test-support/bundles';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { runInPipe } from '@colonnade/test-support/terminal';
import { parseValue, toPlain } from '@colonnade/value';

/**
 * Runs the commands in the migration guide verbatim, and compares the results with what Salt gave its minions before.
 */

const run = promisify(execFile);
const root = path.join(import.meta.dirname, '..', '..');
const MASTER = 'salt-a';
const TREE = path.join(root, 'docs', 'examples', 'pillar');

/** Returns the pillar that Salt compiles for a minion from a pillar root. */
async function compileSaltPillar(dir: string, tree: string, minion: string): Promise<unknown> {
  const requirements = await readRequirements(path.join(import.meta.dirname, 'requirements-3008.txt'));
  const python = await ensureVenv('salt-3008', requirements);
  await mkdir(path.join(dir, 'salt'), { recursive: true });
  const config = {
    root_dir: path.join(dir, 'salt'),
    log_level: 'error',
    file_client: 'local',
    enable_fqdns_grains: false,
  };
  await writeFile(path.join(dir, 'salt', 'minion'), JSON.stringify(config));
  const args = ['-c', path.join(dir, 'salt'), '--local', `--pillar-root=${tree}`, `--id=${minion}`];
  const env = { ...process.env, PYTHONWARNINGS: 'ignore' };
  const program = path.join(path.dirname(python), 'salt-call');
  const { stdout } = await run(program, [...args, 'pillar.items', 'unmask=True', '--out=json'], { env });
  const { local } = toPlain(parseValue(stdout)) as { local: Record<string, unknown> };
  assert.equal(local._errors, undefined, JSON.stringify(local._errors));
  return local;
}

describe('moving a pillar tree', () => {
  let dir: TempDir;
  let world: TestStack;
  let bridge: BridgeClient;
  let env: NodeJS.ProcessEnv;
  let bundle: string;
  before(async () => {
    dir = await tempDir('tree');
    world = await startTestStack();
    bridge = world.bridge(await world.addMaster(MASTER));
    bundle = path.join(dir.path, 'colonnade.cjs');
    await writeCli(bundle);
    env = {
      PATH: process.env.PATH ?? '',
      HOME: dir.path,
      TERM: 'dumb',
      COLONNADE_URL: world.stack.api.url,
      COLONNADE_TOKEN_FILE: path.join(world.stack.dir, 'secrets', 'admin-token'),
    };
  });
  after(async () => {
    await world?.[Symbol.asyncDispose]();
    await dir?.[Symbol.asyncDispose]();
  });

  const colonnade = (...args: string[]) => runInPipe([process.execPath, bundle, ...args], { env, cwd: root });
  /** Returns a minion's merged pillar without the bridge's marker. */
  const fetchMergedPillar = async (minionId: string) => {
    const reply = await bridge.requestPillar({ minionId, pillarenv: 'auto', ttlMs: 5000 });
    assert.ok(reply.ok);
    return toPlain(reply.pillar);
  };

  test('the documented commands give each minion the same pillar that Salt gave it', async () => {
    const page = await readFile(path.join(root, 'docs', 'salt', 'export.md'), 'utf8');
    const blocks = [...page.matchAll(/^```sh\n(.*?)^```$/gmsu)].map(([, text]) => text ?? '');
    const lines = blocks.flatMap((text) => text.trim().split('\n'));
    assert.ok(lines.length >= 5);
    for (const line of lines) {
      const words = [...line.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/gu)].map(
        (match) => match[1] ?? match[2] ?? match[3] ?? '',
      );
      assert.equal(words[0], 'colonnade');
      const result = await colonnade(...words.slice(1));
      assert.equal(result.code, 0, `${line}\n${result.stdout}${result.stderr}`);
      assert.ok(!`${result.stdout}${result.stderr}`.includes('battery staple'));
      if (line.includes('--dry-run')) assert.match(result.stderr, /pillars: \d+ new/u);
    }
    // web-2 was never registered, so it joins its collection through the membership rule.
    for (const minion of ['web-1.example', 'web-2.example', 'db-1.example', 'db-2.example']) {
      assert.deepEqual(
        await fetchMergedPillar(minion),
        await compileSaltPillar(dir.path, TREE, minion),
        minion,
      );
    }
    const cache = {
      cache: {
        size_mb: 2048,
        ratio: 0.75,
        hosts: ['a.example', 'b.example'],
        allowed: ['a.example', 'b.example'],
      },
    };
    const { motd, umask, ntp, ssh } = (await compileSaltPillar(dir.path, TREE, 'cache-1.example')) as Record<
      string,
      unknown
    >;
    assert.deepEqual(await fetchMergedPillar('cache-1.example'), {
      ...cache,
      cache_password: 'battery staple',
      motd,
      umask,
      ntp,
      ssh,
    });
    const secrets = await colonnade('pillar', 'search', '--json');
    for (const text of ['correct horse', 'battery staple', 'BEGIN EXAMPLE']) {
      assert.ok(!secrets.stdout.includes(text), text);
    }
  });

  test('unsupported input is reported with its file and line, and nothing is sent', async () => {
    const before = await colonnade('export', '--format', 'json');
    const tree = path.join(dir.path, 'bad');
    await mkdir(tree);
    const cases: [top: string, sls: string, says: RegExp][] = [
      ["base:\n  '*': [a]\n", 'fine: 1\nx: {{ grains.id }}\n', /a\.sls:2: Jinja/u],
      [
        "base:\n  '*': [a]\n  'G@os:Debian and web*': [a]\n",
        'x: 1\n',
        /top\.sls:3: the target .*map it to a collection/u,
      ],
      ["base:\n  'os:Debian': [{match: grain}, a]\n", 'x: 1\n', /top\.sls:2: the target/u],
      ["base:\n  '*': [a]\n", 'x:\n  on: 1\n', /a\.sls:2: a key that is a boolean/u],
      ["base:\n  '*': [a]\n", '_errors: 1\n', /reserved/u],
    ];
    for (const [top, sls, expectedError] of cases) {
      await writeFile(path.join(tree, 'top.sls'), top);
      await writeFile(path.join(tree, 'a.sls'), sls);
      const result = await colonnade('import', '--salt-tree', tree, '--master', MASTER, '--yes');
      assert.equal(result.code, 7, result.stderr);
      assert.match(result.stderr, expectedError);
      assert.match(result.stderr, /nothing was sent/u);
    }
    await writeFile(path.join(tree, 'a.sls'), 'x: 1\n');
    const invalidCases: [args: string[], says: RegExp][] = [
      [['--salt-tree', tree], /--master/u],
      [['--salt-tree', tree, '--master', MASTER, '--secret', '*passwrd*'], /no pillar name matches/u],
      [['--salt-tree', tree, '--master', MASTER, '--collection', 'web*'], /TARGET=ID/u],
      [['--salt-tree', path.join(tree, 'none'), '--master', MASTER], /cannot be read: no such file/u],
      [['--salt-tree', tree, '--minion-yaml', tree, '--master', MASTER], /specify exactly one of/u],
      [['--minion-yaml', path.join(tree, 'a.sls')], /--master/u],
      [['estate.yaml', '--secret', 'x'], /are for --salt-tree/u],
    ];
    for (const [args, expectedError] of invalidCases) {
      const result = await colonnade('import', ...args, '--yes');
      assert.equal(result.code, 2, result.stderr);
      assert.match(result.stderr, expectedError);
    }
    assert.equal((await colonnade('export', '--format', 'json')).stdout, before.stdout);
  });
});
