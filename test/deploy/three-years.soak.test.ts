// Installs a host and a Salt master three years ago, deletes the operator's folder, and jumps to today half a year at a
// time. Nobody repairs or renews anything. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeSaltAnswer, type HealthReport } from '@colonnade/contracts';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { mountSmallDisk } from '@colonnade/test-support/small-disk';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { SimulatedHost } from './hosts.ts';
import { createOperator } from './operator.ts';
import { startSaltDaemons, startSaltOnHost } from './salt-host.ts';
import { type ShiftedDate, startShiftedDate } from './shifted-date.ts';
import { LONG_WAIT } from './site.ts';
import { skipWithoutTimers, startTimerSite, type TimerSite } from './timers.ts';

const MONTHS = 36;
const MONTH_S = 30.5 * 86_400;
/** `health` has five minutes to admit an outage. The last one is real, so that its own checks can run. */
const SKIPPED_MINUTES = 4;
const LAST_MINUTE = { limitMs: 60_000, everyMs: 2000 };
const SLOW_POLL = { ...LONG_WAIT, everyMs: 2000 };
const DATE_SAVED_MS = 12_000;
const NEXT_REPORT_MS = 70_000;
const DISK_MIB = 1500;
const FILLER = '/var/lib/colonnade/filler';
/** The mailbox stands for another machine, so it must not share the full disk. The new one is empty. */
const MOVE_MAILBOX =
  'install -g maildrop -m 620 /dev/null /run/box && mount --bind /run/box /var/spool/maildrop/box';
const PILLAR = { db_password: 'hunter2', api_key: 's3cret' };
const SALT_FILES = {
  '/srv/pillar/top.sls': "base: {'*': [db]}\n",
  '/srv/pillar/db.sls': '{}\n',
  '/srv/salt/top.sls': "base: {'*': [app]}\n",
  '/srv/salt/app.sls': '/etc/app.conf:\n  file.managed:\n    - contents_pillar: [db_password, api_key]\n',
};
const LOOKUP = "db_password: {{ salt['colonnade.secret']('db/password') | yaml_encode }}";

const skip = (await skipWithoutTimers()) || (await skipWithoutSalt()) || skipWithoutPrograms('gcc');

