import assert from 'node:assert/strict';
import { globSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { parse, parseAllDocuments } from 'yaml';
import { listFoldersToSave } from '../src/backup/folders.ts';
import { compareSecrets, listInstalledCredentials } from '../src/compare-secrets.ts';
import { checkBackups } from '../src/doctor.ts';
import { runOnHost } from '../src/hosts/shell.ts';
import { openInstallation, writeDeploymentFiles } from '../src/index.ts';
import { listInstances } from '../src/installation.ts';
import { buildBackupJob } from '../src/jobs/backup.ts';
import { checkJobCommandSyntax, warnAboutJobCommandSyntax } from '../src/jobs/command-syntax.ts';
import { buildJobFiles } from '../src/jobs/files.ts';
import { listMissingReferencedFiles } from '../src/referenced-files.ts';
import { isRehearsal } from '../src/rehearsal.ts';
import { getRootKeyId, loadRootKeys } from '../src/root-key/keys.ts';
import { writePrivateFile } from '../src/secrets.ts';

const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
const SEND = 'rclone copy "$BACKUP" \'vault:100%h\'\necho sent';
const JOBS = `backup: {at: Sun 4:30, to: [${RECIPIENT}], send: ${JSON.stringify(SEND)}}
notify: {command: 'curl https://chat.example/hook-secret', heartbeat: 'https://beat.example/beat-secret'}
settings: {all: {VAULT_TOKEN: setting-secret}}
`;

async function createFolder(t: TestContext) {
  const dir = await tempDir('jobs');
  t.after(() => dir[Symbol.asyncDispose]());
  const out = path.join(dir.path, 'out');
  const notes: string[] = [];
  const open = (folder: string, createSecrets = false) =>
    openInstallation(path.join(folder, 'colonnade.yaml'), {
      version: '1',
      signal: t.signal,
      print: (text) => notes.push(text),
      createSecrets,
    });
  const openConfig = (config: string) => {
    writeFileSync(path.join(dir.path, 'colonnade.yaml'), config);
    return open(dir.path, true);
  };
  const list = (pattern: string) =>
    globSync(pattern, { cwd: out })
      .filter((name) => statSync(path.join(out, name)).isFile())
      .sort();
  return {
    dir: dir.path,
    out,
    notes,
    list,
    open: openConfig,
    write(config: string) {
      const site = openConfig(config);
      writeDeploymentFiles(site, out);
      return site;
    },
    read: (pattern: string) =>
      list(pattern)
        .map((name) => readFileSync(path.join(out, name), 'utf8'))
        .join('\n'),
    openJob: (host: string, name: string) => open(path.join(out, host, 'etc/colonnade/jobs', name)),
  };
}

test('each job gets only its own secrets and files, and no copy of the root key', async (t) => {
  const folder = await createFolder(t);
  writePrivateFile(path.join(folder.dir, 'files/backup/rclone.conf'), 'storage-secret');
  const site = folder.write(`hosts: [a]\n${JOBS}`);
  const backup = folder.openJob('a', 'backup');
  assert.deepEqual(readdirSync(backup.secrets.path('')).sort(), [
    'backup.nk',
    'ca.crt',
    'operator.nk',
    'provisioner.nk',
    'proxy-a.crt',
    'proxy-a.key',
    'root-key.id',
  ]);
  assert.equal(getRootKeyId(backup), getRootKeyId(site));
  assert.equal(backup.config.backup?.send, SEND);
  assert.equal(folder.read('a/etc/colonnade/jobs/backup/files/backup/*'), 'storage-secret');
  assert.deepEqual(readdirSync(folder.openJob('a', 'notify').secrets.path('')).sort(), [
    'ca.crt',
    'health-token',
  ]);
  for (const secret of [
    site.secrets.rootKey(),
    site.secrets.adminToken(),
    site.secrets.get('operator.nk'),
    'setting-secret',
  ])
    assert.ok(!folder.read('a/etc/colonnade/jobs/**').includes(secret));
  assert.doesNotMatch(folder.read('a/etc/colonnade/jobs/notify/**'), /rclone|storage-secret/u);
  assert.doesNotMatch(folder.read('a/etc/colonnade/jobs/backup/**'), /hook-secret|beat-secret/u);
  assert.doesNotMatch(folder.read('a/etc/systemd/**'), /rclone|-secret/u, 'every account can read a unit');
  assert.match(
    folder.read('a/etc/systemd/system/colonnade-backup.timer'),
    /^OnCalendar=Sun \*-\*-\* 04:30:00 UTC\nPersistent=yes$/mu,
  );
});

test('pillar-api knows the health token in a new installation, and in an earlier one once it needs it', async (t) => {
  const folder = await createFolder(t);
  const readToken = () => folder.read('a/etc/colonnade/pillar-api/health-token');
  const site = folder.write('hosts: [a]');
  assert.match(folder.read('a/etc/colonnade/pillar-api/start'), /HEALTH_TOKEN_FILE=\S+\/health-token$/mu);
  const token = readToken();
  assert.equal(site.secrets.get('health-token'), token);
  const installed = [
    { part: 'pillar-api', host: 'a', files: { 'health-token': token }, started: '' },
  ] as const;
  site.secrets.remove('health-token');
  assert.deepEqual(compareSecrets(site, listInstalledCredentials(site, installed)).lost, ['health-token']);
  assert.throws(() => folder.write('hosts: [a]'), /are missing in .*: health-token\./u);
  site.secrets.remove('.used');
  writeDeploymentFiles(site, folder.out, ['health-token']);
  assert.equal(readToken(), site.secrets.find('health-token'));
  for (const name of ['health-token', '.used']) site.secrets.remove(name);
  folder.write('hosts: [a]');
  assert.equal(folder.openJob('a', 'repair').secrets.get('health-token'), readToken());
});

test("Compose's containers have no room for swap", async (t) => {
  const folder = await createFolder(t);
  folder.write('hosts: [a]\nimage: colonnade');
  const { services } = parse(folder.read('a/etc/colonnade/compose.yaml'));
  assert.ok('crypto-kms' in services);
  for (const { mem_limit, memswap_limit } of Object.values<Record<string, string>>(services))
    assert.ok(mem_limit !== undefined && memswap_limit === mem_limit);
});

test('a job runs scripts on its own host only, and refuses a root key that is not the one it knows', async (t) => {
  const folder = await createFolder(t);
  const site = folder.write(`hosts: [a]\n${JOBS}`);
  const job = folder.openJob('a', 'backup');
  assert.equal(await runOnHost(job, 'a', 'pwd; cat', 'input'), '/\ninput');
  assert.throws(() => runOnHost(job, 'b', 'true'), /a job on a cannot run commands on b/u);
  const script = path.join(job.dir, 'print-root-key');
  writeFileSync(script, readFileSync(script, 'utf8').replace('/etc/', `${folder.out}/a/etc/`));
  assert.equal(loadRootKeys(job).key, site.secrets.rootKey());
  writeFileSync(path.join(folder.out, 'a/etc/colonnade/crypto-kms/kms-root-key'), 'another key');
  assert.throws(() => loadRootKeys(folder.openJob('a', 'backup')), /two different keys/u);
});

test("names the files that a job's command needs, if they are missing", async (t) => {
  const folder = await createFolder(t);
  const send = 'rclone --config=files/backup/rclone.conf copy "$BACKUP" vault:files/backup/daily';
  writePrivateFile(path.join(folder.dir, 'files/notify/header'), 'x');
  const site = folder.write(`hosts: [a]
backup: {to: [${RECIPIENT}], send: ${JSON.stringify(send)}}
notify: ./files/notify/post -H @files/notify/header files/notify/$NAME`);
  assert.deepEqual(listMissingReferencedFiles(site), ['files/backup/rclone.conf', 'files/notify/post']);
});

test('a host backs itself up without being asked, and its job has no root key in any form', async (t) => {
  const folder = await createFolder(t);
  folder.write('hosts: [a]');
  assert.match(
    folder.read('a/etc/systemd/system/colonnade-backup.timer'),
    /^OnCalendar=\*-\*-\* 03:00:00 UTC$/mu,
  );
  assert.deepEqual(folder.list('a/etc/colonnade/{operator-folder*,jobs/backup/secrets/root-key{,.age}}'), []);
});

test('in a cluster, both hosts with an audit log take backups, at different times', async (t) => {
  const folder = await createFolder(t);
  const instances = '{pillar-merger: [a, a, c], events: 2, crypto-kms: [a, c]}';
  const site = folder.write(
    `hosts: [a, b, c]\nports: {api: 443}\nexchange: true\ninstances: ${instances}\n${JOBS}`,
  );
  assert.equal(folder.list('**/colonnade-notify.timer').length, 3);
  assert.deepEqual(folder.read('**/colonnade-backup.timer').match(/Sun .* UTC/gu), [
    'Sun *-*-* 04:30:00 UTC',
    'Sun *-*-* 05:00:00 UTC',
  ]);
  for (const name of ['notify', 'backup']) {
    const job = folder.openJob('b', name);
    assert.deepEqual([job.jobHost, job.url, listInstances(job)], ['b', site.url, listInstances(site)]);
  }
  assert.ok(folder.openJob('b', 'backup').secrets.has('mongodb-admin'));
  assert.deepEqual(folder.list('*/etc/colonnade/jobs/backup/print-*'), [
    'a/etc/colonnade/jobs/backup/print-root-key',
  ]);
  assert.ok(
    !folder.read('b/**').includes(site.secrets.rootKey()),
    'only crypto-kms brings the key to a host',
  );
  assert.doesNotMatch(folder.notes.join('\n'), /always on/u);
});

test("a host's job saves only that host's folders", async (t) => {
  const folder = await createFolder(t);
  folder.write('hosts: [a, b, c]');
  const listFiles = (host: string) =>
    listFoldersToSave(folder.openJob(host, 'backup')).map(({ file }) => file);
  assert.deepEqual(listFiles('a'), ['audit-sink.tar.gz', 'hook-runner.tar.gz']);
  assert.deepEqual(listFiles('b'), ['audit-sink-copy.tar.gz']);
});

test("a host without crypto-kms doesn't get the commands that protect the root key", async (t) => {
  const folder = await createFolder(t);
  const { config, ...site } = folder.write('hosts: [a, b, c]\ninstances: {crypto-kms: [a, c]}');
  site.secrets.put('root-key.id', getRootKeyId({ ...site, config }));
  const root_key = { recovery: [RECIPIENT], tpm: false, wrap: 'put hunter2', unwrap: 'get hunter2' };
  const protectedSite = { ...site, config: { ...config, root_key } };
  const job = buildBackupJob(protectedSite, 'b', '/release');
  const { files } = buildJobFiles(protectedSite, job, '/release');
  assert.doesNotMatch(JSON.stringify(files), /hunter2/u);
  const jobSite = folder.open(String(files['/etc/colonnade/jobs/backup/colonnade.yaml']));
  assert.deepEqual(jobSite.config.root_key?.recovery, [RECIPIENT]);
});

test('before the first night, doctor asks only for what no schedule will do', async (t) => {
  const listWarnings = async (config: string) => {
    const findings = await checkBackups((await createFolder(t)).open(config), Promise.resolve([]));
    return findings.filter(({ ok, warning }) => !ok || warning).map(({ check }) => check);
  };
  assert.deepEqual(await listWarnings('hosts: [a]'), []);
  assert.deepEqual(await listWarnings('kubernetes: pillars\nurl: https://a.example\nimage: colonnade'), []);
  assert.deepEqual(await listWarnings('hosts: [a, b, c]\ninstances: {crypto-kms: [c]}'), ['proven backup']);
  assert.deepEqual(await listWarnings('hosts: [a]\nimage: colonnade'), ['backup', 'proven backup']);
});

test('send must mention BACKUP or run a script, except in a restore', async (t) => {
  const folder = await createFolder(t);
  const open = (send: string) => {
    const backup = JSON.stringify({ to: [RECIPIENT], send });
    return folder.open(`hosts: [a]\nbackup: ${backup}`);
  };
  const refused = [
    's3://bucket/colonnade',
    'rclone lsd vault:colonnade',
    '/usr/bin/rclone --config files/backup/rclone.conf lsd vault:',
    'vault:backups/colonnade',
    'cp "$BACKUPS" /mnt',
    "sh -c 'rclone lsd vault:a/b'",
    'true',
  ];
  for (const send of refused) {
    assert.throws(
      () => checkJobCommandSyntax(open(send)),
      /backup\.send neither mentions \$BACKUP nor runs a script/u,
      send,
    );
    warnAboutJobCommandSyntax(open(send));
  }
  assert.equal(folder.notes.length, refused.length);
  for (const send of [
    SEND,
    'cp $\u007bBACKUP} /mnt',
    'files/backup/send',
    '"/usr/local/bin/upload" --quiet',
    'sh -e files/backup/send',
    'cd /opt && REGION=eu timeout 1h ./upload',
    'sudo -u archive /opt/upload',
    'python3 upload.py',
    '. files/backup/send',
    'upload.sh',
  ])
    checkJobCommandSyntax(open(send));
});

test('Kubernetes gets the CronJob without being asked, and an evicted pod is replaced', async (t) => {
  const folder = await createFolder(t);
  folder.write('kubernetes: pillars\nsize: small\nurl: https://pillars.example\nimage: colonnade');
  const { spec } = parseAllDocuments(folder.read('gitops/backup-job.yaml')).at(-1)?.toJS() ?? {};
  assert.equal(spec?.schedule, '0 3 * * *');
  assert.deepEqual(spec.jobTemplate.spec.podFailurePolicy?.rules, [
    { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] },
  ]);
  assert.equal(spec.jobTemplate.spec.template.spec.restartPolicy, 'Never');
  assert.match(folder.read('gitops/backup-job.yaml'), /argocd\.argoproj\.io\/ignore-healthcheck: "true"/u);
});

