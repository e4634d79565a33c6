import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { restoreStream } from '../../packages/deploy/src/backup/streams.ts';
import { type LoadResult, startBusyHost } from './busy-host.ts';
import { LONG_WAIT, skipWithoutSite } from './site.ts';

const AUDIT_DIR = '/var/lib/colonnade/audit-sink';
const LIST_PIDS = "systemctl show -p MainPID 'colonnade-*.service' | sort";
/** Fails like a full disk, once the estate and the streams are copied. */
const FAILING_SSH = `#!/bin/sh
case "$*" in *'node -'*) echo >>calls; [ "$(wc -l <calls)" = 1 ] || { echo 'No space left on device' >&2; exit 1; };; esac
PATH=\${PATH#*:} ssh "$@"`;
/** Holds a backup up before it copies the estate. */
const OVERLAPPING_SSH = `#!/bin/sh
case "$*" in *'node -'*) touch is-copying; until [ -e may-go-on ]; do sleep 0.1; done;; esac
PATH=\${PATH#*:} exec ssh "$@"`;

/** Lists the pillars in a backup's estate, and those whose creation is in its outbox or among its events. */
async function readPillarIds(dir: string) {
  await using server = await startTestNats({ configText: 'jetstream { max_file_store: 1T }' });
  const nats = await connect({ servers: server.url });
  const count = await restoreStream(nats, 'EVENTS', dir, true);
  const { streams } = await jetstreamManager(nats);
  const published: string[] = [];
  for (let seq = 1; seq <= count; seq += 1) {
    const event = (await streams.getMessage('EVENTS', { seq }))?.json<{ type: string; subject: string }>();
    if (event?.type === 'colonnade.pillar.created.v1') published.push(event.subject);
  }
  await nats.close();
  using estate = new DatabaseSync(`file:${dir}/estate.db?immutable=1`, { readOnly: true });
  const select = (sql: string) =>
    estate
      .prepare(sql)
      .all()
      .map(({ id }) => String(id));
  const unpublished = select("SELECT subject AS id FROM outbox WHERE type = 'pillar.created'");
  return {
    stored: new Set(select('SELECT pid AS id FROM pillars')),
    announced: new Set([...published, ...unpublished].map((subject) => subject.replace('/pillars/', ''))),
    unpublishedCount: unpublished.length,
  };
}

