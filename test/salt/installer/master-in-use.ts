import assert from 'node:assert/strict';
import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import type { SaltVersion } from '@colonnade/test-support/salt';
import { tempDir } from '@colonnade/test-support/temp';
import { runInTerminal } from '@colonnade/test-support/terminal';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startAsUser } from '../../newcomer/start-as-user.ts';
import { findSaltSkipReason } from '../full-stack.ts';
import { startDaemons } from './daemons.ts';
import { CREATE_WEB_SECRET, GENEROUS_BUDGET } from './estate.ts';
import { createMasterRoot, type MasterRoot } from './master-root.ts';

const LONG_WAIT = { limitMs: 240_000, everyMs: 1000 };
const EXISTING_PILLAR = { from_files: 1, from_git: 2, from_cmdb: 3, winner: 'cmdb' };
const EXISTING_SETTINGS = `module_dirs: [ROOT/srv/modules]
ext_pillar:
  - git:
    - master file://ROOT/var/repo

  # The CMDB has the last word.
  - cmdb: {}
`;
const EXISTING_FILES = {
  'etc/salt/master.d/engines.conf': 'engines:\n  pulse: {}\n',
  'etc/salt/master.d/budget.conf': GENEROUS_BUDGET,
  'srv/modules/pillar/cmdb.py':
    'def ext_pillar(minion_id, pillar):\n    return {"from_cmdb": 3, "winner": "cmdb"}\n',
  'srv/modules/engines/pulse.py':
    'import time\ndef start():\n    open("ROOT/var/pulse", "w").close()\n    time.sleep(3600)\n',
  'srv/pillar/top.sls': "base: {'*': [files]}",
  'srv/pillar/files.sls': 'from_files: 1',
  'var/repo/top.sls': "base: {'*': [repo]}",
  'var/repo/repo.sls': 'from_git: 2\nwinner: git',
};

