import type { OperationBody } from '@colonnade/api-client';
import { defineApiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { describeTask, formatTaskState } from '../descriptions/tasks.ts';
import { usageError } from '../errors.ts';
import { type MinionRef, resolveMinion } from '../find-master.ts';
import { assertCanCreateFiles, saveToken } from '../host/token-files.ts';
import { isTeamMember } from '../team-member.ts';
import {
  NAMED_VALUES_OPTIONS,
  printSavedSecretSummaries,
  readDocument,
  readNamedValues,
} from '../terminal/input.ts';
import { parseOptionalSeconds, toOptionalList } from '../terminal/option-values.ts';
import { formatValue, getAllFields, showResult } from '../terminal/results.ts';
import { printWriteSummary } from '../terminal/write-summary.ts';

/** The file's contents are cast to this type unchecked, because the API validates them. */
type IdentityBlock = OperationBody<'POST /tasks'>['identity'];

const args = { id: { help: 'task' } } as const;
/** The states that a user can report. */
const STATES = ['running', 'succeeded', 'failed', 'cancelled'] as const;

export const TASK_COMMANDS = [
  defineCommand({
    path: 'task create',
    group: 'give minions extra pillars for the duration of a job',
    summary: 'create a task with its pillars',
    args: { template: { help: 'task template' } },
    options: {
      minion: {
        value: 'ID',
        repeat: true,
        orArgument: true,
        help: 'a minion of the task, as MASTER/ID if several masters have it; repeatable',
      },
      collection: {
        value: 'ID',
        repeat: true,
        help: 'add the members of this collection and its descendants; repeatable',
      },
      ...NAMED_VALUES_OPTIONS,
      default: {
        value: 'NAME',
        repeat: true,
        help: 'use your saved default with this name, plain or secret; repeatable',
      },
      save: { value: 'DIR', help: 'write the task’s token to the file "token" in this folder (mode 0600)' },
      identity: {
        value: 'FILE',
        help: 'identity block in YAML or JSON, such as {file: true}; use "-" for stdin',
      },
      'save-as-defaults': { help: 'also save the values as your defaults' },
      'expires-in': {
        value: 'SPAN',
        help: 'how long minions get its pillars: seconds, or 90m, 8h, 7d (default: until it ends)',
      },
    },
    examples: [
      ['task create deploy --minion salt-east/shop-1.example --values values.yaml', 'for one minion'],
      ['task create deploy --collection shop --default version --secrets secrets.yaml', 'for a collection'],
    ],
    calls: ['POST /tasks'],
    async run(session, { args: { template }, options }) {
      const { minion, collection, save } = options;
      const minions: MinionRef[] = [];
      for (const minionText of minion) minions.push(await resolveMinion(session, minionText));
      const body = {
        tpl_id: template,
        pillars: await readNamedValues(session.out, options),
        minions: minions.length === 0 ? undefined : minions,
        collections: toOptionalList(collection),
        from_defaults: toOptionalList(options.default),
        save_as_defaults: options['save-as-defaults'] || undefined,
        identity:
          options.identity === undefined
            ? undefined
            : ((await readDocument(options.identity)) as IdentityBlock),
        expires_in_s: parseOptionalSeconds('expires-in', options['expires-in']),
      };
      const api = session.api();
      if (save !== undefined) await assertCanCreateFiles(save, ['token']);
      // The identity is for the task's runner, and must not appear on the screen.
      const {
        identity,
        identity_refused: identityRefusal,
        ...task
      } = await api.call('POST /tasks', { body });
      printSavedSecretSummaries(session.out, body.pillars);
      if (identity === null) {
        // A team's tasks never have one.
        const isExpected =
          save === undefined &&
          body.identity === undefined &&
          identityRefusal?.code === 'forbidden' &&
          (await isTeamMember(session));
        if (!isExpected)
          session.out.note(`the task has no identity: ${formatValue(identityRefusal?.detail)}`);
      } else if (save !== undefined) {
        await saveToken(session, save, identity.token);
      }
      const usage = `Its minions get its pillars with pillarenv=auto,${task.pillarenv}`;
      if (await printWriteSummary(session, task, [usage])) return;
      await showResult(session, task, getAllFields);
      if (!session.json)
        session.out.note(
          `its minions get these pillars on top of their own with pillarenv=auto,${task.pillarenv}`,
        );
    },
  }),
  defineApiCommand('task delete', {
    summary: 'delete a finished or expired task and its pillars',
    args,
    examples: [['task delete 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --yes', 'without asking']],
    confirmation: ({ id }) => `delete task ${id} with its pillars`,
    calls: 'DELETE /tasks/:task_id',
  }),
  defineApiCommand('task get', {
    summary: 'show a task and its pillars',
    args,
    examples: [['task get 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11', 'one task']],
    calls: 'GET /tasks/:task_id',
    describe: describeTask,
  }),
  defineApiCommand('task list', {
    summary: 'list tasks, oldest first',
    options: {
      state: { value: 'STATE', choices: ['created', ...STATES], help: 'only tasks in this state' },
      template: { value: 'ID', help: 'only tasks that use this template' },
    },
    examples: [
      ['task list', 'all of them'],
      ['task list --state running', 'the running tasks'],
    ],
    calls: 'GET /tasks',
    query: ({ options: { state, template } }) => ({ state, tpl_id: template }),
    columns: {
      ID: 'id',
      TEMPLATE: 'tpl_id',
      STATE: 'state',
      LIVE: 'live',
      BY: 'created_by',
      CREATED: 'created_at',
      ENDED: 'ended_at',
    },
    terminalColumns: {
      ID: 'id',
      TEMPLATE: 'tpl_id',
      STATE: formatTaskState,
      BY: 'created_by',
      CREATED: 'created_at',
      ENDED: 'ended_at',
    },
  }),
  defineApiCommand('task state', {
    summary: 'report that a task is running or has ended',
    args: { ...args, state: { help: 'running, succeeded, failed or cancelled' } },
    options: { 'if-match': { value: 'ETAG', help: 'change the task only if it still has this ETag' } },
    examples: [
      ['task state 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 running', 'the task has started'],
      ['task state 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 succeeded', 'its minions no longer get its pillars'],
    ],
    calls: 'POST /tasks/:task_id/state',
    body({ args: { state } }) {
      const validState = STATES.find((candidate) => candidate === state);
      if (validState !== undefined) return { state: validState };
      throw usageError(`"${state}" is not one of ${STATES.join(', ')}`);
    },
  }),
  defineApiCommand('task token', {
    summary: 'create another token for a task that has not ended',
    details:
      'The token can read the task’s pillars, including secrets, and your saved defaults for its template. It expires after 15 minutes, or when the task ends.',
    args,
    examples: [['task token 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11 --save run', 'save the token to a file']],
    calls: 'POST /tasks/:task_id/token',
    createsToken: true,
  }),
];
