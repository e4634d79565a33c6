// 0.6's records of masters and dates survive an upgrade and a rollback.
import assert from 'node:assert/strict';
import { readFile, rm, symlink } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { derivePublicBridgeKey } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { openSqliteStore, parseMasterHosts } from '@colonnade/estate-store';
import { takeSnapshot } from '@colonnade/test-support/estate-store/harness';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { skipWithout } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type Installation, LONG_WAIT, startInstallation } from '../compatibility/installation.ts';
import { openShell, runOrFail, THIS_VERSION } from '../compatibility/shell.ts';
import { type MasterHost, startMasterHost } from '../salt/fleet/master-host.ts';
import { createSites, getSiteSecret } from '../salt/fleet/sites.ts';

const RELEASE = RELEASES['0.6'];
/** The first stop is long enough to put the date in doubt. Both outlast the identity's token. */
const SWITCHES = [
  { name: 'upgrade', version: THIS_VERSION, hoursAhead: 72 },
  { name: 'rollback', version: RELEASE, hoursAhead: 73 },
];
const skip = (await skipWithoutSalt()) || (await skipWithout('nats', 'redis'));

describe(`a fleet of ${RELEASE}`, { skip, timeout: 900_000 }, () => {
  const resources = new AsyncDisposableStack();
  let installation: Installation;
  let host: MasterHost;
  let keyTimes: unknown[];
  const resolvePath = (name: string) => path.join(installation.dir, name);
  const read = async (name: string) => (await readFile(resolvePath(name), 'utf8')).trim();
  const fetchJson = async (route: string) => Object(await (await installation.get(route)).json());
  const fetchKeyChange = async () => (await fetchJson('/masters/east/minions/rebuilt')).key_changed_at;
  const fetchKeyLoss = async () => (await fetchJson('/masters/east/minions/retired')).key_gone_since;

  async function selectModule(version: string): Promise<void> {
    await rm(resolvePath('module'), { force: true });
    await symlink(
      version === THIS_VERSION ? REPO_ROOT : await installRelease(version),
      resolvePath('module'),
    );
  }

  async function listReportingHosts() {
    await using store = await openSqliteStore({ path: resolvePath('.colonnade/data/estate/estate.sqlite') });
    const [report] = await store.getMasterReports((await takeSnapshot(store)).clock.incarnation, ['east']);
    return parseMasterHosts(report).hosts;
  }

  async function startHost(): Promise<MasterHost> {
    const { url: apiUrl, redisPort } = installation;
    const api = createApiClient(apiUrl, await read('.colonnade/data/secrets/admin-token'));
    await createSites(api);
    await runOrFail(installation, 'colonnade master create east --save east');
    const login = {
      redisUser: 'master-east',
      redisPassword: await read('east/redis-password'),
      redisAclRules: [],
    };
    const credentials = { master: 'east', token: await read('east/token'), ...login };
    const bridgeKey = derivePublicBridgeKey(await read('.colonnade/data/secrets/bridge-key'), 'bridge-key');
    await selectModule(RELEASE);
    const options = { release: resolvePath('module'), bridgeKey };
    return await startMasterHost(resolvePath('host'), { api, apiUrl, redisPort, credentials }, options);
  }

  before(async () => {
    installation = await startInstallation(await openShell(RELEASE, {}, resources), resources);
    host = resources.use(await startHost());
    for (const id of ['retired', 'rebuilt']) {
      await host.acceptKey(id, 'first');
      await waitFor('a first pillar', async () => (await host.connect(id, 'ber')).vpn, LONG_WAIT);
      await host.disconnect(id);
    }
    // A key counts as changed only after an earlier one has been reported.
    const rekey = () => host.acceptKey('rebuilt', crypto.randomUUID()).then(fetchKeyChange);
    await waitFor('the new key', rekey, LONG_WAIT);
    await host.deleteKey('retired');
    const goneSince = await waitFor('the deleted key', fetchKeyLoss, LONG_WAIT);
    keyTimes = [goneSince, await fetchKeyChange()];
  });
  after(() => resources.disposeAsync());

  for (const { name, version, hoursAhead } of SWITCHES)
    test(`survives the ${name}`, async (t) => {
      const newcomer = `booted-during-${name}`;
      await installation.stop();
      const identity = JSON.parse(await read('host/identity'));
      await host.acceptKey(newcomer, 'first');
      assert.ok((await host.connect(newcomer, 'ams'))._errors);
      await selectModule(version);
      await host.restart();
      await host.setClockAhead(hoursAhead * 3600);
      await installation.selectVersion(version);
      const reports = await listReportingHosts();
      await installation.restart(hoursAhead);

      await t.test("the other module's mark gets a failed request repeated", async () => {
        const readSecret = async () => (await host.getCachedPillar(newcomer)).vpn;
        const secret = await waitFor('a retry', readSecret, LONG_WAIT).catch(host.getLog);
        assert.equal(secret, getSiteSecret('ams'));
      });
      await t.test("the identity's key gets a new token", async () => {
        const { key, token } = JSON.parse(await read('host/identity'));
        assert.equal(key, identity.key ?? assert.fail('no key'));
        assert.notEqual(token, identity.token);
      });
      await t.test('reports continue where they left off', async () => {
        const [previous = assert.fail('no report')] = reports;
        const hasReported = async () =>
          (await listReportingHosts()).some(
            (report) => report.host === previous.host && report.atMs > previous.atMs,
          );
        await waitFor('a new report', hasReported, LONG_WAIT);
        assert.deepEqual([await fetchKeyLoss(), await fetchKeyChange()], keyTimes);
      });
      await t.test('every service knows of the long stop', async () => {
        const hasWarning = async () => {
          const { warnings } = await fetchJson('/health');
          assert.match(
            JSON.stringify(warnings),
            /3 days later.*audit-sink, crypto-kms, hook-runner, pillar-api/u,
          );
          return true;
        };
        await waitFor('the warning', hasWarning, LONG_WAIT);
      });
    });
});
