import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS, schemaRef } from '@colonnade/contracts';
import { createSchemaChecker } from '@colonnade/test-support/api-documents';
import { buildOpenApi } from './build.ts';
import { type ApiDocument, findSchema } from './find-schema.ts';

const document = buildOpenApi() as ApiDocument;
const namedSchemas = new Map(Object.entries(document.components.schemas));
const getSchema = (location: string) => findSchema(document, namedSchemas, location) ?? assert.fail(location);
const check = createSchemaChecker(document);
const assertValid = (name: string, value: unknown) => check(['components', 'schemas', name], value);

test('reads, writes and lists of a record share its name', () => {
  const locationsByName = {
    Pillar: ['POST /pillars', 'GET /pillars/:pid', 'POST /pillars/:pid/restore', 'PillarPage > items'],
    Minion: ['PUT /masters/:master/minions/:id', 'GET /masters/:master/minions/:id', 'MinionPage > items'],
    MinionPage: ['GET /minions', 'GET /masters/:master/minions'],
    Task: ['POST /tasks/:task_id/state', 'TaskPage > items'],
    Event: ['Delivery > event', 'DeadLetter > event', 'StoredEvent > event'],
    Rule: ['PUT /collections/:id/rule body', 'RuleNot > not', 'RuleAll > all'],
  };
  for (const [name, locations] of Object.entries(locationsByName))
    for (const location of locations) assert.deepEqual(getSchema(location), schemaRef(name), location);
});

test('every reference has a schema, and every schema is used', () => {
  const usedNames = JSON.stringify(document).match(/(?<=#\/components\/schemas\/)\w+/gu);
  assert.deepEqual(new Set(usedNames), new Set(namedSchemas.keys()));
});

test('integers have the bounds that the server enforces', () => {
  assertValid('EventPoll', { wait_s: 30, limit: LIMITS.eventsPerRequest });
  for (const poll of [{ wait_s: 60 }, { limit: 1000 }, { limit: 0 }])
    assert.throws(() => assertValid('EventPoll', poll), /must be [<>]=/u);
  assert.deepEqual(getSchema('GET /tasks ?limit'), { type: 'integer', minimum: 1, maximum: LIMITS.pageRows });
});

test("times have a format, but a generation's ID doesn't, because clients would rewrite it", () => {
  for (const location of ['Pillar > created_at', 'Task > ended_at', 'Event > time', 'GET /events ?since'])
    assert.partialDeepStrictEqual(getSchema(location), { format: 'date-time' }, location);
  for (const location of ['Generation > id', 'GenerationProgress > last'])
    assert.ok(!('format' in getSchema(location)), location);
});

test('the result of a publish is either for one event or for a batch', () => {
  const publishedEvent = { id: 'a', duplicate: false };
  assertValid('PublishResult', publishedEvent);
  assertValid('PublishResult', { items: [publishedEvent] });
  assert.throws(() => assertValid('PublishResult', { id: 'a' }), /duplicate/u);
});