test('containers get no timers until their hosts are inspected, and the operator is told what to schedule', async (t) => {
  const folder = await createFolder(t);
  folder.write(`hosts: [a]\nimage: colonnade\n${JOBS}`);
  assert.deepEqual(folder.list('a/etc/{systemd,colonnade/jobs}/**'), []);
  assert.match(folder.notes.join('\n'), /"colonnade backup run".*\n.*"colonnade deploy notify"/u);
  folder.notes.length = 0;
  folder.write('hosts: [a]\nimage: colonnade');
  assert.match(folder.notes.join('\n'), /back themselves up only if.*"colonnade backup run"/u);
});

test('the jobs add nothing to the parts, and removing their keys removes their files', async (t) => {
  const folder = await createFolder(t);
  const settings = JOBS.slice(JOBS.indexOf('settings'));
  folder.write(`hosts: [a]\n${settings}`);
  const names = folder.list('**');
  const parts = folder.read('a/etc/colonnade/*/*');
  folder.write(`hosts: [a]\n${JOBS}`);
  assert.equal(folder.list('**/*.timer').length, 3);
  assert.equal(folder.read('a/etc/colonnade/*/*'), parts);
  folder.write(`hosts: [a]\n${settings}`);
  assert.deepEqual(folder.list('**'), names);
});

test('the jobs on other hosts know that they are a rehearsal', async (t) => {
  const folder = await createFolder(t);
  const listRehearsals = (host: string) => {
    folder.write(`hosts: [${host}]\n${JOBS}`);
    return ['backup', 'notify'].filter((job) => isRehearsal(folder.openJob(host, job)));
  };
  assert.deepEqual([listRehearsals('a'), listRehearsals('b')], [[], ['backup', 'notify']]);
});
