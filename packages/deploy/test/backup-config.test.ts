import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { bech32 } from '@scure/base';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { encryptBytes, encryptStream } from '../src/backup/encryption.ts';
import { parseSchedule } from '../src/backup/schedule.ts';
import { listBackupRecipients } from '../src/backup/schema.ts';
import { readDeployConfig } from '../src/deploy-config.ts';
import { toYaml } from '../src/text.ts';

const identity = await generateX25519Identity();
const recipient = await identityToRecipient(identity);
const encodeKey = (prefix: string, bytes: Uint8Array) => bech32.encode(prefix, bech32.toWords(bytes), false);
const pluginKey = encodeKey('age1yubikey', randomBytes(33));

async function readConfig(text: string) {
  await using dir = await tempDir('backup-config');
  const file = path.join(dir.path, 'colonnade.yaml');
  writeFileSync(file, `hosts: [a.example]\n${text}`);
  return readDeployConfig(file);
}

test('backups are daily by default, and are encrypted to the recovery keys', async () => {
  const config = await readConfig(`backup: {}\nroot_key: {tpm: true, recovery: [${recipient}]}`);
  assert.deepEqual(config.backup, { at: 'daily', keep: 14 });
  assert.deepEqual(listBackupRecipients(config), [recipient]);
});

test('a job can read the settings back', async () => {
  const { backup } = await readConfig(
    `backup: {at: 4:30, keep: 2, to: [${recipient}], send: 'cp "$BACKUP" x'}`,
  );
  assert.deepEqual(backup, { at: '4:30', keep: 2, to: [recipient], send: 'cp "$BACKUP" x' });
  assert.deepEqual((await readConfig(toYaml({ backup }))).backup, backup);
});

test('refuses a bad schedule, count, command or recipient', async () => {
  const mistyped = `${recipient.slice(0, -1)}${recipient.endsWith('q') ? 'p' : 'q'}`;
  const badSchedules = [
    'monthly',
    '24:00',
    '03:60',
    'Son 03:00',
    '"0 3 * * *"',
    '"03:00\\nUnit=x"',
    '[daily]',
  ];
  const cases: [string, RegExp][] = [
    ...badSchedules.map((at): [string, RegExp] => [
      `{at: ${at}, to: [${recipient}]}`,
      /backup\.at: must be hourly/u,
    ]),
    [`{keep: 0, to: [${recipient}]}`, /backup\.keep: must be at least 1/u],
    [`{keep: all, to: [${recipient}]}`, /backup\.keep: must be a number/u],
    [`{send: ' ', to: [${recipient}]}`, /backup\.send: is empty/u],
    [`{sned: x, to: [${recipient}]}`, /did you mean "send"/u],
    ['{send: cp $BACKUP /mnt}', /backup: "send" needs "to"/u],
    ['{to: []}', /backup\.to: needs a key/u],
    [`{to: ${recipient}}`, /backup\.to: must be a list/u],
    [`{to: [${recipient}, ${mistyped}]}`, /backup\.to\.1: has a wrong checksum/u],
    [`{to: [${pluginKey}]}`, /backup\.to\.0: .*without a plugin/u],
    [`{to: [${encodeKey('age', new Uint8Array(32))}]}`, /backup\.to\.0: is not a key/u],
    [`{to: [${encodeKey('age', randomBytes(31))}]}`, /backup\.to\.0: is not a key/u],
    [`{to: [${identity}]}`, /^(?!.*AGE-SECRET).*backup\.to\.0: must be a public key/u],
    [`{}\nroot_key: {tpm: true, recovery: [${pluginKey}]}`, /needs "to", because root_key\.recovery\.0/u],
    ['{}\nroot_key: {tpm: true}', /root_key\.recovery/u],
  ];
  for (const [text, message] of cases)
    await assert.rejects(readConfig(`backup: ${text}`), { code: 'misconfigured', message }, text);
});

test('a recovery key may use a plugin if backups are not encrypted to it', async () => {
  const rootKey = `root_key: {tpm: true, recovery: [${pluginKey}]}\n`;
  assert.deepEqual(listBackupRecipients(await readConfig(rootKey)), []);
  assert.deepEqual(listBackupRecipients(await readConfig(`${rootKey}backup: {to: [${recipient}]}`)), [
    recipient,
  ]);
});

test('systemd and cron get the same times, in UTC', { skip: skipWithoutPrograms('systemd-analyze') }, () => {
  const cases = [
    ['hourly', '0 * * * *', 1, 'Thu 2026-01-01 01:00'],
    ['daily', '0 3 * * *', 24, 'Thu 2026-01-01 03:00'],
    ['weekly', '0 3 * * 0', 168, 'Sun 2026-01-04 03:00'],
    ['4:05', '5 4 * * *', 24, 'Thu 2026-01-01 04:05'],
    ['sat 23:59', '59 23 * * 6', 168, 'Sat 2026-01-03 23:59'],
  ] as const;
  for (const [text, cron, intervalHours, next] of cases) {
    const { onCalendar, ...schedule } = parseSchedule(text);
    assert.deepEqual(schedule, { cron, intervalHours });
    const args = ['calendar', '--base-time=2026-01-01 00:30 UTC', onCalendar];
    const output = execFileSync('systemd-analyze', args, { env: { ...process.env, TZ: 'IST-5:30' } });
    assert.match(String(output), new RegExp(`${next}:00 UTC`, 'u'));
  }
});

test('encryption reads only a little ahead of its consumer, and reports a failed input', async () => {
  let chunksRead = 0;
  async function* readInput() {
    for (; chunksRead < 40; chunksRead += 1) yield await Promise.resolve(new Uint8Array(65_536));
    throw new Error('input failed');
  }
  const output = encryptStream(readInput(), [recipient]);
  for (let chunk = 0; chunk < 4; chunk += 1) await output.next();
  for (let turn = 0; turn < 50; turn += 1) await nextTurn();
  assert.ok(chunksRead < 10, `${chunksRead} chunks were read`);
  await assert.rejects(Array.fromAsync(output), /input failed/u);
});

test('nothing is encrypted to nobody', async () => {
  await assert.rejects(encryptBytes(Buffer.from('x'), []), /without a recipient/u);
});
