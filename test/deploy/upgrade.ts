// Installs hosts with an earlier release, and upgrades them to this version.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import https from 'node:https';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { installRelease } from '@colonnade/test-support/releases';
import type { Site } from './site.ts';

const UPDATE_MODULE_STEP = /Update the Salt module on salt-east\./u;

/** Writes `colonnade.yaml` without the span collector's settings. */
export const writeUntracedConfig = (site: Site, overrides: object = {}): Promise<void> =>
  site.writeSiteConfig({ settings: {}, ...overrides });

/** Installs a release with its own CLI, adds a master and a secret, and points `colonnade.yaml` at this version. */
export async function deployRelease(commit: string, site: Site): Promise<void> {
  const release = await installRelease(commit);
  await writeUntracedConfig(site, { release: 'last.tar.gz' });
  await site.operator.run(`last() { '${process.execPath}' '${release}/lib/colonnade.cjs' "$@"; }
export COLONNADE_CACHE='${release}/..' HOME='${process.env.HOME}'
'${process.execPath}' '${release}/scripts/release.ts' --archive last.tar.gz
last deploy apply; . ./cli.env; last deploy master salt-east
printf first | last pillar create password --root --secret`);
  await site.waitForSaltPassword('first');
  await writeUntracedConfig(site);
}

/** Adds the tests that upgrade a site after `deployRelease`. */
export function testUpgrade(getSite: () => Site): void {
  const dryRun = () => getSite().operator.attempt('colonnade deploy apply --dry-run');

  test('a dry run names the steps for this installation, on standard error', async () => {
    const { stdout, stderr } = await dryRun();
    assert.match(stderr, /^Before the upgrade: Take a backup/mu);
    assert.match(stderr, UPDATE_MODULE_STEP);
    assert.doesNotMatch(stderr, /mirror|rollback/u);
    assert.doesNotMatch(stdout, /the upgrade/u);
  });

  test('the package upgrades them while the API keeps responding', async (t) => {
    await upgradeUnderLoad(getSite(), t);
    assert.doesNotMatch((await dryRun()).stderr, /the upgrade/u);
  });

  test('the master keeps its bridge key when its configuration is regenerated', async () => {
    const site = getSite();
    const { operator } = site;
    const readKey = () => operator.run('grep bridge_key secrets/masters/salt-east/colonnade.conf');
    const key = await readKey();
    await operator.run('colonnade deploy master salt-east');
    assert.equal(await readKey(), key);
    await site.waitForSaltPassword('first');
    await site.retryCommand('colonnade doctor');
  });
}

async function upgradeUnderLoad(site: Site, t: TestContext): Promise<void> {
  const { operator } = site;
  const [a, b] = site.hosts.all;
  const earlier = await listReleaseDirs(site);
  const [ca, token] = await Promise.all(
    ['ca.crt', 'admin-token'].map((name) => readFile(operator.resolvePath(`secrets/${name}`), 'utf8')),
  );
  const upgrade = operator.run('colonnade deploy apply 2>&1');
  const statuses: (number | string)[] = [];
  while (!(await Promise.race([upgrade, sleep(200)]))) {
    const request = https.get(`https://${b.address}:8443/masters`, {
      ca,
      headers: { authorization: `Bearer ${token?.trim()}` },
    });
    const pendingStatus = once(request, 'response').then(([response]) => response.resume().statusCode);
    statuses.push(await pendingStatus.catch(({ code }) => code));
  }
  const failed = statuses.filter((status) => status !== 200);
  t.diagnostic(`${statuses.length} requests; others than 200: ${failed.join(' ') || 'none'}`);
  assert.match(await upgrade, UPDATE_MODULE_STEP);
  assert.doesNotMatch(await upgrade, /restarted (mongodb|redis|sentinel)/u);
  assert.equal(await a.sh('grep -rl colonnade/runtime /etc/colonnade; ls /opt/colonnade/runtime; true'), '');
  const current = await listReleaseDirs(site);
  assert.deepEqual([earlier.size, current.size], [1, 1]);
  assert.notDeepEqual(current, earlier);
  await site.waitForSaltPassword('first');
  // NATS and the proxies restart once if their settings have changed.
  assert.match(failed.join(' '), /^(?:(?:503|ECONNREFUSED|ECONNRESET) ?)*$/u);
  assert.ok(failed.length < statuses.length / 10);
}

/** Returns the folders that the services on all hosts run from. */
async function listReleaseDirs({ hosts }: Site): Promise<Set<string>> {
  const list = "for pid in $(pgrep -f 'node [l]ib/'); do readlink /proc/$pid/cwd; done";
  const folders = await Promise.all(hosts.all.map((host) => host.sh(list)));
  return new Set(folders.join('').match(/^.+$/gmu));
}
