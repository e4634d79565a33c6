// During an upgrade, the previous release calls today's services, and decodes their replies strictly.
import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { createBusRoute } from '@colonnade/bus';
import * as current from '@colonnade/contracts';
import { handleWithRetiredFlags } from '@colonnade/contracts/handover';
import { prepareSink, publishMany } from '@colonnade/test-support/audit/sink';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { NatsConnection } from '@nats-io/transport-node';

const release = await installRelease(LAST_RELEASE);
const previous: typeof current = await import(path.join(release, 'packages/contracts/src/index.ts'));

/** Sends a request as the previous release does. Its schemas check both the request and the reply. */
async function callAsPrevious<E extends current.Endpoint>(
  connection: NatsConnection,
  endpoint: E,
  request: object,
) {
  const payload = previous.encodeOrdered(endpoint.request, request);
  const reply = await connection.request(endpoint.subject, payload, { timeout: 30_000 });
  assert.equal(reply.headers?.get('Nats-Service-Error') ?? '', '', reply.string());
  return previous.decode<E['response']>(endpoint.response, reply.data);
}

test('the previous pillar-api gets the audit fields that it asks for, and can relay the entries', async () => {
  await using sink = await prepareSink();
  await sink.start();
  await publishMany(sink.publisher, 'read', 1);
  await using connection = await sink.bus.connectRaw('pillar-api');
  const firstPage = {
    limit: 5,
    with_position: true,
    with_reach: true,
    with_missing: true,
    with_coverage: true,
  };
  const search = async (flags: object) =>
    (await callAsPrevious(connection, previous.auditSearch, { ...firstPage, ...flags })).items[0];
  const entry = await waitFor('the record', () => search({}));
  previous.encode(previous.zAuditEntry, entry);
  assert.equal(entry.notes, undefined);
  const detailed = await search({
    with_notes: true,
    with_outcome: true,
    with_cluster: true,
    with_revealed: true,
  });
  assert.ok(detailed?.notes && detailed.facts);
  previous.encode(previous.zAuditEntry, detailed);
  assert.equal((await search({ with_pillarenv: true }))?.pillarenv, '');

  const { items } = await sink.publisher.request(
    current.auditSearch,
    { limit: 5 },
    current.startCall(30_000),
  );
  assert.deepEqual(items, [{ ...detailed, pillarenv: '' }]);
});

test('the previous pillar-api gets neither the secrets of a lookup nor the start of the kept lookups', async () => {
  const entry = { audit_id: 'a', secrets: [{ name: 'db' }], merge: { clock: 1 }, token_id: 't' };
  const reply = { items: [entry], coverage: { kept_since: 'then', lookups_since: 'later' } };
  assert.deepEqual(
    await handleWithRetiredFlags(current.auditSearch.subject, { with_position: true }, async () => reply),
    { items: [{ audit_id: 'a' }], coverage: { kept_since: 'then' } },
  );
});

test("the previous release ignores a keyring's undone destructions", () => {
  const fields = {
    installation: 'a',
    has_store: true,
    keys: [],
    former_ids: [],
    undone_destructions_ms: [1],
  };
  for (const schema of [previous.kmsDescribeInstallation.response, previous.zStreamsMark])
    assert.equal(previous.decode(schema, JSON.stringify(fields)).installation, 'a');
});

test('only the retired flags are dropped from a request', async () => {
  await using nats = await startRealBus();
  const runner = await nats.connectAs('hook-runner');
  await using _served = await runner.serve({ name: 'hook-runner', version: '0.8.0', description: 'test' }, [
    createBusRoute(current.hooksList, async () => ({ events: [] })),
  ]);
  const connection = await nats.connectRaw('pillar-api');
  assert.deepEqual(await callAsPrevious(connection, previous.hooksList, { patterns: true }), { events: [] });
  for (const field of ['explained', 'later']) {
    const reply = await connection.request(current.hooksList.subject, `{"${field}":true}`, {
      timeout: 30_000,
    });
    assert.match(reply.string(), new RegExp(`bad_request.*unknown field .*${field}`, 'u'));
  }
});

