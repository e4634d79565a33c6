import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import net from 'node:net';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import tls from 'node:tls';
import { BRIDGE_ALIVE_KEY, buildMasterAclRules } from '@colonnade/contracts';
import { skipWithoutProxy } from '@colonnade/test-support/programs';
import { findTestServer } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { Redis } from 'ioredis';
import { buildInstanceFiles } from '../src/config/files.ts';
import { buildGatewayFiles } from '../src/config/gateway.ts';
import { buildRedisAclLines, REDIS_SENTINEL_SERVICE_NAME } from '../src/config/redis.ts';
import { type Installation, listHostsRunningPart } from '../src/installation.ts';
import { syncRedisUsers } from '../src/servers/redis.ts';
import { sha256 } from '../src/text.ts';
import { createPod, type LocalPod, openLocalSite } from './local-pods.ts';

const GATEWAY = '127.0.0.9';

describe('Redis pods behind the gateway', { skip: skipWithoutProxy() }, () => {
  const stack = new AsyncDisposableStack();
  const pods = { redis: [] as LocalPod[], sentinel: [] as LocalPod[] };
  let site: Installation;

  const getTlsOptions = () => ({ ca: site.secrets.get('ca.crt'), servername: REDIS_SENTINEL_SERVICE_NAME });
  const mountUsers = ({ root }: LocalPod) =>
    writeFile(`${root}/secret/0.users.acl`, `${buildRedisAclLines(site).join('\n')}\n`);

  async function call(host: string, command: string, ...args: string[]): Promise<string[]> {
    const login = { username: 'colonnade-admin', password: site.secrets.get('redis-admin') };
    const redis = new Redis(site.ports.redis, host, {
      ...login,
      tls: getTlsOptions(),
      protocol: 2,
      retryStrategy: () => null,
    });
    // The command fails too.
    redis.on('error', () => {});
    return (await redis.call(command, ...args).finally(() => redis.disconnect())) as string[];
  }

  async function findGatewayBackend(): Promise<LocalPod | undefined> {
    const [, bound] = await call(GATEWAY, 'CONFIG', 'GET', 'bind');
    return pods.redis.find(({ address }) => address === bound);
  }

  async function waitUntilSettled(): Promise<LocalPod> {
    for (const pod of [...pods.redis, ...pods.sentinel]) await pod.waitUntilReady();
    return await waitFor(
      'the gateway to reach the primary',
      async () => {
        const pod = await findGatewayBackend();
        const [role, , replicas] = await call(String(pod?.address), 'ROLE');
        return role === 'master' && replicas?.length === 2 ? pod : undefined;
      },
      { limitMs: 120_000 },
    );
  }

  /** The downloaded redis-server is a script that finds its libraries, and redis-cli needs the same. */
  async function findPrograms(): Promise<string> {
    const server = (await findTestServer('redis')).path;
    const script = await readFile(server, 'latin1');
    if (script.startsWith('#!')) {
      const cli = script.replaceAll('bin/redis-server', 'bin/redis-cli').replace('$0', () => server);
      await writeFile(path.join(site.dir, 'redis-cli'), cli, { mode: 0o755 });
    }
    return `${site.dir}:${path.dirname(server)}:${process.env.PATH}`;
  }

  before(async () => {
    const outside = { bridge: { address: GATEWAY, allow: ['127.0.0.1/32'] } };
    site = await openLocalSite(stack, { outside, images: { redis: 'redis:7.0' } }, [
      'redis',
      'sentinel',
      'proxy',
    ]);
    const PATH = await findPrograms();
    for (const part of ['redis', 'sentinel'] as const) {
      for (const [index, host] of listHostsRunningPart(site, part).entries()) {
        const pod = await createPod(stack, part, index, buildInstanceFiles(site, { part, host }), { PATH });
        for (const file of ['secret/owner', 'state/.owner']) await writeFile(`${pod.root}/${file}`, 'ours\n');
        await mountUsers(pod);
        await pod.start();
        pods[part].push(pod);
      }
    }
    await (await createPod(stack, 'gateway', 8, buildGatewayFiles(site))).start();
  });
  after(() => stack.disposeAsync());

  test('only the allowed ranges get through, and no probe causes a TLS error', async () => {
    await waitUntilSettled();
    const address = { host: GATEWAY, port: site.ports.redis };
    const socket = net.connect({ ...address, localAddress: '127.0.0.8' });
    await assert.rejects(once(tls.connect({ socket, ...getTlsOptions() }), 'secureConnect'));
    // Redis's log is left out, because on a slow machine the gateway gives up on some handshakes.
    for (const pod of pods.sentinel) {
      const { length } = await pod.log();
      for (const probe of ['alive', 'ready']) await waitFor(probe, () => pod.run(probe));
      assert.doesNotMatch((await pod.log()).slice(length), /Error accepting/u);
    }
  });

  test('users come and go without a restart, unless they belong to another installation', async () => {
    const pod = await waitUntilSettled();
    const hasUser = async (owner: string) => {
      await writeFile(`${pod.root}/secret/owner`, owner);
      await mountUsers(pod);
      await pod.waitUntilReady();
      return (await call(pod.address, 'ACL', 'USERS')).includes('master-west');
    };
    site.secrets.put(
      'masters/west/users.acl',
      `user master-west ${buildMasterAclRules('west', 'p'.repeat(43)).join(' ')}`,
    );
    assert.equal(await hasUser('theirs'), false);
    assert.equal(await hasUser('ours'), true);
    site.secrets.remove('masters/west/users.acl');
    assert.equal(await hasUser('ours'), false);
  });

  for (const runtime of ['a pod', 'a host'])
    test(`${runtime} disconnects a user who loses a password, but not one who gains one`, async (t) => {
      const pod = await waitUntilSettled();
      const first = '1'.repeat(43);
      const second = '2'.repeat(43);
      const setPasswords = async (password: string, ...others: string[]) => {
        const rules = [
          ...buildMasterAclRules('north', password),
          ...others.map((other) => `#${sha256(other)}`),
        ];
        site.secrets.put('masters/north/users.acl', `user master-north ${rules.join(' ')}`);
        if (runtime === 'a host') {
          const config = { ...site.config, kubernetes: undefined };
          return await syncRedisUsers({ ...site, config, hosts: pods.redis.map(({ address }) => address) });
        }
        await mountUsers(pod);
        await pod.waitUntilReady();
      };
      await setPasswords(first);
      const master = new Redis(site.ports.redis, pod.address, {
        username: 'master-north',
        password: first,
        tls: getTlsOptions(),
        protocol: 2,
        enableReadyCheck: false,
        retryStrategy: () => null,
      }).on('error', () => {});
      t.after(() => master.disconnect());
      await master.ping();
      await setPasswords(second, first);
      assert.equal(await master.ping(), 'PONG');
      await setPasswords(second);
      await assert.rejects(master.ping(), /closed/u);
    });

  test('a primary hands over before it stops, and returns as a replica even without its volume', async () => {
    const previousPrimary = await waitUntilSettled();
    await call(previousPrimary.address, 'SET', BRIDGE_ALIVE_KEY, 'merger');
    await waitFor('the handover', () => previousPrimary.run('stop'), { limitMs: 120_000 });
    const roles = await Promise.all(
      pods.redis.filter((pod) => pod !== previousPrimary).map((pod) => call(pod.address, 'ROLE')),
    );
    assert.ok(roles.some(([role]) => role === 'master'));
    await previousPrimary.kill('SIGTERM');
    await assert.rejects(previousPrimary.run('alive'));
    assert.notEqual(await waitFor('the gateway', findGatewayBackend), previousPrimary);
    await rm(`${previousPrimary.root}/state/redis/redis.conf`);
    await previousPrimary.start();
    assert.equal((await waitFor('Redis', () => call(previousPrimary.address, 'ROLE')))[0], 'slave');
  });

  test('a killed primary that restarts at once does not erase its replicas', async (t) => {
    const previousPrimary = await waitUntilSettled();
    await previousPrimary.kill('SIGKILL');
    await previousPrimary.start();
    const { address } = await waitUntilSettled();
    if ((await previousPrimary.log()).includes('promoted no other'))
      return t.diagnostic('the election took too long');
    assert.equal(await call(address, 'GET', BRIDGE_ALIVE_KEY), 'merger');
  });

  test('no pod is ready without a primary, and all recover from a cold start', async () => {
    const primary = await waitUntilSettled();
    const replicas = pods.redis.filter((pod) => pod !== primary);
    for (const pod of [...replicas, primary]) await pod.kill('SIGKILL');
    for (const { run } of pods.sentinel)
      await waitFor('an unready Sentinel', () =>
        assert.rejects(run('ready'), /cannot reach the primary/u).then(() => true),
      );
    for (const pod of pods.sentinel) await pod.kill('SIGKILL');
    for (const pod of replicas) {
      await pod.start();
      await waitFor('Redis', () => pod.run('alive'));
      await assert.rejects(pod.run('ready'), /neither the primary nor in sync/u);
    }
    for (const pod of [primary, ...pods.sentinel]) await pod.start();
    await waitUntilSettled();
  });
});

