import { execFile } from 'node:child_process';
import { cp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { ensureVenv, readRequirements } from '../../support/python.ts';
import { copyLibrary } from '../../support/salt.ts';
import { stackForTests } from '../../support/stack.ts';
import { tempDir } from '../../support/temp.ts';
import type { Figure } from '../figure.ts';
import { spreadOf } from '../measure.ts';

const run = promisify(execFile);
const root = path.join(import.meta.dirname, '..', '..', '..');

/** Accepted keys and cached grains, as a master has them. */
const ADD_MINIONS = `
import pathlib, sys, salt.cache, salt.config
opts = salt.config.master_config(sys.argv[1])
cache, keys = salt.cache.factory(opts), pathlib.Path(opts["pki_dir"], "minions")
keys.mkdir(parents=True)
pathlib.Path(opts["cachedir"], "proc").mkdir(parents=True, exist_ok=True)
for n in range(int(sys.argv[2])):
    minion = f"{('web', 'db', 'mail')[n % 3]}-{n}"
    (keys / minion).write_text("key")
    cache.store("grains", minion, {"os_family": ("Debian", "RedHat")[n % 2], "site": "lan" if n % 5 else "dmz"})
`;

export const saltExport: Figure = {
  name: 'salt-export',
  about: 'salt-run colonnade.export: render, import and compare every minion',
  async measure({ large }) {
    const minions = large ? 5000 : 30;
    await using world = await stackForTests();
    await using folder = await tempDir('export');
    const file = (name: string) => path.join(folder.path, name);
    const { redisUser: username, redisPassword: password, token } = await world.addMaster('m1');
    const { api, redis, secrets } = world.stack;
    await cp(path.join(root, 'test/salt/estate'), folder.path, { recursive: true });
    await cp(path.join(root, 'infra/salt/colonnade_salt'), file('modules'), { recursive: true });
    await copyLibrary(file('lib'));
    const bridge = { master: 'm1', port: redis.port, username, password, token };
    const config = {
      root_dir: folder.path,
      module_dirs: [file('modules')],
      pillar_roots: { base: [file('pillars')] },
      interface: '127.0.0.1',
      enable_fqdns_grains: false,
      nodegroups: { databases: 'db-*' },
      colonnade: { ...bridge, api_url: api.url, inventory_grains: ['site'] },
    };
    await writeFile(file('master'), JSON.stringify(config));
    await writeFile(file('token'), secrets.adminToken, { mode: 0o600 });
    const requirements = await readRequirements(path.join(root, 'test/salt/requirements-3008.txt'));
    const python = await ensureVenv('salt-3008', requirements);
    const env = { ...process.env, PYTHONPATH: file('lib'), PYTHONDONTWRITEBYTECODE: '' };
    await run(python, ['-c', ADD_MINIONS, file('master'), String(minions)], { env });
    const startedMs = performance.now();
    const args = ['-c', folder.path, 'colonnade.export', file('token'), 'apply=True', 'cached=True'];
    const { stdout } = await run(path.join(path.dirname(python), 'salt-run'), args, { env });
    if (!stdout.includes(`All ${minions} minions get the same`)) throw new Error(stdout);
    const ours = spreadOf([(performance.now() - startedMs) / 1000]);
    return [{ what: `move ${minions} minions from Salt`, unit: 's', better: 'lower', ours }];
  },
};
