import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPERATIONS } from '@colonnade/contracts';
import { COMMANDS } from '../src/index.ts';

/** By which command an operation is asked where that is more than one request; the others name theirs themselves. */
const COMMAND_OF: Readonly<Record<string, string>> = {
  'POST /pillars/:pid/replace': 'pillar replace',
  'GET /pillars/:pid/versions': 'history',
  'GET /pillars/:pid/versions/:tick': 'history',
  'POST /scopes/restore': 'scope restore',
  'POST /pillars/list': 'pillar list',
  'POST /pillars/search': 'pillar search',
  'POST /import': 'import',
  'GET /export': 'export',
  'POST /masters': 'master create',
  'PUT /masters/:id': 'master set',
  'GET /tasks/templates/:tpl_id': 'template get',
  'PUT /tasks/templates/:tpl_id': 'template set',
  'GET /tasks/template/:tpl_id/with-defaults': 'template get',
  'GET /tasks/template/:tpl_id/defaults': 'template defaults',
  'PUT /tasks/template/:tpl_id/defaults': 'template defaults',
  'POST /tasks': 'task create',
  'GET /keys/:name/rewrap': 'key rewrap',
  'POST /keys/:name/rewrap': 'key rewrap',
  'GET /changes': 'changes',
  'GET /explain': 'explain',
  'POST /explain/preview': 'explain',
  'GET /hooks': 'hooks list',
  'POST /hooks/:event/run': 'hooks run',
};

const WORKLOAD = 'asked by what runs, with the identity of a task, a master or a service: never by a person';

/** Operations that no command asks, and why. */
const WITHOUT: Readonly<Record<string, string>> = {
  'POST /events': WORKLOAD,
  'GET /identity': WORKLOAD,
  'POST /identity/renew': WORKLOAD,
  'POST /identity/enrol': 'asked by a host, with the token of "master enrol" or "service enrol"',
  'GET /identity/pillars': WORKLOAD,
  'GET /identity/minions': WORKLOAD,
  'GET /identity/minions/:id/pillars': WORKLOAD,
};

test('every operation of the API is asked by a command, or is no operator’s', () => {
  const named = COMMANDS.flatMap(({ calls }) => (calls === undefined ? [] : [calls]));
  const asked = [...named, ...Object.keys(COMMAND_OF), ...Object.keys(WITHOUT)];
  assert.deepEqual(asked.sort(), OPERATIONS.map(({ name }) => name).sort());
  const commands = new Set(COMMANDS.map(({ path }) => path.join(' ')));
  for (const [name, command] of Object.entries(COMMAND_OF)) assert.ok(commands.has(command), name);
});
