// Real salt-ssh logs in to this machine. sshd serves each connection over its standard streams, so it needs no port.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { copyRedisLibrary } from '@colonnade/test-support/salt';
import { createEstateWriter, type TestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { createLookupSecret } from './lookup-secrets.ts';

const run = promisify(execFile);
const SSHD = '/usr/sbin/sshd';
const MODULE = path.join(import.meta.dirname, '..', '..', 'infra', 'salt', 'colonnade_salt');

export const skipWithoutSshd = existsSync(SSHD) ? false : 'needs sshd';

/** A rule on a grain applies to a new host at once, but not to one that was registered without an inventory. */
export async function checkSshHosts(
  world: TestStack,
  python: string,
  source: 'pillar' | 'lookup' = 'pillar',
): Promise<void> {
  await using dir = await tempDir('salt-ssh');
  const resolvePath = (name: string) => path.join(dir.path, name);
  const salt = await configure(world, python, resolvePath);
  const write = createEstateWriter(world.api);
  const rule = { field: 'properties.grains.site', op: 'eq', value: 'ssh-site' };
  const imported = [
    { kind: 'collection', id: 'by-site', name: 'By site', rule },
    { kind: 'pillar', tgt_type: 'collection', collection_id: 'by-site', name: 'monitoring', value: 'on' },
  ];
  const response = await fetch(`${world.stack.api.url}/import`, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${world.stack.secrets.adminToken}`,
      'content-type': 'application/x-ndjson',
    },
    body: imported.map((record) => JSON.stringify(record)).join('\n'),
  });
  assert.ok(response.ok, await response.text());
  await write.minion('ssh', 'old1', []);
  let secret: { pid: string } | undefined;
  if (source === 'lookup') {
    await createLookupSecret(world.api, 'agent', { '!secret': 'unset' });
    secret = await createLookupSecret(
      world.api,
      'agent',
      { '!secret': 'on' },
      { tgt_type: 'collection', collection_id: 'by-site' },
    );
    await mkdir(resolvePath('tree'));
    await writeFile(resolvePath('tree/top.sls'), "base: {'*': [agent]}");
    await writeFile(
      resolvePath('tree/agent.sls'),
      "agent: {{ salt['colonnade.secret']('agent') | yaml_encode }}",
    );
  }
  const key = source === 'lookup' ? 'agent' : 'monitoring';

  const queryHost = async (host: string) => {
    const { stdout, stderr } = await salt('salt-ssh', host, 'config.get', key, 'unset');
    return [JSON.parse(stdout)[host], /missing or out of date.*colonnade\.inventory/u.test(stderr)];
  };
  assert.deepEqual(await queryHost('new1'), ['on', false]);
  assert.equal((await world.api.call('GET', '/masters/ssh/minions/new1')).status, 200);
  assert.deepEqual(await queryHost('old1'), ['unset', true]);
  if (secret !== undefined) await assertMoveNamesUser(world, secret.pid);
  if (!isSoakTest) return;
  await writeFile(
    resolvePath('hosts.json'),
    (await salt('salt-ssh', 'old1', 'grains.items', '--static')).stdout,
  );
  await salt('salt-run', 'colonnade.inventory', `hosts=${resolvePath('hosts.json')}`);
  assert.deepEqual(await queryHost('old1'), ['on', false]);
}

/** A salt-ssh host has no key and no engine, so only its lookups show that it uses a secret. */
async function assertMoveNamesUser({ api }: TestStack, pid: string): Promise<void> {
  const target = { tgt_type: 'minion', master: 'ssh', minion_id: 'old1' };
  await assert.rejects(api.call('POST', `/pillars/${pid}/move`, target, { 'if-match': '*' }), /ssh\/new1/u);
}

/** @returns a function that runs one of Salt's programs */
async function configure(
  { api, stack, addMaster }: TestStack,
  python: string,
  resolvePath: (name: string) => string,
) {
  const { redisUser: username, redisPassword: password, token } = await addMaster('ssh');
  const sender = await api.call('POST', '/tokens', { sub: 'ssh-inventories', inventories_of: 'ssh' });
  await writeFile(resolvePath('inventory-token'), (sender.value as { token: string }).token, { mode: 0o600 });
  await copyRedisLibrary(resolvePath('lib'));
  await mkdir('/run/sshd', { recursive: true });
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', resolvePath('key')]);
  await writeFile(resolvePath('known_hosts'), `127.0.0.1 ${await readFile(resolvePath('key.pub'), 'utf8')}`);
  const sshd = [
    `HostKey ${resolvePath('key')}`,
    `AuthorizedKeysFile ${resolvePath('key.pub')}`,
    'StrictModes no',
    'UsePAM no',
  ];
  await writeFile(resolvePath('sshd_config'), [...sshd, 'Subsystem sftp internal-sftp', ''].join('\n'));
  const bin = path.dirname(python);
  const host = {
    host: '127.0.0.1',
    user: 'root',
    priv: resolvePath('key'),
    timeout: 300,
    thin_dir: resolvePath('thin'),
    set_path: `${bin}:$PATH`,
    ssh_options: [
      `ProxyCommand="${SSHD} -i -f ${resolvePath('sshd_config')}"`,
      `UserKnownHostsFile=${resolvePath('known_hosts')}`,
    ],
    grains: { site: 'ssh-site' },
  };
  await writeFile(resolvePath('roster'), JSON.stringify({ new1: host, old1: host }));
  const colonnade = {
    master: 'ssh',
    port: stack.redis.port,
    username,
    password,
    token,
    budget_ms: 10_000,
    api_url: stack.api.url,
    inventory_token_file: resolvePath('inventory-token'),
    inventory_grains: ['site'],
  };
  const fastGrains = { enable_fqdns_grains: false, enable_gpu_grains: false };
  const config = {
    ...fastGrains,
    id: 'master',
    user: 'root',
    root_dir: resolvePath('root'),
    roster_file: resolvePath('roster'),
    ssh_priv: resolvePath('key'),
    ssh_minion_opts: fastGrains,
    module_dirs: [MODULE],
    pillar_roots: { base: [resolvePath('tree')] },
    ext_pillar: [{ colonnade }],
  };
  await writeFile(resolvePath('master'), JSON.stringify(config));
  const env = {
    ...process.env,
    PYTHONPATH: resolvePath('lib'),
    PYTHONWARNINGS: 'ignore',
    PYTHONDONTWRITEBYTECODE: '1',
  };
  return (program: string, ...args: string[]) =>
    run(path.join(bin, program), ['-c', resolvePath(''), '--out=json', ...args], { env });
}
