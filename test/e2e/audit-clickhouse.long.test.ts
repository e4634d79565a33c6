import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import {
  buildAuditEvent,
  prepareSink,
  publish,
  publishList,
  readIds,
} from '@colonnade/test-support/audit/sink';
import { createBundledCli } from '@colonnade/test-support/cli/harness';
import { skipWithoutClickHouse, startClickHouse } from '@colonnade/test-support/clickhouse';
import { writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { waitFor } from '@colonnade/test-support/wait-for';

/** Reads the table and the query string that the manual gives for ClickHouse. */
async function readManualExample(): Promise<{ createTable: string; search: string }> {
  const page = await readFile(new URL('../../docs/security/audit.md', import.meta.url), 'utf8');
  return {
    createTable: /^CREATE TABLE audit [^`]+/mu.exec(page)?.[0] ?? assert.fail('no table'),
    search: /\?query=INSERT\S+/u.exec(page)?.[0] ?? assert.fail('no address'),
  };
}

test('ClickHouse gets a row for each record, from audit-sink and from a replay', {
  skip: skipWithoutClickHouse(),
}, async () => {
  await using clickhouse = await startClickHouse();
  await using sink = await prepareSink({ auditWebhook: true });
  await using cli = await createBundledCli();
  const { createTable, search } = await readManualExample();
  const config = await writeKubeconfig(sink.dir, { server: clickhouse.url + search }, clickhouse.login);
  const ids = ['e1', 'e2', 'e3', 'e4'];
  await publishList(
    sink.publisher,
    ids.slice(0, 3).map((id) => buildAuditEvent(id)),
  );
  await publish(sink.publisher, Buffer.from(JSON.stringify(buildAuditEvent('e4'), undefined, 2)));
  const expectedRows = ids.map((id) => `${id}\tget\t/pillars/${id}`);
  const readRows = () => clickhouse.query('SELECT auditID, verb, requestURI FROM audit ORDER BY auditID');
  const replay = (args: readonly string[], env: Record<string, string> = {}) =>
    cli.pipe(
      ['audit', 'replay', '--log', sink.logPath, '--webhook-config', config, '--tries', '1', ...args],
      { env },
    );
  await sink.start({
    AUDIT_WEBHOOK_CONFIG_FILE: config,
    AUDIT_WEBHOOK_FORMAT: 'ndjson',
    AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '100',
    AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '100',
  });

  // Both say why ClickHouse refuses the records.
  const missingTable = /Table default\.audit doesn't exist/u;
  await waitFor('the reason', () => missingTable.test(sink.logLines.join()), { limitMs: 30_000 });
  await waitFor('the log', async () => (await readIds(sink.logPath)).length === ids.length);
  assert.match((await replay(['--webhook-format', 'ndjson'])).stderr, missingTable);

  await clickhouse.query(createTable);
  await waitFor('the rows', async () => (await readRows()).length >= ids.length, { limitMs: 60_000 });
  assert.deepEqual(await readRows(), expectedRows);

  for (const [args, env] of [
    [[], { AUDIT_WEBHOOK_FORMAT: 'ndjson' }],
    [['--webhook-format', 'ndjson'], { AUDIT_WEBHOOK_FORMAT: 'splunk' }],
  ] as const) {
    await clickhouse.query('TRUNCATE TABLE audit');
    const { code, stderr } = await replay(args, env);
    assert.equal(code, 0, stderr);
    assert.deepEqual(await readRows(), expectedRows);
  }
  const invalid = await replay([], { AUDIT_WEBHOOK_FORMAT: 'xml' });
  assert.equal(invalid.code, 2);
  assert.match(invalid.stderr, /AUDIT_WEBHOOK_FORMAT: "xml" is not one of eventlist, ndjson, splunk/u);
});