/** Joins a running master to `colonnade start`, and removes it again. Each test continues from the previous one. */
export async function describeMasterInUse(version: SaltVersion): Promise<void> {
  const skip = await findSaltSkipReason();
  describe(`the installer on a Salt ${version} master that is in use`, { skip, timeout: 1_500_000 }, () => {
    const resources = new AsyncDisposableStack();
    let colonnade: Awaited<ReturnType<typeof startAsUser>>;
    let master: MasterRoot;
    let installer: string;
    let original: string[];

    async function waitForPillar(key: string): Promise<Record<string, unknown>> {
      const args = [
        '--static',
        '--out=json',
        'web-1',
        'pillar.items',
        ...(version === '3008' ? ['unmask=True'] : []),
      ];
      let pillar: Record<string, unknown> = {};
      await waitFor(
        `a pillar with ${key}`,
        async () => {
          const { value, text } = await master.run('salt', ...args);
          pillar = Object(Object(value)['web-1']);
          assert.ok(key in pillar, text + (await master.read('salt-master.out')));
          return true;
        },
        LONG_WAIT,
      );
      return pillar;
    }

    before(async () => {
      const dir = resources.use(await tempDir('admin')).path;
      colonnade = resources.use(await startAsUser(getCliPath(), dir, ['--empty']));
      await colonnade.shell(`${CREATE_WEB_SECRET}
colonnade pillar create winner --root --value colonnade
colonnade master create north --installer join-north`);
      installer = path.join(dir, 'join-north');
      master = resources.use(await createMasterRoot(version));
      await master.write('etc/salt/master', master.baseConfig + EXISTING_SETTINGS);
      for (const [name, text] of Object.entries(EXISTING_FILES)) await master.write(name, text);
      await master.shell(`cd var/repo; git init -q -b master; git add .
git -c user.name=Ann -c user.email=ann@example.com commit -qm Start; chown -R nobody .`);
      // With the monitor, this minion rebuilds its connections when the master restarts, and can miss jobs for minutes.
      if (version === '3007') await master.write('minion/minion.d/monitor.conf', 'zmq_monitor: False\n');
      resources.use(await startDaemons(master));
      assert.deepEqual(await waitForPillar('from_git'), EXISTING_PILLAR);
      original = await master.snapshot();
    });
    after(() => resources.disposeAsync());

    if (isSoakTest)
      test('a failed restart restores the files', async () => {
        await master.write('unit/fail', '');
        await master.assertRefused(/its files were restored/u, installer, '--yes', ...master.wheels);
        assert.deepEqual(await waitForPillar('from_git'), EXISTING_PILLAR);
      });

    test('a first join stops until the minion has an accepted pillar', async () => {
      await colonnade.shell('colonnade master set north --serve generation');
      await master.assertRefused(/web-1: the hooks have not accepted/u, installer, '--yes', ...master.wheels);
      await colonnade.shell('colonnade minion set north web-1; colonnade generation run --wait');
      assert.doesNotMatch(await master.install(installer, '--dry-run'), /hooks/u);
      await colonnade.shell(
        'colonnade minion delete north web-1 --yes; colonnade master set north --serve live',
      );
    });

    test('a first join stops if a value would change, even through grains that are not sent yet', async () => {
      const places = ['from_git --root', 'from_files --collection web'];
      for (const place of places) await colonnade.shell(`colonnade pillar create ${place} --value other`);
      const warnings =
        /web-1: from_git would change\n.*web-1: cannot tell .* depends on grains.*without --yes/su;
      await master.assertRefused(warnings, installer, '--yes', ...master.wheels);
      for (const place of places) await colonnade.shell(`colonnade pillar delete ${place} --yes`);
      // The CMDB overrides Colonnade's `winner`, and the secret for the minion's grains is only an addition.
      assert.doesNotMatch(await master.install(installer, '--dry-run'), /would change/u);
    });

    test('a trial and a check change no pillar, minion or inventory', async () => {
      assert.match(await master.install(installer, '--trial'), /The trial is ready/u);
      const { code, text } = await master.run('salt-run', 'colonnade.check');
      assert.match(text, /^Tested: pillar-api, Redis, sealed bridge, web-1's pillar\.$/mu);
      assert.match(text, /ext_pillar omits it/u);
      assert.equal(code, 0, text);
      assert.deepEqual(JSON.parse(await colonnade.shell('colonnade minion list north --json')).items, []);
      assert.doesNotMatch((await master.shell('ls var/cache/salt/master')).stdout, /colonnade/u);
    });

    test('after the switch, the minion has all that it had, plus a secret for its grains', async () => {
      await master.shell('rm var/pulse');
      const join = master.resolvePath('opt/colonnade_salt/join');
      if (isSoakTest) await master.assertRefused(/without --yes/u, join, '--switch', '--yes');
      const { code, output } = await runInTerminal(['sh', join, '--switch'], {
        env: master.env,
        cwd: '/',
        timeoutMs: 300_000,
        steps: [{ expect: 'Apply', send: 'y\n' }],
      });
      assert.equal(code, 0, output);
      assert.match(output, /ext_pillar: git, colonnade \(new\), colonnade-guard \(new\), cmdb/u);
      assert.match(output, /colonnade\.compare did not pass/u);
      assert.match(output, /^Joined\.$/mu);
      const { colonnade: _, ...pillar } = await waitForPillar('colonnade');
      assert.deepEqual(pillar, { ...EXISTING_PILLAR, db_password: 'hunter2' });
      await waitFor('its own engine', () => existsSync(master.resolvePath('var/pulse')), LONG_WAIT);
      const files = await master.snapshot();
      assert.ok(files.includes('etc/salt/colonnade/token nobody 600'));
      assert.ok(files.includes('opt/colonnade_salt/pillar/__pycache__ root 755'));
      assert.equal(statSync(installer).mode & 0o777, 0o600);
    });

    test('a second run changes nothing', async () => {
      const joined = await master.snapshot();
      assert.match(await master.install(installer), /Already up to date/u);
      assert.deepEqual(await master.snapshot(), joined);
    });

    test('without the module, Salt refuses a state that no top file guards', async () => {
      await master.write('srv/salt/app.sls', 'app: test.succeed_without_changes');
      await master.shell('mv opt/colonnade_salt opt/lost');
      const { code, text } = await master.run('salt', '-t', '120', 'web-1', 'state.apply', 'app');
      await master.shell('mv opt/lost opt/colonnade_salt');
      assert.match(text, /COLONNADE_PILLAR/u);
      assert.notEqual(code, 0);
    });

    test('the check fails if real minions would, because their inventories are refused', async () => {
      await master.shell('cp etc/salt/colonnade/token etc/salt/colonnade/inventory-token');
      const { code, text } = await master.run('salt-run', 'colonnade.check', 'web-1');
      assert.match(text, /^problem: New and changed minions get no pillar: pillar-api refuses the token/mu);
      assert.doesNotMatch(text, /hunter2|^warning/mu);
      assert.equal(code, 1);
    });

    if (isSoakTest)
      test('a new installer repairs the credentials, and the earlier ones stay valid', async () => {
        await colonnade.shell('colonnade master create north --installer join-north-2');
        const output = await master.install(`${installer}-2`);
        assert.match(output, /write .*\/inventory-token/u);
        assert.match(output, /write .*\/redis-password/u);
        assert.match(await master.install(installer, '--dry-run'), /write .*\/redis-password/u);
      });

    test('removal waits until the guard state is gone, and then restores every byte', async () => {
      const join = master.resolvePath('opt/colonnade_salt/join');
      await master.write('srv/salt/top.sls', "base: {'*': [colonnade.guard]}");
      await master.assertRefused(/lists colonnade\.guard/u, join, '--remove', '--yes');
      await master.write('srv/salt/top.sls', '');
      await master.install(join, '--remove', ...(isSoakTest ? [] : ['--no-restart']));
      assert.deepEqual(await master.snapshot(), original);
      if (isSoakTest) assert.deepEqual(await waitForPillar('from_git'), EXISTING_PILLAR);
    });
  });
}