test('a busy host is backed up without anyone noticing', {
  skip: await skipWithoutSite(),
  timeout: 1_800_000,
}, async (t) => {
  const audit = { AUDIT_LOG_MAXSIZE: '1', AUDIT_ANCHOR_MS: '500' };
  await using site = await startBusyHost({
    settings: { 'audit-sink': audit },
    sign_in: { teams: { web: { collections: ['web'] } } },
  });
  const { operator, host, callApi } = site;
  const readProblems = async () => JSON.stringify(JSON.parse(await callApi('/health')).problems);
  const backups: string[] = [];
  let load: LoadResult;
  const post = async (route: string, body: object, headers?: object) =>
    JSON.parse(await callApi(route, JSON.stringify(body), headers));
  await post('/collections', { id: 'web', name: 'web' });
  const secret = { name: 'key', value: 'own', is_secret: true };
  const teamSecret = await post('/pillars', { tgt_type: 'collection', collection_id: 'web', ...secret });
  const rootSecret = await post('/pillars', { tgt_type: 'root', ...secret });
  const member = await post('/tokens', { sub: 'ann', team_roles: [{ role: 'secret-reader', team: 'web' }] });

  await t.test('no request fails, health has no problem, and no service restarts', async () => {
    await operator.run("colonnade service create shop; colonnade subscription set shop 'pillar.*'");
    const pids = await host.sh(LIST_PIDS);
    const hasRotated = async () => /audit-.*\.log/u.test(await host.sh(`ls ${AUDIT_DIR}`));
    load = await site.runUnderLoad(async () => {
      while (backups.length < 2 || !(await hasRotated())) {
        backups.push(`busy-${backups.length}`);
        assert.doesNotMatch(
          await operator.run(`colonnade backup create ${backups.at(-1)} 2>&1`),
          /warning|could not/u,
        );
      }
    });
    t.diagnostic(`${backups.length} backups during ${load.writes.length} writes`);
    assert.deepEqual(Object.values(load.failures).flat(), []);
    assert.equal(await host.sh(LIST_PIDS), pids);
  });

  await t.test('each backup has every earlier write, and exactly the events of its estate', async () => {
    let unpublishedCount = 0;
    for (const dir of backups.map(operator.resolvePath)) {
      const { created_at } = JSON.parse(await readFile(`${dir}/backup.json`, 'utf8'));
      const ids = await readPillarIds(dir);
      assert.deepEqual(ids.announced, ids.stored);
      assert.deepEqual(
        load.writes.filter(({ pid, endMs }) => endMs < Date.parse(created_at) && !ids.stored.has(pid)),
        [],
      );
      unpublishedCount += ids.unpublishedCount;
    }
    assert.ok(unpublishedCount > 0, 'no write fell between the copies of the events and the estate');
  });

  await t.test("they pass a drill, and another operator's doctor knows", async () => {
    await operator.run(`mkdir other; cp -r colonnade.yaml secrets other; rm other/secrets/last-*
colonnade backup drill ${backups[0]}; colonnade backup drill ${backups.at(-1)}`);
    const time = await readFile(operator.resolvePath('secrets/last-proven-backup'), 'utf8');
    const { stdout } = await operator.attempt('colonnade doctor --file other/colonnade.yaml');
    assert.equal(
      stdout.match(new RegExp(`^ok +(proven )?backup +the last one is from ${time.trim()}`, 'gmu'))?.length,
      2,
      stdout,
    );
  });

  await t.test('a second backup waits while one runs', async () => {
    await operator.run(`mkdir slow; cat >slow/ssh <<'END'\n${OVERLAPPING_SSH}\nEND\nchmod +x slow/ssh`);
    const first = operator.run('PATH=$PWD/slow:$PATH; colonnade backup create first');
    try {
      await waitFor('the first backup', () => existsSync(operator.resolvePath('is-copying')), LONG_WAIT);
      await operator.run(`colonnade backup create second >second.log 2>&1 & pid=$!
until grep -q 'waiting for a backup' second.log; do kill -0 $pid; sleep 0.2; done
touch may-go-on; wait $pid`);
    } finally {
      await operator.run('touch may-go-on');
      await first;
    }
    assert.equal(await readProblems(), '[]');
  });

  await t.test(
    'a failure is a problem at once, and the next run into the same folder clears it',
    async () => {
      await operator.assertRefused(
        `mkdir path; cat >path/ssh <<'END'\n${FAILING_SSH}\nEND\nchmod +x path/ssh; PATH=$PWD/path:$PATH; colonnade backup create again`,
        /No space left/u,
      );
      await waitFor('the problem', async () =>
        /last backup failed.*No space left/u.test(await readProblems()),
      );
      await operator.run('colonnade backup create again');
      await waitFor('no problem', async () => (await readProblems()) === '[]');
    },
  );

  await t.test(
    'after a restore, every change has had its hook and its audit record, and work goes on',
    async () => {
      const backup = String(backups.at(-1));
      const { stored } = await readPillarIds(operator.resolvePath(backup));
      const since = Math.floor(Date.now() / 1000);
      await operator.run(`colonnade backup restore ${backup} --replace --yes`);
      const { writes, failures } = await site.runUnderLoad(async () => {});
      assert.deepEqual(Object.values(failures).flat(), []);
      const pids = [...stored, ...writes.map(({ pid }) => pid)];
      const hookTimes = await site.readHookTimes();
      assert.deepEqual(
        pids.filter((pid) => !hookTimes.has(pid)),
        [],
      );
      const isAudited = async () => {
        const log = await host.sh(
          `cd ${AUDIT_DIR}; zcat -f audit*.log $(ls audit*.gz 2>/dev/null) | grep -o '"colonnade/location":"[^"]*' | sort -u`,
        );
        assert.deepEqual(
          pids.filter((pid) => !log.includes(pid)),
          [],
        );
        return true;
      };
      await waitFor('the audit records', isAudited, LONG_WAIT);
      const journal = await host.sh(`journalctl -u colonnade-hook-runner --since @${since}`);
      assert.doesNotMatch(journal, /standing by/u, "hook-runner waited for the backup's lease");
      // The generation that recompiles every minion records this cause.
      await host.sh("grep -aq 'a new state folder' /var/lib/colonnade/hook-runner/state/hooks.sqlite*");
      await operator.run('colonnade backup create restored; colonnade backup drill restored');
    },
  );

  await t.test("a team's restored token reveals its own secret, and no other", async () => {
    const reveal = (pid: string) =>
      post(`/pillars/${pid}/reveal`, {}, { authorization: `Bearer ${member.token}` });
    assert.equal((await reveal(teamSecret.pid)).value, 'own');
    await assert.rejects(reveal(rootSecret.pid), /403/u);
  });
});
