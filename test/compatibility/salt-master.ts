// The Salt master `north`, with a pillar tree and three accepted minions. Salt's own programs run, but no daemon does.
import path from 'node:path';
import { prepareSalt } from '@colonnade/test-support/compile-pillar';
import { requestPillar } from '../upgrade/request-pillar.ts';
import type { Installation } from './installation.ts';
import { runOrFail } from './shell.ts';

const buildPythonCommand = (code: string) => `python - <<'END'
import json, pathlib, salt.cache, salt.config, salt.pillar
opts = salt.config.master_config('salt-root/master')
def build_grains(minion):
    return {'id': minion, 'host': minion, 'os': 'Debian', 'saltversion': '3008', 'num_cpus': int(minion[-1])}
${code}
END`;

const ACCEPT_MINIONS = buildPythonCommand(`keys = pathlib.Path(opts['pki_dir'], 'minions')
keys.mkdir(parents=True)
for minion in ('web-1', 'web-2', 'web-3'):
    (keys / minion).write_text('key')
    salt.cache.factory(opts).store('grains', minion, build_grains(minion))`);

/** The export can't prove this template, so it has to stop the hosts that it hasn't seen. */
const WRITE_TREES = `mkdir -p pillars states salt-root/var/cache/salt/master/proc
echo "base: {'*': [tuning]}" > pillars/top.sls
echo 'workers: {{ grains.num_cpus * 2 }}' > pillars/tuning.sls
echo 'release: test.succeed_without_changes' > states/deploy.sls`;

export const SALT_RUN = 'salt-run --config-dir "$PWD/salt-root" --out json';
export const EXPORT_TREE = `${SALT_RUN} colonnade.export "$COLONNADE_TOKEN_FILE" cached=True pillarenv=base workers=1 apply=True`;
export const SWITCH_TO_COLONNADE =
  "rm pillars/top.sls; echo 'ext_pillar: [colonnade: {}]' >> salt-root/master";

/** Returns a command that compiles a minion's pillar as a master's worker does, and prints it under `pillar`. */
export const buildCompileCommand = (minion: string): string =>
  buildPythonCommand(`pillar = salt.pillar.Pillar(opts, build_grains('${minion}'), '${minion}', 'base').compile_pillar()
print(json.dumps({'colonnade': pillar.pop('colonnade', None), 'pillar': pillar}))`);

/** Registers the master, gives it the module of the selected version, and puts Salt on the shell's PATH. */
export async function addSaltMaster(installation: Installation): Promise<void> {
  const { dir, env, redisPort, url } = installation;
  const resolvePath = (name: string) => path.join(dir, name);
  const { python, options } = await prepareSalt(resolvePath('salt-root'), {
    interface: '127.0.0.1',
    module_dirs: [resolvePath('module/colonnade_salt')],
    pillar_roots: { base: [resolvePath('pillars')] },
    file_roots: { base: [resolvePath('states')] },
    colonnade: {
      master: 'north',
      host: '127.0.0.1',
      port: redisPort,
      username: 'master-north',
      password_file: resolvePath('north/redis-password'),
      token_file: resolvePath('north/token'),
      api_url: url,
      inventory_token_file: resolvePath('inventories/token'),
      budget_ms: 10_000,
    },
  });
  Object.assign(env, { PATH: `${path.dirname(python)}:${env.PATH}`, PYTHONPATH: options.env.PYTHONPATH });
  await runOrFail(
    installation,
    `colonnade master create north --save north
colonnade token create inventories --inventories-of north --save inventories
colonnade master module module/colonnade_salt
colonnade minion set north web-1
${WRITE_TREES}
${ACCEPT_MINIONS}`,
  );
  // This waits for the master's Redis user.
  await requestPillar(resolvePath('north'), redisPort, 'web-1');
}
