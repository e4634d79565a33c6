import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, test } from 'node:test';
import { readSaltLoader, renderPackedSaltPillar, SALT_PILLAR_FILE } from '../../../scripts/salt-pillar.ts';
import { isSoakTest } from '../../../test/support/generated-cases.ts';
import { ensureVenv, readRequirements } from '../../../test/support/python.ts';
import { findTestServer } from '../../../test/support/servers.ts';
import { tempDir } from '../../../test/support/temp.ts';

type PythonTestResult = { name: string; outcome: 'passed' | 'failed' | 'skipped'; detail: string };

const SALT_REQUIREMENTS = path.join(import.meta.dirname, '../../../test/salt/requirements-3008.txt');

/** The version of the tests' Salt 3008, and the oldest one that the module is written for. */
const CRYPTOGRAPHY_VERSIONS = ['50.0.2', ...(isSoakTest ? ['42.0.5'] : [])];

/** The newest client library, the oldest one that the package allows, and Salt itself for the files of minions. */
const runs = [
  {
    title: 'the ext_pillar module with redis 8.2.1',
    findPython: () => ensureVenv('redis', ['redis==8.2.1'], '3.14'),
    modules: [
      'test_answers',
      'test_breaker',
      'test_engine',
      'test_failures',
      'test_identity',
      'test_options',
      'test_arguments',
      'test_export',
      'test_inventory',
      'test_output',
      'test_plain',
      'test_retries',
      'test_single_file',
      'test_task_tokens',
      'test_transport',
      'test_report',
    ],
  },
  {
    title: 'the ext_pillar module with redis 4.5.5',
    findPython: () => ensureVenv('redis', ['redis==4.5.5'], '3.11'),
    modules: isSoakTest ? ['test_engine', 'test_failures', 'test_transport'] : ['test_transport'],
  },
  {
    title: 'the files of minions and masters with Salt 3008',
    findPython: async () => ensureVenv('salt-3008', await readRequirements(SALT_REQUIREMENTS)),
    modules: [
      'test_windows',
      'test_key_store',
      'test_hosts_file',
      'test_layouts',
      'test_installer',
      'test_join_changes',
      'test_pillar_cache',
      'test_setup_checks',
      'test_lookup',
      'test_lookup_requests',
      'test_move_plans',
      'test_move_rewrites',
      'test_move_secrets',
    ],
  },
  {
    title: "the installer with the pip hooks of Salt's official packages",
    findPython: () => ensureVenv('relenv', ['relenv==0.22.31'], '3.14'),
    modules: ['test_redis_copy'],
  },
  ...CRYPTOGRAPHY_VERSIONS.map((version) => ({
    title: `the seal with cryptography ${version}`,
    findPython: () => ensureVenv('cryptography', [`cryptography==${version}`, 'redis==8.2.1'], '3.14'),
    modules: ['test_seal'],
  })),
];

test('the external pillar in a checkout is only the loader', async () => {
  const isLoader = (await readFile(SALT_PILLAR_FILE, 'utf8')) === readSaltLoader();
  assert.ok(isLoader, 'npm pack did not finish: run npm run postpack');
});

for (const { title, findPython, modules } of runs) {
  describe(title, () => {
    let results: PythonTestResult[];
    before(async () => {
      results = await runPython(await findPython(), modules);
    });
    for (const module of modules) {
      test(module, async (t) => {
        const moduleResults = results.filter(({ name }) => name.startsWith(`${module}.`));
        assert.ok(moduleResults.length > 0, 'no test of it ran');
        for (const { name, outcome, detail } of moduleResults) {
          await t.test(name.slice(module.length + 1), { skip: outcome === 'skipped' && detail }, () => {
            assert.equal(outcome, 'passed', detail);
          });
        }
      });
    }
    after(() => {
      const unexpectedResults = results.filter(
        ({ name }) => !modules.some((module) => name.startsWith(`${module}.`)),
      );
      assert.deepEqual(unexpectedResults, []);
    });
  });
}

async function runPython(python: string, modules: readonly string[]): Promise<PythonTestResult[]> {
  const { path: server } = await findTestServer('redis');
  await using folder = await tempDir('packed');
  const packed = path.join(folder.path, 'colonnade.py');
  await writeFile(packed, renderPackedSaltPillar());
  const child = spawn(python, [path.join(import.meta.dirname, 'run_tests.py'), ...modules], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: {
      ...process.env,
      COLONNADE_REDIS_SERVER: server,
      COLONNADE_PACKED_PILLAR: packed,
      PYTHONDONTWRITEBYTECODE: '1',
    },
  });
  const results: PythonTestResult[] = [];
  for await (const line of createInterface(child.stdout)) results.push(JSON.parse(line) as PythonTestResult);
  return results;
}
