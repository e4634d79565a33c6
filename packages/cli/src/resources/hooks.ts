import type { ListResponseItem, OperationResponse, TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import { defineApiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import {
  fetchAndShowList,
  formatValue,
  getAllFields,
  LIMIT_OPTION,
  type OutputField,
  showResult,
} from '../terminal/results.ts';

type HookFolder = ListResponseItem<'GET /hooks'>;
type HookRun = OperationResponse<'POST /hooks/:event/run'>;

const args = { event: { help: 'name of the folder, such as node-post-acceptance' } } as const;
const options = {
  set: { value: 'NAME=VALUE', repeat: true, help: 'set an event variable; repeatable' },
  master: {
    value: 'ID',
    minionOption: 'minion',
    help: 'the minion’s master; needed only if several masters have it',
  },
  minion: { value: 'ID', help: 'fill in this minion’s variables' },
} as const;

export const HOOK_COMMANDS = [
  defineApiCommand('hooks history', {
    group: 'list and test the scripts that run when something changes',
    summary: 'list hook runs, newest first',
    options: { event: { value: 'NAME', orArgument: true, help: 'only runs for this event' } },
    examples: [
      ['hooks history --limit 20', 'the latest runs'],
      ['hooks history --event node-pre-deletion', 'the runs for one event'],
    ],
    calls: 'GET /hooks/runs',
    columns: {
      BEGAN: 'begun_at',
      EVENT: 'event',
      STATUS: 'status',
      HOOKS: formatResults,
      SUBJECT: 'subject',
      'EVENT ID': 'event_id',
    },
    terminalColumns: {
      BEGAN: 'begun_at',
      EVENT: 'event',
      STATUS: ({ status }) => status ?? 'running',
      HOOKS: formatResults,
      SUBJECT: ({ subject }) => subject.replace(/^\/masters\/([^/]+)\/minions\//u, '$1/'),
      'EVENT ID': 'event_id',
    },
  }),
  defineCommand({
    path: 'hooks list',
    summary: 'list hook events and their hooks, in the order they run',
    args: { event: { help: 'show only this event, with its variables and timeouts', optional: true } },
    options: LIMIT_OPTION,
    examples: [
      ['hooks list', 'all events'],
      ['hooks list policy-generation-node-ready', 'one event, with the variables its hooks receive'],
      ["hooks list --json | jq '.items[] | select(.hooks != []) | .event'", 'the events that have hooks'],
    ],
    async run(session, input) {
      if (input.args.event !== undefined)
        return await showResult(session, await fetchHookFolder(session.api(), input.args.event), (folder) =>
          getFolderFields(folder, session.isHumanReadable),
        );
      await fetchAndShowList(
        session,
        'GET /hooks',
        { limit: input.options.limit },
        {
          EVENT: 'event',
          [session.isHumanReadable ? 'CAN VETO' : 'CAN STOP IT']: ({ veto }) => (veto ? 'yes' : 'no'),
          HOOKS: ({ fault, hooks }) =>
            formatValue(fault ?? (session.isHumanReadable ? hooks.map(describeHook) : getNames(hooks))),
          IGNORED: ({ ignored }) =>
            formatValue(session.isHumanReadable ? describeUnexpectedFiles(ignored) : getNames(ignored)),
        },
      );
    },
  }),
  defineCommand({
    path: 'hooks run',
    summary: 'run the hooks of an event by hand',
    details:
      'The hooks run on the hook-runner host and appear in the history and the audit log. The event itself does not occur: no minion is deleted, and no generation starts. The built-in hook for policy-generation-finished and -failed refreshes the minions of the last generation. Hooks that take more than a minute continue in the background; see "hooks history". With --retry, the hooks that failed or were skipped in that run get its variables again. Its ID is in "colonnade health" and "hooks history --json".',
    args,
    options: { ...options, retry: { value: 'RUN', help: 'repeat this failed run, with its own variables' } },
    examples: [
      [
        'hooks run node-post-acceptance --master salt-east --minion shop-1.example',
        'as if the minion had just been accepted',
      ],
      [
        'hooks run policy-generation-node-ready --master salt-east --minion shop-1.example',
        'with the minion’s current policies',
      ],
    ],
    calls: ['POST /hooks/:event/run'],
    async run(session, input) {
      const { retry, set, minion } = input.options;
      if (retry !== undefined && (set.length > 0 || minion !== undefined))
        throw usageError('--retry uses the variables of the failed run, so leave out --set and --minion');
      const run = await (retry === undefined
        ? requestRun(session, input, {})
        : session.api().call('POST /hooks/:event/run', { params: input.args, body: { retry } }));
      await showResult(session, run, getRunFields);
      return run.status === 'error' ? EXIT.differs : EXIT.ok;
    },
  }),
  defineCommand({
    path: 'hooks test',
    summary: 'show which hooks would run for an event, with their variables',
    details:
      'As with "hooks run", a missing or unknown variable is an error. Both commands warn about hooks that other users can modify, or that use a RUDDER_ variable the event does not provide.',
    args,
    options,
    examples: [
      ['hooks test node-post-acceptance --master salt-east --minion shop-1.example', 'for a minion'],
      [
        'hooks test node-inventory-received-failed --set RUDDER_INVENTORY_PATH=/srv/x.json',
        'with a variable',
      ],
    ],
    async run(session, input) {
      await showResult(session, await requestRun(session, input, { dry_run: true }), getDryRunFields);
    },
  }),
];

type HookArguments = {
  args: { event: string };
  options: { set: readonly string[]; master: string | undefined; minion: string | undefined };
};

async function requestRun(
  session: Session,
  input: HookArguments,
  extraBody: { dry_run?: true },
): Promise<HookRun> {
  const explicitParameters = parseExplicitParameters(input);
  const folder = await fetchHookFolder(session.api(), input.args.event);
  for (const { name, faults } of folder.hooks) {
    for (const problem of faults) session.out.note(`warning: ${name}: ${problem}`);
  }
  const parameters = { ...(await deriveParameters(session.api(), folder, input)), ...explicitParameters };
  return await session
    .api()
    .call('POST /hooks/:event/run', { params: input.args, body: { parameters, ...extraBody } });
}

function getNames(list: readonly { name: string }[]): string[] {
  return list.map(({ name }) => name);
}

function describeHook({ name, events }: HookFolder['hooks'][number]): string {
  return events === undefined ? name : `${name} (only ${events.join(', ')})`;
}

/** Leaves out the README and the disabled examples that every folder starts with. */
function describeUnexpectedFiles(ignored: HookFolder['ignored']): string[] {
  return ignored
    .filter(({ name }) => !/^README\.md$|-example\.disabled$/u.test(name))
    .map(({ name, why }) => `${name} (${why})`);
}

function formatResults({ results, not_run, fault }: ListResponseItem<'GET /hooks/runs'>): string {
  const resultTexts = results.map(({ hook, status, reason, message, slow, duration_ms }) => {
    const slowSuffix = slow ? `, slow: ${duration_ms} ms` : '';
    if (status === 'ok') return `${hook}${slowSuffix}`;
    const lastLine = message.slice(message.lastIndexOf('\n') + 1);
    const explanation = [status, formatValue(reason), ...(lastLine === '' ? [] : [lastLine])].join(': ');
    return `${hook}${slowSuffix} (${explanation})`;
  });
  const skipped = not_run.map((hook) => `${hook} (not run)`);
  return formatValue([...resultTexts, ...skipped, ...(fault === undefined ? [] : [fault])]);
}

function getFolderFields(
  { event, when, veto, parameters, hooks, ignored, fault }: HookFolder,
  isHumanReadable: boolean,
): OutputField[] {
  return [
    ['event', event],
    ['run', when],
    ['can stop it', veto ? 'yes' : 'no'],
    ...getFaultFields(fault),
    ...hooks.map(({ name, events, warn_ms, kill_ms, faults, fault: reason }): OutputField => {
      const times = `warning after ${warn_ms} ms, killed after ${kill_ms} ms`;
      const filter = isHumanReadable && events !== undefined ? [`runs only for ${events.join(', ')}`] : [];
      return [
        `hook ${name}`,
        [...filter, times, ...faults, ...(reason === undefined ? [] : [reason])].join('; '),
      ];
    }),
    ...ignored.map(({ name, why }): OutputField => [`ignored ${name}`, why]),
    ...parameters.map(({ name, meaning }): OutputField => [name, meaning]),
  ];
}

function getRunFields({ run, status, results, not_run, fault }: HookRun): OutputField[] {
  return [
    ['run', formatValue(run)],
    ['status', formatValue(status)],
    ...results.map(({ hook, status: hookStatus, reason, duration_ms, message }): OutputField => {
      const detail = message === '' ? '' : `: ${message}`;
      return [`hook ${hook}`, `${hookStatus}, ${formatValue(reason)}, ${duration_ms} ms${detail}`];
    }),
    ['not run', formatValue(not_run)],
    ...getFaultFields(fault),
  ];
}

function getFaultFields(fault: string | undefined): OutputField[] {
  return fault === undefined ? [] : [['fault', fault]];
}

function getDryRunFields({ folder, not_run, environment }: HookRun): OutputField[] {
  return [['folder', formatValue(folder)], ['would run', formatValue(not_run)], ...getAllFields(environment)];
}

/**
 * Parses the variables passed with `--set`.
 * @throws ColonnadeError `misconfigured`
 */
function parseExplicitParameters({
  options: { set, master, minion },
}: HookArguments): Record<string, string> {
  if ((master === undefined) !== (minion === undefined)) throw usageError('--master requires --minion');
  return Object.fromEntries(set.map(parseSetting));
}

/**
 * Fills in the event's variables that can be derived from the minion and the current time.
 * @throws ColonnadeError `not_found`
 */
async function deriveParameters(api: TypedApiClient, { parameters }: HookFolder, input: HookArguments) {
  const { master, minion } = input.options;
  const names = new Set(getNames(parameters));
  const now = new Date().toISOString();
  const derivedParameters: Record<string, string> = {
    RUDDER_GENERATION_DATETIME: now,
    RUDDER_END_GENERATION_DATETIME: now,
    COLONNADE_EVENT_ID: 'by-hand',
    COLONNADE_EVENT_TIME: now,
    COLONNADE_EVENT_CLOCK: '',
    ...(master === undefined || minion === undefined ? {} : await fetchMinionParameters(api, master, minion)),
  };
  return Object.fromEntries(Object.entries(derivedParameters).filter(([name]) => names.has(name)));
}

function parseSetting(text: string): [string, string] {
  const separatorIndex = text.indexOf('=');
  if (separatorIndex < 1) throw usageError(`--set: "${text}" is not NAME=VALUE`);
  return [text.slice(0, separatorIndex), text.slice(separatorIndex + 1)];
}

/**
 * Looks up one event in `GET /hooks`.
 * @throws ColonnadeError `not_found`
 */
async function fetchHookFolder(api: TypedApiClient, event: string): Promise<HookFolder> {
  const { items: folders } = await api.call('GET /hooks', { query: { limit: '500' } });
  const match = folders.find((folder) => folder.event === event);
  if (match !== undefined) return match;
  const names = folders.map((folder) => folder.event).join(', ');
  throw new ColonnadeError('not_found', `unknown hook event ${event}; the events are: ${names}`);
}

/** The variables that hook-runner would give a hook for this minion. */
async function fetchMinionParameters(
  api: TypedApiClient,
  master: string,
  id: string,
): Promise<Record<string, string>> {
  const params = { master, id };
  await api.call('GET /masters/:master/minions/:id', { params });
  const inventory = await api.tryCall('GET /masters/:master/minions/:id/inventory', { params });
  const { hostname, agent_type, os, ips = [], roles = [] } = inventory?.facts ?? {};
  return {
    RUDDER_NODE_ID: id,
    RUDDER_NODE_HOSTNAME: hostname || id,
    RUDDER_NODE_POLICY_SERVER_ID: master,
    RUDDER_AGENT_TYPE: agent_type || 'salt',
    RUDDER_NODE_OS_NAME: os?.name ?? '',
    RUDDER_NODE_OS_VERSION: os?.version ?? '',
    RUDDER_NODE_OS_SP: os?.service_pack ?? '',
    RUDDER_NODE_OS_STRING: os?.string ?? '',
    RUDDER_NODE_IPS: ips.join(' '),
    RUDDER_NODE_ROLES: roles.join(','),
  };
}