/** Lists the paths of all fields, and the values of all enumerations, in a schema. */
function listFields(node: unknown, prefix = ''): string[] {
  if (typeof node !== 'object' || node === null) return [];
  const { properties = {}, enum: values = [], items, anyOf = [], oneOf = [] } = node as Record<string, never>;
  return [
    ...Object.entries(properties).flatMap(([name, child]) => [
      `${prefix}.${name}`,
      ...listFields(child, `${prefix}.${name}`),
    ]),
    ...values.map((value) => `${prefix}=${value}`),
    ...[items, ...anyOf, ...oneOf].flatMap((child) => listFields(child, prefix)),
  ];
}

const listEndpoints = (contracts: object): current.Endpoint[] =>
  Object.values(contracts).filter((value) => value?.subject && value.request && value.response);

const NEW_FIELDS = new Map([
  // hook-runner sends this field by itself, and repeats it until a new pillar-api accepts it.
  [current.estateRecordGenerationVerdicts.subject, ['.has_veto_hook']],
  // If these are refused, hook-runner asks for the whole scope.
  [current.estateListAffectedMinions.subject, ['.touched.collection', '.touched.changes']],
  // Mergers add these once the store is migrated.
  [current.mergerCompile.subject, ['.items.result.provenance']],
  [current.hooksGetAcceptedPillar.subject, ['.provenance']],
  // A merger sends the first two once the store is migrated, and repeats the third until a new pillar-api accepts it.
  // The previous pillar-api ignores the last, which comes with every report of a master's setup.
  [
    current.estateRecordRequestOutcomes.subject,
    ['.uses', '.seen_use_count', '.uses_lost_ms_ago', '.status.setup.redis'],
  ],
  // The handover removes these from its replies to the previous pillar-api.
  [
    current.auditSearch.subject,
    ['.items.secrets', '.items.merge', '.items.token_id', '.coverage.lookups_since'],
  ],
  [
    current.auditSearchLogCopy.subject,
    ['.items.secrets', '.items.merge', '.items.token_id', '.coverage.lookups_since'],
  ],
  // The previous release ignores this one.
  [current.kmsDescribeInstallation.subject, ['.undone_destructions_ms']],
  // Only a new pillar-api asks for these.
  [current.hooksHistory.subject, ['.runs.results.stdout', '.runs.can_retry']],
  [current.kmsJwks.subject, ['.revoked', '.reading_keys']],
  [current.hooksRequestGeneration.subject, ['.stranded']],
  [current.mergerExplain.subject, ['.omitted_lookups']],
  [current.hooksGetMinionPolicyStatus.subject, ['.sources']],
]);

test('every call that spans both releases has the same fields in both', async () => {
  const describe = (schema: current.Endpoint['request']) =>
    new Set(listFields(schema.toJSONSchema({ io: 'input', unrepresentable: 'any' })));
  const endpoints = new Map(listEndpoints(current).map((endpoint) => [endpoint.subject, endpoint]));
  assert.ok(endpoints.size > 50);
  for (const old of listEndpoints(previous)) {
    const { subject, server, request, response } = endpoints.get(old.subject) ?? assert.fail(old.subject);
    // pillar-api is upgraded last, so only its old process gets requests from new ones.
    const [sent, read] = server === 'pillar-api' ? [request, old.request] : [response, old.response];
    const added = [...describe(sent).difference(describe(read))];
    // A field within a new one is new too.
    const outermost = added.filter((field) => !added.some((other) => field.startsWith(`${other}.`)));
    assert.deepEqual(outermost, NEW_FIELDS.get(subject) ?? [], subject);
    const removed = [...describe(old.request).difference(describe(request))].map((field) => field.slice(1));
    const flags = Object.fromEntries(removed.map((field) => [field, true]));
    await handleWithRetiredFlags(subject, flags, async (accepted) => {
      assert.deepEqual(accepted, {}, subject);
      return { items: [] };
    });
  }
  assert.deepEqual(current.ERROR_CODES, previous.ERROR_CODES);
});
