// Backs up the data of `colonnade start`, and proves the backup with a drill. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { openSqliteSource } from '@colonnade/estate-store';
import { getCliPath } from '@colonnade/test-support/bundles';
import { readManifest } from '../../packages/deploy/src/backup/manifest.ts';
import { cleanUpTrialBackup, discardTrialToken } from '../../packages/deploy/src/backup/trial-cleanup.ts';
import {
  listSampleRecords,
  TRIAL_TABLES,
  type TrialEstate,
} from '../../packages/deploy/src/backup/trial-sample.ts';
import { openInstallation } from '../../packages/deploy/src/installation.ts';
import { createOperator, type Operator } from './operator.ts';
import { startTrial, TRIAL_DATA } from './trial.ts';

const CREATE = `colonnade backup create backup --data ${TRIAL_DATA}`;
const LIST_DATA = `find ${TRIAL_DATA} -type f -exec cksum {} + | sort`;
let operator: Operator;

before(async () => {
  operator = await createOperator();
});
after(() => operator[Symbol.asyncDispose]());

test('a running trial is refused, and an import of foreign secrets points to a backup', async () => {
  await using trial = await startTrial(operator, getCliPath());
  await operator.assertRefused(CREATE, /in use by process \d+; stop "colonnade start" with Ctrl-C/u);
  await assert.rejects(
    trial.shell(
      "sed 's/^name: password$/name: moved/' estate.yaml >moved.yaml; colonnade import moved.yaml -y",
    ),
    { stderr: /cannot be decrypted.*another installation.*restore a backup/su },
  );
  await trial.shell(`colonnade minion set salt-west real-1 --collection db
colonnade pillar set motd --base --value Mine
colonnade token create ann --role viewer --save ann
colonnade master create north --installer join-north
colonnade pillar reveal password --base --output-file revealed`);
});

test('the wrong folder or key is refused, and leaves nothing that blocks the next try', async () => {
  await operator.assertRefused('colonnade backup create backup --data laptop', /not a data folder/u);
  await operator.assertRefused(
    `cp -a ${TRIAL_DATA} other; openssl rand -base64 32 >other/secrets/kms-root-key
colonnade backup create backup --data other`,
    /other\/kms with secrets\/kms-root-key: .*root key/u,
  );
  assert.equal(await operator.run('ls -A . other | grep backup || true'), '');
});

