import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { ensureVenv, readRequirements } from './python.ts';
import { copyRedisLibrary } from './salt.ts';

/** Writes a master configuration to `dir/master`, and prepares a Python environment that has Salt. */
export async function prepareSalt(dir: string, config: object) {
  const requirements = path.join(import.meta.dirname, '..', 'salt', 'requirements-3008.txt');
  const python = await ensureVenv('salt-3008', await readRequirements(requirements));
  if (await mkdir(dir, { recursive: true })) await copyRedisLibrary(path.join(dir, 'lib'));
  await writeFile(
    path.join(dir, 'master'),
    stringify({ id: 'master', ...config, root_dir: dir, enable_fqdns_grains: false }),
  );
  return { python, options: { cwd: dir, env: { ...process.env, PYTHONPATH: path.join(dir, 'lib') } } };
}

/**
 * Compiles a minion's pillar with a real Salt and the given master configuration.
 * @param dir a folder for Salt's files
 */
export async function compilePillar(
  dir: string,
  config: object,
  minion: string,
): Promise<Record<string, unknown>> {
  const { python, options } = await prepareSalt(dir, config);
  const compile = `import json, salt.config, salt.pillar
options = salt.config.master_config('master')
print(json.dumps(salt.pillar.Pillar(options, {'id': '${minion}'}, '${minion}', 'base').compile_pillar()))`;
  const { stdout } = await promisify(execFile)(python, ['-c', compile], options);
  return JSON.parse(stdout);
}
