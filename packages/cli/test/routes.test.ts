import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPERATIONS } from '@colonnade/contracts';
import { COMMANDS } from '../src/index.ts';

/** By which command an operation is asked where that is more than one request; the others name theirs themselves. */
const COMMAND_OF: Readonly<Record<string, string>> = {
  'POST /pillars/:pid/replace': 'pillar replace',
  'POST /pillars/:pid/restore': 'pillar restore',
  'GET /pillars/:pid/versions': 'history',
  'GET /pillars/:pid/versions/:tick': 'history',
  'POST /scopes/restore': 'scope restore',
  'POST /pillars/list': 'pillar list',
  'POST /pillars/search': 'pillar search',
  'POST /import': 'import',
  'GET /export': 'export',
  'GET /minions': 'minion list',
  'GET /masters/:master/minions': 'minion list',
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
  'GET /services/:id/dead-letters': 'events dead',
  'GET /changes': 'changes',
  'GET /explain': 'explain',
  'POST /explain/preview': 'explain',
  'GET /masters/:master/minions/:id/policies': 'minion compliance',
  'GET /hooks': 'hooks list',
  'POST /hooks/:event/run': 'hooks run',
};

const WORKLOAD = 'asked by what runs, with the identity of a task, a master or a service: never by a person';

/** Operations that no command asks, and why. */
const WITHOUT: Readonly<Record<string, string>> = {
  'POST /events': WORKLOAD,
  'POST /events/next': WORKLOAD,
  'POST /events/ack': WORKLOAD,
  'POST /identity/token': WORKLOAD,
  'GET /identity': WORKLOAD,
  'POST /identity/renew': WORKLOAD,
  'POST /identity/enrol': 'asked by a host, with the token of "master enrol" or "service enrol"',
  'GET /identity/pillars': WORKLOAD,
  'GET /identity/tasks': WORKLOAD,
  'GET /identity/minions': WORKLOAD,
  'POST /shared-files': WORKLOAD,
  'PUT /shared-files/:id/pieces/:index': WORKLOAD,
  'POST /shared-files/:id/finish': WORKLOAD,
  'POST /shared-files/open': WORKLOAD,
  'GET /shared-files/:id/pieces/:index': WORKLOAD,
  'GET /identity/minions/:id/pillars': WORKLOAD,
};

test('every operation of the API is asked by a command, or is no operator’s', () => {
  const named = COMMANDS.flatMap(({ calls }) => (calls === undefined ? [] : [calls]));
  const asked = [...named, ...Object.keys(COMMAND_OF), ...Object.keys(WITHOUT)];
  assert.deepEqual(asked.sort(), OPERATIONS.map(({ name }) => name).sort());
  const commands = new Set(COMMANDS.map(({ path }) => path.join(' ')));
  for (const [name, command] of Object.entries(COMMAND_OF)) assert.ok(commands.has(command), name);
});