test('the backup changes nothing, has no plain key, and passes a drill after the printed step', async () => {
  const before = await operator.run(LIST_DATA);
  const output = await operator.run(`${CREATE} 2>&1`);
  assert.equal(await operator.run(LIST_DATA), before);
  await operator.run(`! grep -rFf ${TRIAL_DATA}/secrets/kms-root-key backup; ls backup/INBOX*.snapshot`);
  await operator.writeConfig({ hosts: ['a.example'] });
  await operator.assertRefused('colonnade backup drill backup', /trial's root key: mkdir/u);
  const drill = JSON.parse(
    await operator.run(`${/mkdir .*/u.exec(output)}; colonnade backup drill backup --json`),
  );
  assert.ok(drill.decrypted >= 2 && drill.audit_lines > 0, JSON.stringify(drill));
});

test("the backup has hook-runner's files themselves, and no links", async () => {
  const list = (backup: string) => operator.run(`tar -tvzf ${backup}/hook-runner.tar.gz`);
  const members = await list('backup');
  assert.match(members, /^-.* \.\/state\/share\/\S+\/rules\/pillar\.json$/mu);
  assert.doesNotMatch(members, /^l/mu);
  await operator.run(`cp -a ${TRIAL_DATA} linked; echo text >target
ln -s "$PWD/target" linked/hooks/whole; ln -s missing linked/hooks/broken
colonnade backup create linked-backup --data linked`);
  const linkedMembers = await list('linked-backup');
  assert.match(linkedMembers, /^-.* \.\/state\/whole$/mu);
  assert.doesNotMatch(linkedMembers, /broken/u);
});

async function readEstate(dir: string): Promise<TrialEstate> {
  await using source = await openSqliteSource(path.join(dir, 'estate.db'));
  const tables: Record<string, readonly object[]> = {};
  for (const table of TRIAL_TABLES) tables[table] = (await Array.fromAsync(source.readRows(table))).flat();
  return tables as TrialEstate;
}

async function readCopy(): Promise<TrialEstate> {
  await operator.run('rm -rf copy; cp -a backup copy');
  return await readEstate(operator.resolvePath('copy'));
}

test('a restore leaves out the printed token and the unused sample, but only from a trial', async (t) => {
  const dir = operator.resolvePath('backup');
  const caller = { version: '1', signal: t.signal, print() {}, createSecrets: false };
  const site = openInstallation(operator.resolvePath('colonnade.yaml'), caller);
  const manifest = await readManifest(dir);
  assert.equal(manifest.sealed_only, true);
  await using cleaned = await cleanUpTrialBackup(site, dir, manifest);
  assert.match(cleaned.notes.join('\n'), /^Dropped .*pillar ntp in base.*\nKept .*collection db/u);
  const { masters, minions, collections, pillars } = await readEstate(cleaned.dir);
  assert.deepEqual(
    [masters, minions, collections].map((records) => records.map(({ id }) => id).join()),
    ['north,salt-west', 'real-1', 'all-linux,db'],
  );
  assert.deepEqual(pillars.map(({ tgtType, name }) => `${tgtType} ${name}`).sort(), [
    'collection backup',
    'collection motd',
    'collection sshd',
    'root motd',
    'root password',
  ]);
  await operator.run('colonnade backup verify backup');
  await using ordinary = await cleanUpTrialBackup(site, dir, { ...manifest, trial: undefined });
  assert.deepEqual([ordinary.dir, ordinary.notes], [dir, []]);
  const keepsToken = (token: string, backup = manifest) => {
    site.secrets.put('admin-token', token);
    discardTrialToken(site, backup);
    return site.secrets.has('admin-token');
  };
  const printed = await operator.run(`cat ${TRIAL_DATA}/secrets/admin-token`);
  assert.deepEqual(
    [
      keepsToken(printed),
      keepsToken('col_other_token'),
      keepsToken(printed, { ...manifest, trial: undefined }),
    ],
    [false, true, true],
  );
});

test('a sample record stays if it was recreated, or something refers to it', async () => {
  const estate = await readCopy();
  const listKept = (changes: Partial<TrialEstate>, teams?: object) =>
    listSampleRecords({ ...estate, ...changes }, teams).flatMap(({ label, isKept }) => (isKept ? label : []));
  const listAlsoKept = (...args: Parameters<typeof listKept>) =>
    listKept(...args)
      .filter((label) => !listKept({}).includes(label))
      .sort();
  const own = estate.pillars.find(({ name }) => name === 'password') ?? assert.fail();
  const shopDb = estate.pillars.find(({ name }) => name === 'shop_db') ?? assert.fail();
  const referrer = { ...own, value: { ...(shopDb.value as object), $outline: { '!ref': 'ntp:servers' } } };
  assert.deepEqual(listAlsoKept({ pillars: [...estate.pillars, referrer] }), ['pillar ntp in base']);
  const recreated = estate.pillars.map((pillar) =>
    pillar.name === 'monitoring_token' && pillar.tgtType === 'root' ? { ...pillar, tick: own.tick } : pillar,
  );
  assert.deepEqual(listAlsoKept({ pillars: recreated }), ['pillar monitoring_token in base']);
  assert.deepEqual(listAlsoKept({}, { shop: { collections: ['web'] } }), [
    'collection web',
    'pillar nginx in web',
    'pillar tls_key_passphrase in web',
  ]);
});

test('git stages none of the credentials in these folders', async () => {
  await operator.writeConfig({ kubernetes: 'colonnade', image: 'colonnade:1', url: 'https://a.example' });
  await operator.run(`mkdir -p work/files/notify; cd work; cp ../colonnade.yaml .; printf notes.txt >.gitignore
touch notes.txt files/notify/curl.conf colonnade-monday.tar.age recovery.txt
colonnade deploy login --recovery-key recovery.txt 2>/dev/null || true
colonnade deploy files out; colonnade bridge-key key; colonnade bus creds --dir nats; colonnade bus exchange --dir nats
cp -a ../backup ../laptop .; rm laptop/note laptop/*.yaml; git init -q; git add -A`);
  const staged = (await operator.run('git -C work ls-files')).trim().split('\n');
  assert.ok(staged.includes('out/gitops/kustomization.yaml'));
  assert.deepEqual(
    staged.filter((name) => !name.startsWith('out/gitops/') && !name.endsWith('.gitignore')),
    ['colonnade.yaml', 'nats/exchange-accounts.conf', 'nats/nkeys.conf'],
  );
  assert.match(await readFile(operator.resolvePath('work/.gitignore'), 'utf8'), /^notes\.txt\n/u);
});
