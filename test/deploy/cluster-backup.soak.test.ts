import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { runBackupJob } from './backup-job.ts';
import { skipWithoutSite, startSite } from './site.ts';
import { BACKUP_DIR, readJournal } from './timers.ts';

const options = { skip: await skipWithoutSite(), timeout: 1_800_000 };

test('a cluster backs itself up by default, also without its first host', options, async (t) => {
  await using site = await startSite();
  const { operator } = site;
  const [a, b, c] = site.hosts.all;
  await site.writeSiteConfig({ instances: { 'crypto-kms': [a.address, c.address] } });
  await operator.run('colonnade deploy apply');
  await site.retryCommand('printf first | colonnade pillar create password --root --secret');

  await t.test('the first host saves and proves everything, for root alone', async () => {
    await runBackupJob(a);
    const names = await a.sh(`ls ${BACKUP_DIR}/*Z`);
    assert.match(names, /^audit-sink\.tar\.gz$.*^hook-runner\.tar\.gz$/msu);
    assert.doesNotMatch(names, /root-key|operator-folder/u);
    assert.match(await readJournal(a, 'backup'), /checking the secrets/u);
    assert.equal(await a.sh(`find ${BACKUP_DIR} -perm /077 -o ! -user root`), '');
  });

  await t.test('the second host continues without the first, and without the root key', async () => {
    await a.destroy();
    await site.retryCommand('colonnade pillar reveal password --root');
    await runBackupJob(b);
    assert.match(await readJournal(b, 'backup'), /decrypts nothing/u);
    await writeFile(
      operator.resolvePath('saved.tar'),
      await b.sh(`cd ${BACKUP_DIR}/*-second; tar -cf - . | base64`),
      'base64',
    );
  });

  await t.test(
    "that backup restores with the operator's folder, onto a host that then backs itself up",
    async () => {
      await Promise.all([b.destroy().then(b.boot), c.destroy()]);
      await site.writeSiteConfig({ hosts: [b.address], url: undefined });
      await operator.run(
        'mkdir saved; tar -xf saved.tar -C saved; colonnade backup restore saved --verify --yes',
      );
      assert.match(await site.retryCommand('colonnade pillar reveal password --root'), /first/u);
      await runBackupJob(b);
      assert.match(await readJournal(b, 'backup'), /checking the secrets/u);
    },
  );
});