describe('a host and a master that are left alone for three years', { skip, timeout: 2_400_000 }, () => {
  const resources = new AsyncDisposableStack();
  let date: ShiftedDate;
  let site: TimerSite;
  let host: SimulatedHost;
  let master: SimulatedHost;

  /** @returns what went wrong, unless the minion gets both its secrets in a new pillar */
  async function findSaltFailure(): Promise<string | undefined> {
    const output = await master.sh('timeout 60 salt-call --out=json pillar.items unmask=True 2>&1 || :');
    const hasSecrets = Object.entries(PILLAR).every(([key, value]) =>
      output.includes(`"${key}": "${value}"`),
    );
    return hasSecrets ? undefined : output;
  }

  const fetchHealth = async (): Promise<HealthReport> =>
    JSON.parse(await host.sh('/opt/colonnade/bin/colonnade health --json'));

  /** Lets an outage that has just been seen last five minutes. By then, `health` must say so, unless it is over. */
  async function assertOutageIsAdmitted(): Promise<string> {
    // In a single step, the minutes would look like a suspended host, whose masters get more time.
    for (let minute = 0; minute < SKIPPED_MINUTES; minute++) {
      await fetchHealth();
      await date.advance(60);
    }
    const isAdmittedOrOver = async () => {
      const { salt } = await fetchHealth();
      if (salt?.gets_pillars === 'no') return describeSaltAnswer(salt);
      assert.equal(await findSaltFailure(), undefined, `Salt fails, but health says ${JSON.stringify(salt)}`);
      return 'it is over';
    };
    return await waitFor('health to admit the outage', isAdmittedOrOver, LAST_MINUTE);
  }

  /** Every outage that this sees is held to the five minutes, not only those that the test causes. */
  async function assertSaltRecovers(): Promise<void> {
    let failure = await findSaltFailure();
    if (failure !== undefined) {
      await waitFor('health to answer', fetchHealth, SLOW_POLL).catch((error) =>
        assert.fail(`${failure}${error}`),
      );
      await assertOutageIsAdmitted();
      const hasRecovered = async () => {
        failure = await findSaltFailure();
        assert.equal(failure, undefined);
        return true;
      };
      await waitFor('Salt to get its secrets', hasRecovered, SLOW_POLL);
    }
  }

  /** Only the report of a restart may be left, which needs nobody. */
  const waitUntilGreen = () =>
    waitFor(
      'health to be green',
      async () => {
        const { salt, problems } = await fetchHealth();
        assert.deepEqual(
          { salt, problems: problems.filter(({ check }) => check !== 'restarted') },
          { salt: { gets_pillars: 'yes' }, problems: [] },
        );
        return true;
      },
      SLOW_POLL,
    );

  async function reboot(machine: SimulatedHost): Promise<void> {
    // The services save the date every few seconds. With an older one, they would rightly distrust the jump.
    await sleep(DATE_SAVED_MS);
    await machine.cutPower();
    await machine.boot();
    if (machine === master) await startSaltDaemons(master);
  }

  /** systemd keeps the real date, so the test starts what the daily timer would. */
  async function takeDailyBackup(): Promise<void> {
    await host.sh('systemctl is-active colonnade-backup.timer');
    const before = (await site.listSentBackups()).length;
    await site.runJob('backup');
    assert.equal((await site.listSentBackups()).length, before + 1);
  }

  const waitForMessage = (pattern: RegExp) =>
    waitFor(
      `a message like ${pattern}`,
      async () => {
        await site.runJob('notify');
        assert.match((await site.readMessages()).join('\n'), pattern);
        return true;
      },
      SLOW_POLL,
    );

  async function assertStateGetsSecrets(): Promise<void> {
    const output = await master.sh('rm -f /etc/app.conf; salt -t 120 web-1 state.apply 2>&1 || :');
    assert.match(output, /^Failed: +0$/mu);
    assert.equal(await master.sh('cat /etc/app.conf'), 'hunter2\ns3cret\n');
  }

  /** Jumps to a month, lets something happen, and requires that all is well again. */
  const testMonth = (month: number, name: string, happen: () => Promise<unknown>) =>
    test(`month ${month}: ${name}`, async (t) => {
      try {
        await date.setSecondsBehind((MONTHS - month) * MONTH_S);
        const hostMonth = MONTHS - (Date.now() / 1000 - Number(await host.sh('date +%s'))) / MONTH_S;
        assert.equal(Math.round(hostMonth), month);
        await happen();
        await assertSaltRecovers();
        await takeDailyBackup();
        await waitUntilGreen();
      } catch (error) {
        t.diagnostic(await host.sh('journalctl --no-pager -n 80 | cut -c-400').catch(String));
        t.diagnostic(
          await master.sh('journalctl --no-pager -n 30 -u salt-master | cut -c-400').catch(String),
        );
        throw error;
      }
    });

  before(async () => {
    date = resources.use(await startShiftedDate(MONTHS * MONTH_S));
    const disk = resources.use(await mountSmallDisk(DISK_MIB));
    site = resources.use(await startTimerSite({ commandPrefix: date.variables, diskDir: disk.path }));
    [host, master] = site.hosts.all;
    const { operator, hosts, recoveryKey } = site;
    await master.boot();
    await Promise.all([date.addHost(host), date.addHost(master)]);
    await Promise.all([
      startSaltOnHost(master, hosts.ssh, SALT_FILES),
      operator.run(`colonnade deploy apply --recovery-key ${recoveryKey}; . ./cli.env
colonnade deploy master salt-east --installer join-east
printf ${PILLAR.db_password} | colonnade secret create db/password
printf ${PILLAR.api_key} | colonnade pillar create api_key --base --secret`),
    ]);
    await operator.run(`ssh ${hosts.ssh.join(' ')} ${master.address} 'cat >join' <join-east`);
    await master.sh(`sh join --yes && rm join && echo "${LOOKUP}" >/srv/pillar/db.sls`);
    await operator[Symbol.asyncDispose]();
    await waitFor('the first pillar', async () => (await findSaltFailure()) === undefined, SLOW_POLL);
  });
  after(() => resources.disposeAsync());

  testMonth(6, 'nothing happens', async () => {});

  testMonth(14, 'the host reboots, so every connection is made again', () => reboot(host));

  testMonth(19, 'the disk fills up, and later has room again', async () => {
    await host.sh(MOVE_MAILBOX);
    await host.sh(`cat /dev/zero >${FILLER} || :`);
    try {
      await waitFor('Salt to fail', findSaltFailure, SLOW_POLL);
      assert.match(await assertOutageIsAdmitted(), /^Salt gets pillars: no\. .*disk/u);
      await waitForMessage(/^Salt gets pillars: no\./mu);
    } finally {
      await host.sh(`rm ${FILLER}`);
    }
  });

  testMonth(25, 'both machines lose power', () => Promise.all([reboot(host), reboot(master)]));

  testMonth(30, 'the master is cut off from servers that all work', async () => {
    await assertSaltRecovers();
    // The jump skipped five months of reports, and a master that gets pillars without any is taken to have no engine.
    await sleep(NEXT_REPORT_MS);
    await Promise.all([host.setIsolated(true), master.setIsolated(true)]);
    try {
      assert.notEqual(await findSaltFailure(), undefined);
      assert.match(await assertOutageIsAdmitted(), /^Salt gets pillars: no\. .*salt-east/u);
    } finally {
      await Promise.all([host.setIsolated(false), master.setIsolated(false)]);
    }
  });

  testMonth(MONTHS, 'the date is the real one', async () => {});

  test('a state gets its secrets, and the host has kept only its newest backups', async () => {
    await assertStateGetsSecrets();
    const sent = await site.listSentBackups();
    const kept = await host.sh('cd /var/lib/colonnade/backup; ls -d colonnade-*');
    assert.deepEqual(
      kept.trim().split('\n'),
      sent.slice(-2).map((file) => file.split('/').at(-1)),
    );
  });

  test('the newest backup restores on an empty host, and the untouched master gets its secrets', async () => {
    await host.destroy();
    await host.boot();
    await using operator = await createOperator();
    const backup = (await site.listSentBackups()).at(-1);
    await operator.run(`colonnade backup restore ${backup} --recovery-key ${site.recoveryKey}`);
    await waitFor('Salt to get its secrets', async () => (await findSaltFailure()) === undefined, SLOW_POLL);
    await assertStateGetsSecrets();
    await waitFor(
      'health to agree',
      async () => (await fetchHealth()).salt?.gets_pillars === 'yes',
      SLOW_POLL,
    );
  });
});
