// Breaks a host with both timers in several ways, and reads what its operator is told. Each test builds on the last.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '@colonnade/test-support/wait-for';
import { CHECKS_TO_CLEAR, CHECKS_TO_REPORT } from '../../packages/deploy/src/notify/track.ts';
import { LONG_WAIT } from './site.ts';
import { BACKUP_DIR, readJournal, skipWithoutTimers, startTimerSite, type TimerSite } from './timers.ts';

const FILLER = '/var/lib/colonnade/filler';
/** The data and the temporary folders share a disk that the test can fill. */
const MOUNT_SMALL_DISK = `set -e; mkdir -p /var/lib/colonnade; cd /var/lib/colonnade
mount -t tmpfs -o size=900m,mode=755 tmpfs "$PWD"; cd "$PWD"
mkdir -m 1777 .tmp; mount --bind .tmp /tmp; mount --bind .tmp /var/tmp`;

describe('notify on a host', { skip: await skipWithoutTimers(), timeout: 1_800_000 }, () => {
  let site: TimerSite;
  let seenCount = 0;

  /** Runs enough checks for a change to be reported and then repeated, and returns the new messages. */
  async function collectMessages(): Promise<string[]> {
    for (let check = 0; check < Math.max(CHECKS_TO_REPORT, CHECKS_TO_CLEAR) + 3; check += 1)
      await site.runJob('notify');
    await waitFor(
      'the deliveries',
      () => site.host.sh('! pgrep -u colonnade-notify && echo done'),
      LONG_WAIT,
    );
    const messages = (await site.readMessages()).slice(seenCount);
    seenCount += messages.length;
    return messages;
  }

  async function assertOneMessage(...patterns: RegExp[]): Promise<void> {
    const messages = await collectMessages();
    assert.equal(messages.length, 1, `${messages.join('---\n')}${await readJournal(site.host, 'notify')}`);
    for (const pattern of patterns) assert.match(String(messages[0]), pattern);
  }

  const waitUntilHealthy = () =>
    waitFor(
      'no problems',
      async () => {
        assert.deepEqual(
          JSON.parse((await site.operator.attempt('colonnade health --json')).stdout).problems,
          [],
        );
        return true;
      },
      LONG_WAIT,
    );

  before(async () => {
    site = await startTimerSite();
    await site.host.sh(MOUNT_SMALL_DISK);
    await site.operator.run(`colonnade deploy apply --recovery-key ${site.recoveryKey}; . ./cli.env
printf first | colonnade pillar create password --root --secret`);
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('the timer sends a first message through a setgid mailer, without root', async () => {
    await waitFor('the timer', async () => (await site.readMessages()).length > 0, LONG_WAIT);
    await assertOneMessage(/: notifications are on\n/u);
    assert.equal(await site.host.sh('stat -c %U /var/lib/colonnade/notify/*'), 'colonnade-notify\n');
    const readable = await site.host.sh(
      `setpriv --reuid colonnade-notify --regid colonnade-notify --clear-groups find /etc/colonnade /var/lib/colonnade/*/ -type f -readable 2>/dev/null || true`,
    );
    assert.doesNotMatch(readable, /jobs\/backup|crypto-kms\/|pillar-api\/|\.age$/mu);
    assert.match(readable, /health-token/u);
  });

  test('a good backup notifies nobody', async () => {
    const backup = site.runJob('backup');
    // Check four times as often as the timer does.
    do await site.runJob('notify');
    while (await Promise.race([backup.then(() => false), sleep(15_000, true)]));
    assert.equal((await site.listSentBackups()).length, 1);
    assert.deepEqual(await collectMessages(), []);
  });

  test('a failing send command notifies once, and once more when it works again', async () => {
    await site.stopStorage();
    await assert.rejects(site.runJob('backup'), /backup\.send: .*connection refused/u);
    await assertOneMessage(/: 1 new problem\n/u, /The scheduled backup failed.*backup\.send failed/u);
    await assert.rejects(site.runJob('backup'));
    assert.deepEqual(await collectMessages(), []);
    assert.equal(await site.host.sh(`ls ${BACKUP_DIR}/*.age | wc -l`), '2\n', 'one sent and one unsent');
    await site.startStorage();
    await site.runJob('backup');
    await assertOneMessage(/: 1 problem fixed\n/u, /^Fixed: The scheduled backup failed/mu);
  });

  test('a stopped NATS notifies once, and once more when it is back', async () => {
    await site.host.sh('systemctl stop colonnade-nats');
    await assertOneMessage(/: 1 new problem\n/u, /^Now: NATS is unreachable/mu);
    await site.host.sh('systemctl start colonnade-nats');
    await waitUntilHealthy();
    await assertOneMessage(/: 1 problem fixed\n/u, /^Fixed: NATS is unreachable/mu);
  });

  test('a full disk notifies once, and once more when it has space again', async () => {
    // Its restart of NATS would be news of its own.
    await site.host.sh('systemctl stop colonnade-repair.timer');
    await site.host.sh(`cat /dev/zero >${FILLER} || true`);
    await waitFor(
      'the full disk in health',
      async () => (await site.operator.attempt('colonnade health')).stdout.includes('0 MiB free'),
      LONG_WAIT,
    );
    await assertOneMessage(/new problem/u, /^Now: The disk of .* has 0 MiB free/mu);
    // The job keeps running until NATS can record its failure.
    await site.host.sh('systemctl start --no-block colonnade-backup');
    const hasRefused = async () =>
      (await readJournal(site.host, 'backup')).match(/not enough space|was skipped/u);
    await waitFor('the backup to fail', hasRefused, LONG_WAIT);
    assert.deepEqual(await collectMessages(), []);
    await site.host.sh(`rm ${FILLER}`);
    // NATS stores nothing after a failed write, until `apply` restarts it.
    await site.operator.run('colonnade deploy apply');
    await waitFor('the job to end', () => site.host.sh('systemctl is-failed colonnade-backup'), LONG_WAIT);
    await site.runJob('backup');
    await waitUntilHealthy();
    await assertOneMessage(/problems? fixed\n/u, /^Fixed: The disk of /mu);
  });
});