for (const size of ['small', 'standard']) {
  test(`an image without redis-cli passes its probes, and restarts for new users (${size})`, async () => {
    await using stack = new AsyncDisposableStack();
    const site = await openLocalSite(stack, { size, images: { redis: 'redis:7.0' } }, ['redis', 'sentinel']);
    const PATH = path.join(site.dir, 'bin');
    await mkdir(PATH);
    for (const name of await readdir('/usr/bin'))
      if (!name.startsWith('redis')) await symlink(`/usr/bin/${name}`, `${PATH}/${name}`);
    const server = (await findTestServer('redis')).path;
    await writeFile(`${PATH}/redis-server`, `#!/bin/sh\nexec '${server}' "$@"\n`, { mode: 0o755 });
    const create = (part: 'redis' | 'sentinel') =>
      createPod(
        stack,
        part,
        0,
        buildInstanceFiles(site, { part, host: String(listHostsRunningPart(site, part)[0]) }),
        {
          PATH,
          FILES_DIGEST: 'ours',
        },
      );
    const pod = await create('redis');
    const users = `${buildRedisAclLines(site).join('\n')}\n`;
    await writeFile(`${pod.root}/state/.owner`, 'ours');
    async function probeWith(changes: object): Promise<void> {
      const files = { owner: 'ours', digest: 'ours', '0.users.acl': `${users}user new off\n`, ...changes };
      for (const [name, text] of Object.entries(files)) await writeFile(`${pod.root}/secret/${name}`, text);
      for (const probe of ['alive', 'ready']) await pod.run(probe);
    }
    await pod.start();
    await pod.waitForLog('Ready to accept');
    for (const changes of [{ '0.users.acl': users }, { owner: 'theirs' }, { digest: 'newer' }])
      await probeWith(changes);
    await assert.rejects(probeWith({}), /restarts to load its users/u);
    await pod.waitForLog('ready to exit');
    if (!site.isCluster) return;
    await pod.run('stop');
    const sentinel = await create('sentinel');
    for (const script of ['alive', 'ready', 'stop']) await sentinel.run(script);
  });
}
