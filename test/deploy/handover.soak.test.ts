import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey } from '@colonnade/test-support/protectors';
import { waitFor } from '@colonnade/test-support/wait-for';
import { stringify } from 'yaml';
import { type SimulatedHost, startHosts } from './hosts.ts';
import { createOperator } from './operator.ts';
import { LONG_WAIT, skipWithoutSite } from './site.ts';

const WITH_KEY = '--recovery-key ../key';
const COPY = '/etc/colonnade/operator-folder.tar.age';
const HEARTBEATS = '/var/tmp/heartbeats';
const HEARTBEAT_PORT = 18_080;

test('a scheduled backup hands an installation to a second operator, and restores it as a rehearsal', {
  skip: (await skipWithoutSite()) || skipWithoutPrograms('age'),
  timeout: 2_700_000,
}, async (t) => {
  await using operator = await createOperator();
  await using hosts = await startHosts(3, [], [], 1);
  const [production, spare] = hosts.all;
  const ssh = `ssh ${hosts.ssh.join(' ')}`;
  const run = (folder: string, line: string) =>
    operator.run(`mkdir -p ${folder}; cd ${folder}; [ ! -e cli.env ] || . ./cli.env; exec 2>&1\n${line}`);
  const runBackupJob = (host: SimulatedHost) =>
    host.sh('systemctl start colonnade-backup || { journalctl -u colonnade-backup -n 30 >&2; exit 1; }');
  const listCopy = (host: SimulatedHost) =>
    operator.run(`${ssh} ${host.address} cat ${COPY} | age -d -i key | tar -t`);
  const config = {
    hosts: [production.address],
    ssh: hosts.ssh,
    backup: {
      at: 'weekly',
      to: [await createRecoveryKey(operator.resolvePath('key'))],
      send: 'mkdir -p /srv/sent; cp "$BACKUP" /srv/sent',
    },
  };
  const writeConfig = async (folder: string, overrides: object = {}) => {
    await run(folder, 'true');
    await writeFile(operator.resolvePath(`${folder}/colonnade.yaml`), stringify({ ...config, ...overrides }));
  };
  await writeConfig('ann');
  const output = await run(
    'ann',
    `colonnade deploy apply ${WITH_KEY}; . ./cli.env; colonnade deploy master salt-east
printf first | colonnade pillar create password --root --secret`,
  );
  assert.doesNotMatch(output, /encrypted copy|rehearsal/u);
  await runBackupJob(production);
  await operator.run(`${ssh} ${production.address} 'cat /srv/sent/*' >backup.tar.age`);

  await t.test('the file passes a drill in an empty folder', async () => {
    assert.match(
      await run('empty', `colonnade backup drill ../backup.tar.age ${WITH_KEY}`),
      /decrypted\s+[1-9]/u,
    );
    assert.equal(await run('empty', 'ls -A'), '');
  });

  await t.test('a second operator gets the folder, and the first keeps working', async () => {
    const readCopy = () => production.sh(`sha256sum ${COPY}`);
    const before = await readCopy();
    await run('bob', `colonnade deploy recover ../backup.tar.age ${WITH_KEY}`);
    assert.match(await run('bob', 'colonnade pillar reveal password --root'), /first/u);
    const notes = await run('bob', 'colonnade deploy apply');
    assert.match(notes, /nothing to change on the hosts/u);
    assert.doesNotMatch(notes, /encrypted copy|out of date/u);
    assert.equal(await readCopy(), before);
    assert.equal(
      await run('ann', 'colonnade backup create plain >/dev/null 2>&1; ls plain | grep operator || true'),
      '',
    );
  });

  await t.test('a stale folder does not replace the copy until it has caught up', async () => {
    assert.doesNotMatch(
      await run('bob', 'colonnade deploy master salt-east --installer join'),
      /encrypted copy/u,
    );
    assert.match(await listCopy(production), /salt-east\/inventory-token/u);
    assert.match(await run('ann', 'colonnade deploy apply'), /was not updated.*inventory-token.*\/bob at /u);
    assert.match(await listCopy(production), /salt-east\/inventory-token/u);
    await run('ann', `colonnade deploy recover ${WITH_KEY}`);
    assert.doesNotMatch(await run('ann', 'colonnade deploy master salt-west'), /encrypted copy/u);
    assert.match(await listCopy(production), /salt-east\/inventory-token[\s\S]*salt-west\/token/u);
  });

  await t.test('a stale folder cannot leave backups that no single key restores', async () => {
    const backup = { ...config.backup, to: [await createRecoveryKey(operator.resolvePath('new-key'))] };
    await run('bob', `colonnade deploy recover ${WITH_KEY}`);
    await writeConfig('bob', { backup });
    await run('bob', 'echo note >secrets/note; colonnade deploy apply --recovery-key ../new-key');
    await assert.rejects(
      run('ann', 'colonnade deploy apply'),
      /nothing was changed: the backups are encrypted to age1\w+, .*\/bob at /u,
    );
    await runBackupJob(production);
    assert.match(
      await run('ann', `colonnade deploy apply --yes ${WITH_KEY}`),
      /was not updated.*secrets\/note/u,
    );
    await assert.rejects(runBackupJob(production), /no single key could restore/u);
  });

  await t.test('a rehearsal sends nothing until it is confirmed', async () => {
    await production.destroy();
    await spare.boot();
    const notify = { command: 'cat', heartbeat: `http://127.0.0.1:${HEARTBEAT_PORT}/` };
    await writeConfig('rehearsal', { hosts: [spare.address], notify });
    const server = `require("http").createServer((_, response) => { require("fs").appendFileSync("${HEARTBEATS}", "beat"); response.end(); }).listen(${HEARTBEAT_PORT}, "127.0.0.1")`;
    await spare.sh(`: >${HEARTBEATS}; systemd-run --quiet node -e '${server}'`);
    const runJobs = async () => {
      await runBackupJob(spare);
      await spare.sh('systemctl start colonnade-notify');
      return await spare.sh(`cat ${HEARTBEATS}; [ ! -e /srv/sent ] || ls /srv/sent`);
    };
    const notes = await run('rehearsal', `colonnade backup restore ../backup.tar.age ${WITH_KEY}`);
    assert.match(notes, /this is a rehearsal/u);
    assert.doesNotMatch(notes, /encrypted copy|gets no pillars|may get no pillars/u);
    const reveal = () => run('rehearsal', 'colonnade pillar reveal password --root');
    assert.match(await waitFor('the secret', reveal, LONG_WAIT), /first/u);
    assert.equal(await runJobs(), '');
    assert.doesNotMatch(await run('rehearsal', 'colonnade deploy apply --production'), /is a rehearsal/u);
    assert.match(await runJobs(), /^(?:beat)+colonnade-.*\.tar\.age$/mu);
  });
});
