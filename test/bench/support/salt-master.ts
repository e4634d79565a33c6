import { execFile } from 'node:child_process';
import { cp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import type { MasterCredentials, Stack } from '@colonnade/embedded';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { copyRedisLibrary } from '@colonnade/test-support/salt';

const run = promisify(execFile);
const root = path.join(import.meta.dirname, '..', '..', '..');

/** Gives the master accepted keys and cached grains for its minions. */
const ADD_MINIONS = `
import json, pathlib, sys, salt.cache, salt.config
opts = salt.config.master_config(sys.argv[1])
cache, keys = salt.cache.factory(opts), pathlib.Path(opts["pki_dir"], "minions")
keys.mkdir(parents=True)
pathlib.Path(opts["cachedir"], "proc").mkdir(parents=True, exist_ok=True)
for minion, grains in json.loads(pathlib.Path(sys.argv[2]).read_text()).items():
    (keys / minion).write_text("key")
    cache.store("grains", minion, grains)
`;

/** A Salt 3008 master without its daemons. */
export type SaltMaster = {
  python: string;
  env: NodeJS.ProcessEnv;
  config: object;
  minions: SaltMasterOptions['minions'];
  /**
   * Runs `salt-run colonnade.export`.
   * @throws if any minion then gets a different pillar than it did from the files
   */
  exportPillars(): Promise<void>;
};

export type SaltMasterOptions = {
  /** The folder for all of the master's files. The pillar tree is in its `pillars` subfolder. */
  dir: string;
  /** The grains of each minion. */
  minions: Readonly<Record<string, object>>;
  /** The grains that the tree reads, beyond the standard ones. */
  grains: readonly string[];
  /** Extra options for the master's configuration. */
  config: object;
};

/** Sets up a master for an export as the manual describes, with the sealed bridge and inventories. */
export async function setUpSaltMaster(
  { api, redis, secrets }: Stack,
  { master, redisUser, redisPassword, token }: MasterCredentials,
  { dir, minions, grains, config: extraConfig }: SaltMasterOptions,
): Promise<SaltMaster> {
  const file = (name: string) => path.join(dir, name);
  await cp(path.join(root, 'infra/salt/colonnade_salt'), file('modules'), { recursive: true });
  await copyRedisLibrary(file('lib'));
  for (const [name, secret] of Object.entries({ password: redisPassword, token, admin: secrets.adminToken }))
    await writeFile(file(name), secret, { mode: 0o600 });
  const config = {
    id: 'salt_master',
    root_dir: dir,
    module_dirs: [file('modules')],
    pillar_roots: { base: [file('pillars')] },
    interface: '127.0.0.1',
    enable_fqdns_grains: false,
    colonnade: {
      master,
      port: redis.port,
      username: redisUser,
      password_file: file('password'),
      token_file: file('token'),
      bridge_key: secrets.bridgeKey?.publicKey,
      api_url: api.url,
      inventory_token_file: file('admin'),
      inventory_grains: grains,
    },
    ...extraConfig,
  };
  await writeFile(file('master'), JSON.stringify(config));
  await writeFile(file('minions.json'), JSON.stringify(minions));
  const requirements = await readRequirements(path.join(root, 'test/salt/requirements-3008.txt'));
  const python = await ensureVenv('salt-3008', requirements);
  // Salt reloads its modules on every compile, so let it cache bytecode as a real master would.
  const env = { ...process.env, PYTHONPATH: file('lib'), PYTHONDONTWRITEBYTECODE: '' };
  await run(python, ['-c', ADD_MINIONS, file('master'), file('minions.json')], { env });
  return {
    python,
    env,
    config,
    minions,
    async exportPillars() {
      const args = ['-c', dir, 'colonnade.export', file('admin'), 'apply=True', 'cached=True'];
      const { stdout } = await run(path.join(path.dirname(python), 'salt-run'), args, { env });
      if (!stdout.includes(`All ${Object.keys(minions).length} minions get the same`))
        throw new Error(stdout);
    },
  };
}
