import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS, schemaRef } from '@colonnade/contracts';
import { schemaChecker } from '../../../../test/support/api-documents.ts';
import { buildOpenApi } from './build.ts';
import { type ApiDocument, findSchema } from './places.ts';

const document = buildOpenApi() as ApiDocument;
const named = new Map(Object.entries(document.components.schemas));
const at = (place: string) => findSchema(document, named, place) ?? assert.fail(place);
const check = schemaChecker(document);
const assertFits = (name: string, value: unknown) => check(['components', 'schemas', name], value);

test('reads, writes and lists of a record share its name', () => {
  const places = {
    Pillar: ['POST /pillars', 'GET /pillars/:pid', 'POST /pillars/:pid/restore', 'PillarPage > items'],
    Minion: ['PUT /masters/:master/minions/:id', 'GET /masters/:master/minions/:id', 'MinionPage > items'],
    MinionPage: ['GET /minions', 'GET /masters/:master/minions'],
    Task: ['POST /tasks/:task_id/state', 'TaskPage > items'],
    Event: ['Delivery > event', 'DeadLetter > event', 'StoredEvent > event'],
    Rule: ['PUT /collections/:id/rule body', 'RuleNot > not', 'RuleAll > all'],
  };
  for (const [name, some] of Object.entries(places))
    for (const place of some) assert.deepEqual(at(place), schemaRef(name), place);
});

test('every reference has a schema, and every schema is used', () => {
  const used = JSON.stringify(document).match(/(?<=#\/components\/schemas\/)\w+/gu);
  assert.deepEqual(new Set(used), new Set(named.keys()));
});

test('integers have the bounds that the server enforces', () => {
  assertFits('EventPoll', { wait_s: 30, limit: LIMITS.eventsPerRequest });
  for (const poll of [{ wait_s: 60 }, { limit: 1000 }, { limit: 0 }])
    assert.throws(() => assertFits('EventPoll', poll), /must be [<>]=/u);
  assert.deepEqual(at('GET /tasks ?limit'), { type: 'integer', minimum: 1, maximum: LIMITS.pageRows });
});

test("times have a format, but a generation's ID doesn't, because clients would rewrite it", () => {
  for (const place of ['Pillar > created_at', 'Task > ended_at', 'Event > time', 'GET /events ?since'])
    assert.partialDeepStrictEqual(at(place), { format: 'date-time' }, place);
  for (const place of ['Generation > id', 'GenerationProgress > last'])
    assert.ok(!('format' in at(place)), place);
});

test('the result of a publish is either for one event or for a batch', () => {
  const one = { id: 'a', duplicate: false };
  assertFits('PublishResult', one);
  assertFits('PublishResult', { items: [one] });
  assert.throws(() => assertFits('PublishResult', { id: 'a' }), /duplicate/u);
});
