// Follows a host that backs itself up, through the loss of everything. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { cp, rm } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parse } from 'yaml';
import type { SimulatedHost } from './hosts.ts';
import { compileInSalt, createOperator, type Operator } from './operator.ts';
import { installTpm } from './root-key.ts';
import { LONG_WAIT } from './site.ts';
import {
  BACKUP_DIR,
  formatTimeAfter,
  readJournal,
  SEND_GATE,
  skipWithoutTimers,
  startTimerSite,
  type TimerSite,
} from './timers.ts';

const WAITING = 'waiting for a backup, restore or apply';
/** Keeps `apply` from finishing, for as long as /run/slow-start exists. */
const DELAY_RESTART = `touch /run/slow-start; cd /run/systemd/system; mkdir colonnade-audit-sink.service.d
printf '[Service]\\nExecStartPre=/bin/sh -c "while [ -e /run/slow-start ]; do sleep 1; done"\\n' >colonnade-audit-sink.service.d/slow.conf
systemctl daemon-reload`;
const READ_STATE = 'systemctl show --value -p ActiveState colonnade-backup';

describe('scheduled backups on a host', { skip: await skipWithoutTimers(), timeout: 2_700_000 }, () => {
  let site: TimerSite;
  let operator: Operator;
  let host: SimulatedHost;
  const apply = (options = '') => operator.run(`colonnade deploy apply ${options} 2>&1`);
  const applyWithKey = () => apply(`--recovery-key ${site.recoveryKey} --yes`);
  const readNewestBackup = async () => (await site.listSentBackups()).at(-1);
  const changeConfig = async (changes: object) =>
    operator.writeConfig({ ...parse(await operator.run('cat colonnade.yaml')), ...changes });
  const waitForHost = (command: string) =>
    waitFor(command, () => host.sh(`${command} && echo yes`), LONG_WAIT);

  /** Asserts that the job ends well, and sends a backup, after `trigger`. */
  async function assertBacksUp(trigger: () => Promise<unknown>): Promise<void> {
    const previous = await readNewestBackup();
    await trigger();
    const hasEnded = async () => {
      const isSent = (await readNewestBackup()) !== previous;
      const state = (await host.sh(READ_STATE)).trim();
      return state === 'failed' || (state === 'inactive' && isSent) ? state : undefined;
    };
    const state = await waitFor('the backup', hasEnded, { limitMs: 420_000, everyMs: 2000 });
    assert.equal(state, 'inactive', await readJournal(host, 'backup'));
  }

  /** Searches while `send` waits, when the job still has its temporary folders. */
  async function assertBacksUpWithoutKeyCopy(key: string, expectedFiles = ''): Promise<void> {
    await assertBacksUp(async () => {
      await host.sh(`touch ${SEND_GATE}; systemctl start --no-block colonnade-backup`);
      await waitForHost(`{ pgrep -f '[s]low-storage' || systemctl is-failed colonnade-backup; }`);
      const copies = await host.sh(`grep -rlF -D skip -e ${key} /etc /var /tmp /run/colonnade* || true`);
      await host.sh(`rm ${SEND_GATE}`);
      assert.equal(copies, expectedFiles);
    });
  }

  before(async () => {
    site = await startTimerSite();
    ({ operator, host } = site);
  });
  after(async () => {
    if (operator !== site?.operator) await operator[Symbol.asyncDispose]();
    await site?.[Symbol.asyncDispose]();
  });

  test('apply installs the timers that its dry run lists, and a second apply changes nothing', async () => {
    assert.match(
      await apply(`--dry-run --recovery-key ${site.recoveryKey}`),
      /backup timer\s+install\n.*notify timer\s+install/u,
    );
    assert.match(await applyWithKey(), /installed the backup timer\n.*installed the notify timer/u);
    assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
    const output = await apply();
    assert.match(output, /nothing to change on the hosts/u);
    assert.doesNotMatch(output, /timer|restarted/u);
    assert.equal(await host.sh('find /etc/colonnade/jobs -type f -perm /077'), '');
    await operator.run('printf first | colonnade pillar create password --root --secret');
  });

  test('the timer fires at its time, and a new schedule restarts nothing else', async () => {
    await assertBacksUp(async () => {
      await changeConfig({ backup: { ...site.config.backup, at: formatTimeAfter(1) } });
      const output = await apply();
      assert.match(output, /updated the backup timer/u);
      assert.doesNotMatch(output, /restarted|notify timer/u);
    });
    assert.equal(await host.sh('find /tmp /var/tmp -name "*.db"'), '');
  });

  test('an apply waits for a backup, and a backup for an apply', async () => {
    await assertBacksUpWithoutKeyCopy(
      (await operator.run('cat secrets/root-key')).trim(),
      '/etc/colonnade/crypto-kms/kms-root-key\n',
    );
    await host.sh(`touch ${SEND_GATE}; systemctl start --no-block colonnade-backup`);
    await waitForHost(`pgrep -f '[s]low-storage'`);
    await host.sh(DELAY_RESTART);
    await changeConfig({ settings: { 'audit-sink': { LOG_LEVEL: 'info' } } });
    const applied = operator.run('colonnade deploy apply >apply.log 2>&1');
    await waitFor('apply to wait', () => operator.run(`grep '${WAITING}' apply.log`), LONG_WAIT);
    assert.doesNotMatch(await host.sh('cat /etc/colonnade/audit-sink/start'), /LOG_LEVEL/u);
    // A backup that is killed must leave neither its lock nor its unencrypted files.
    await host.sh(`systemctl kill --signal KILL colonnade-backup; rm ${SEND_GATE}`);
    await waitForHost('grep -q LOG_LEVEL /etc/colonnade/audit-sink/start');
    assert.equal(await host.sh('find /tmp /var/tmp -path "*colonnade-backup*"'), '');
    await assertBacksUp(async () => {
      await host.sh('systemctl start --no-block colonnade-backup');
      await waitForHost(`journalctl -t colonnade-backup | grep '${WAITING}'`);
      await host.sh('rm /run/slow-start');
      await applied;
    });
  });

  test('a backup that was missed while the host was off runs when it boots', async () => {
    await operator.run('colonnade deploy master salt-east');
    await assertBacksUp(async () => {
      await host.sh('touch -d "2 days ago" /var/lib/systemd/timers/stamp-colonnade-backup.timer');
      await host.cutPower();
      await host.boot();
    });
    assert.equal(await host.sh(`ls ${BACKUP_DIR}/*.age | wc -l`), '2\n');
  });

  test('one command restores the host and the folder, and a master added after the last apply needs no change', async () => {
    const master = { ...operator, resolvePath: (name: string) => path.join(site.safe, name) };
    const masterFiles = 'secrets/masters/salt-east';
    await cp(operator.resolvePath(masterFiles), master.resolvePath(masterFiles), { recursive: true });
    await host.destroy();
    await rm(operator.resolvePath(''), { recursive: true });
    await host.boot();
    operator = await createOperator();
    await operator.run(
      `colonnade backup restore ${await readNewestBackup()} --recovery-key ${site.recoveryKey}`,
    );
    const hasSecret = async () => {
      const pillar = await compileInSalt(master, 'salt-east', 'web-1');
      assert.equal(pillar.password, 'first', JSON.stringify(pillar));
      return true;
    };
    await waitFor('the secret in Salt', hasSecret, LONG_WAIT);
    assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
    await assertBacksUp(() => site.runJob('backup'));
  });

  test('the drill gets a protected root key from the TPM', {
    skip: skipWithoutPrograms('swtpm'),
  }, async () => {
    const key = (await operator.run('cat secrets/root-key')).trim();
    await installTpm(host);
    await changeConfig({ root_key: { recovery: [site.recipient], tpm: true } });
    await applyWithKey();
    await assertBacksUpWithoutKeyCopy(key);
    await installTpm(host);
    await assert.rejects(site.runJob('backup'), /the command that gets the root key for the drill/u);
    // `health` reuses its evidence for a few seconds, and the watcher may just have asked.
    const isReported = async () =>
      (await operator.attempt('colonnade health')).stdout.includes('The scheduled backup failed');
    await waitFor('the failure in health', isReported, { limitMs: 15_000, everyMs: 1000 });
  });

  test("the drill runs unwrap with crypto-kms's account and settings", async () => {
    const rot13 = 'tr A-Za-z N-ZA-Mn-za-m';
    await changeConfig({
      root_key: {
        recovery: [site.recipient],
        wrap: rot13,
        unwrap: `[ -z "$CALLS" ] || id -un >>"$CALLS"; ${rot13}`,
      },
      settings: { 'crypto-kms': { CALLS: '/var/lib/colonnade/crypto-kms/calls' } },
    });
    await applyWithKey();
    await host.sh('rm /var/lib/colonnade/crypto-kms/calls');
    await assertBacksUpWithoutKeyCopy(
      (await operator.run(`age -d -i ${site.recoveryKey} secrets/root-key.age`)).trim(),
    );
    assert.equal(await host.sh('sort -u /var/lib/colonnade/crypto-kms/calls'), 'colonnade-crypto-kms\n');
  });

  test('removing the keys leaves only the default timer, which never prunes the encrypted backups', async () => {
    await changeConfig({ backup: undefined, notify: undefined });
    assert.match(await apply(), /removed the notify timer.*updated the backup timer/su);
    assert.equal(await host.sh('find /etc -name "colonnade-notify*"'), '');
    const listEncrypted = () => host.sh(`ls ${BACKUP_DIR}/*.age`);
    const encrypted = await listEncrypted();
    await site.runJob('backup');
    assert.equal(await listEncrypted(), encrypted);
    assert.doesNotMatch(await host.sh(`ls ${BACKUP_DIR}/*Z`), /root-key|operator-folder/u);
    assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
  });
});
