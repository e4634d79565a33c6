import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { copyRedisLibrary, type SaltVersion } from '@colonnade/test-support/salt';
import { parseValue, type ValueObject } from '@colonnade/value';

const here = import.meta.dirname;

/**
 * Starts a real Salt process that compiles pillars.
 * @param colonnade the options of the external pillar
 */
export async function startSaltCompiler(dir: string, version: SaltVersion, colonnade: object) {
  const requirements = await readRequirements(path.join(here, `../salt/requirements-${version}.txt`));
  const python = await ensureVenv(`salt-${version}`, requirements);
  await copyRedisLibrary(path.join(dir, 'lib'));
  const config = {
    id: 'master',
    root_dir: dir,
    enable_fqdns_grains: false,
    module_dirs: [path.join(here, '../../infra/salt/colonnade_salt')],
    pillar_roots: { base: [], dev: [] },
    ext_pillar: [{ colonnade: { ...colonnade, budget_ms: 10_000 } }],
  };
  await writeFile(path.join(dir, 'master'), JSON.stringify(config), { mode: 0o600 });
  const child = spawn(python, ['-W', 'ignore', path.join(here, 'compile_pillars.py')], {
    cwd: dir,
    env: { ...process.env, PYTHONPATH: path.join(dir, 'lib') },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const closed = once(child, 'close');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    /** Compiles one minion's pillar. Calls must not overlap. */
    async compile(minion: string, pillarenv: string | undefined): Promise<ValueObject> {
      child.stdin.write(`${JSON.stringify([minion, pillarenv])}\n`);
      const { value: line } = await lines.next();
      assert.ok(line, 'Salt has ended');
      const pillar = parseValue(line) as ValueObject;
      assert.equal(pillar._errors, undefined, line);
      return pillar;
    },
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await closed;
    },
  };
}
