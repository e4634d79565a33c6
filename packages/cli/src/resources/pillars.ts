import type { OperationBody, TypedApiClient } from '@colonnade/api-client';
import { isLookupPillar } from '@colonnade/api-client/lookups';
import { formatQuantity, TGT_TYPES } from '@colonnade/contracts';
import { GENERATED_PILLAR_PREFIX } from '@colonnade/value/outline';
import { defineApiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { NOT_SECRET_OPTION } from '../not-secret.ts';
import type { Session } from '../session.ts';
import { warnIfConfusableName } from '../terminal/input.ts';
import { parseTimeOption, TIME_RANGE_OPTIONS, toOptionalList } from '../terminal/option-values.ts';
import {
  getPillarFields,
  LIMIT_OPTION,
  PILLAR_COLUMNS,
  type Pillar,
  SECRECY_COLUMN,
  showPages,
  showTable,
  TARGET_COLUMN,
} from '../terminal/results.ts';
import { warnOfRemainingMerge } from './remaining-merge.ts';
import {
  DESTINATION_OPTION_NAMES,
  DESTINATION_OPTIONS,
  describeTarget,
  PILLAR_ARGUMENT,
  PILLAR_LOOKUP,
  parseTargetOptions,
  requireTarget,
  TARGET_OPTIONS,
  type TargetOptions,
} from './target.ts';

export const PILLAR_COMMANDS = [
  defineApiCommand('pillar delete', {
    group: 'create, read, change and undo pillars, plain or secret',
    ...PILLAR_LOOKUP,
    summary: 'delete a pillar, keeping its history',
    examples: [
      ['pillar delete motd --base', 'with a confirmation prompt'],
      ['pillar delete motd --base --yes', 'without asking'],
    ],
    confirmation({ pillar }, _pid, options) {
      const target = parseTargetOptions(options);
      return `delete pillar ${pillar}${target === undefined ? '' : ` from ${describeTarget(target)}`}`;
    },
    warning: warnOfRemainingMerge,
    calls: 'DELETE /pillars/:pid',
  }),
  defineApiCommand('pillar for-target', {
    summary: 'list the pillars in exactly one environment of a target',
    args: { type: { help: TGT_TYPES.join(', ') }, id: { help: 'the target' } },
    options: {
      user: { value: 'NAME', help: 'use the environment TYPE:ID;user:NAME instead of TYPE:ID' },
      pillarenv: { value: 'TEXT', help: 'the full environment name, instead of --user' },
    },
    examples: [
      ['pillar for-target collection shop --user ann', 'a collection that ann owns'],
      ['pillar for-target root root --pillarenv base', 'the pillars in base'],
    ],
    calls: 'GET /pillars/for-target',
    query({ args: { type, id }, options: { user, pillarenv } }) {
      const tgt_type = TGT_TYPES.find((candidate) => candidate === type);
      if (tgt_type === undefined) throw usageError(`"${type}" is not one of ${TGT_TYPES.join(', ')}`);
      return { pillarenv, user_sub: user, tgt_type, tgt_id: id };
    },
    columns: PILLAR_COLUMNS,
  }),
  defineCommand({
    path: 'pillar list',
    summary: 'list pillars',
    details:
      'Without a target, lists all pillars, sorted by target and name. Secrets are masked. With --collection, only the names are shown.',
    options: {
      ...TARGET_OPTIONS,
      name: { value: 'NAME', orArgument: true, help: 'only pillars with this name' },
      ...LIMIT_OPTION,
    },
    examples: [
      ['pillar list', 'all pillars'],
      ['pillar list --minion shop-1.example --master salt-east', 'one minion’s pillars'],
      ['pillar list --collection shop', 'the names of a collection’s pillars'],
      ['colonnade pillar list --base --json | jq .items[].name', 'in a script'],
    ],
    async run(session, { options }) {
      const { collection, name, limit, master, minion } = options;
      if (collection !== undefined) return await showCollectionPillars(session, collection, options);
      // On its own, --master is a filter. With --minion, it is part of the target.
      const target = parseTargetOptions({ ...options, master: minion === undefined ? undefined : master });
      // A recipe with `per: minion` has its own row, and its values would add one for each minion.
      const displayOptions = {
        hidesGenerated: session.isHumanReadable && minion === undefined && name === undefined,
      };
      if (target === undefined && master === undefined)
        return await showMatchingPillars(session, 'POST /pillars/search', { name }, limit, displayOptions);
      // The cast is safe because `--collection` was handled above.
      const filter = { ...target, name, master } as OperationBody<'POST /pillars/list'>;
      await showMatchingPillars(session, 'POST /pillars/list', filter, limit, displayOptions);
    },
  }),
  defineApiCommand('pillar move', {
    ...PILLAR_LOOKUP,
    summary: 'move a pillar to another target',
    options: { ...TARGET_OPTIONS, ...DESTINATION_OPTIONS },
    examples: [
      ['pillar move motd --base --to-collection shop', 'from base to a collection'],
      [
        'pillar move motd --collection shop --to-minion shop-1.example --to-master salt-east',
        'to one minion',
      ],
    ],
    calls: 'POST /pillars/:pid/move',
    body({ options }) {
      const { 'to-base': base, 'to-env': env, 'to-collection': collection, 'to-minion': minion } = options;
      return requireTarget(
        { base, env, collection, minion, master: options['to-master'] },
        DESTINATION_OPTION_NAMES,
      );
    },
    fields: getPillarFields,
  }),
  defineApiCommand('pillar reach', {
    ...PILLAR_LOOKUP,
    summary: 'list the minions a pillar reaches',
    details:
      'Based on the current collections, memberships and tasks. Use "explain" to see whether another scope overrides the pillar for a minion.',
    examples: [
      ['pillar reach motd --collection shop', 'the members of shop and its descendants'],
      ['colonnade pillar reach motd --base --json | jq .items[].minion_id', 'in a script'],
    ],
    calls: 'GET /pillars/:pid/reach',
    query: () => ({}),
    mustBeComplete: true,
    async listNote(api, pid) {
      const pillar = await api.tryCall('GET /pillars/:pid', { params: { pid } });
      if (pillar === undefined || !isLookupPillar(pillar)) return undefined;
      return 'This secret may be looked up by these minions. "colonnade secret get" shows which of them use it.';
    },
    columns: { MASTER: 'master', MINION: 'minion_id', THROUGH: 'collection' },
  }),
  defineApiCommand('pillar rename', {
    ...PILLAR_LOOKUP,
    summary: 'rename a pillar',
    args: { ...PILLAR_ARGUMENT, name: { help: 'the new name' } },
    options: { ...TARGET_OPTIONS, ...NOT_SECRET_OPTION },
    examples: [['pillar rename motd banner --base', 'by name and target']],
    calls: 'POST /pillars/:pid/rename',
    body({ args: { name } }, out) {
      warnIfConfusableName(out, name);
      return { name };
    },
    fields: getPillarFields,
  }),
  defineCommand({
    path: 'pillar search',
    summary: 'find pillars across all scopes',
    details: 'A pillar must match all options. Secret values are not searched.',
    options: {
      name: { value: 'NAME', orArgument: true, help: 'only pillars with exactly this name' },
      'name-prefix': { value: 'TEXT', help: 'only names with this prefix' },
      value: {
        value: 'TEXT',
        help: 'only plain values whose JSON contains this string (keys sorted, no spaces)',
      },
      scope: { value: 'PILLARENV', repeat: true, help: 'in this scope; repeatable' },
      'tgt-type': {
        value: 'TYPE',
        choices: ['root', 'collection', 'minion', 'task_tpl', 'task'],
        help: 'on this kind of target',
      },
      'created-by': { value: 'USER', help: 'only pillars that this user created' },
      'updated-by': { value: 'USER', help: 'only pillars that this user changed last' },
      ...TIME_RANGE_OPTIONS,
      ...LIMIT_OPTION,
    },
    examples: [
      ['pillar search --value ntp1.example', 'find where a host is mentioned'],
      ['pillar search --name motd --updated-by ann --since 7d', 'what ann changed in the last week'],
    ],
    async run(session, { options: { name, value, scope, since, until, limit, ...otherOptions } }) {
      const filter = {
        name,
        name_prefix: otherOptions['name-prefix'],
        value,
        scopes: toOptionalList(scope),
        tgt_type: otherOptions['tgt-type'],
        created_by: otherOptions['created-by'],
        updated_by: otherOptions['updated-by'],
        since: parseTimeOption('since', since, Date.now()),
        until: parseTimeOption('until', until, Date.now()),
      };
      await showMatchingPillars(session, 'POST /pillars/search', filter, limit);
    },
  }),
];

type SearchOperation = 'POST /pillars/list' | 'POST /pillars/search';

/** Prints the pillars that match a filter. The filter is sent in the body to keep names out of the URL. */
async function showMatchingPillars<Name extends SearchOperation>(
  session: Session,
  name: Name,
  filter: OperationBody<Name>,
  limit: string | undefined,
  { hidesGenerated = false } = {},
): Promise<void> {
  let hiddenCount = 0;
  await showPages<Pillar>(
    session,
    limit,
    async (page) => {
      const response = await session.api().call<SearchOperation>(name, {
        body: {
          ...(filter as OperationBody<SearchOperation>),
          limit: BigInt(page.limit),
          cursor: page.cursor,
        },
      });
      const items = response.items.filter(
        (pillar) => !(hidesGenerated && pillar.name.startsWith(GENERATED_PILLAR_PREFIX)),
      );
      hiddenCount += response.items.length - items.length;
      return { ...response, items };
    },
    PILLAR_COLUMNS,
    (a, b) =>
      compareStrings(TARGET_COLUMN.piped(a), TARGET_COLUMN.piped(b)) || compareStrings(a.name, b.name),
  );
  if (hiddenCount > 0)
    session.out.note(
      `not shown: ${formatQuantity(hiddenCount, 'value')} generated for single minions; --minion ID lists those of one minion`,
    );
}

function compareStrings(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}

/**
 * Fetches a collection's pillars, keyed by pid, because the collection response omits their outlines. Most of them
 * share a scope, so whole scopes are read at once.
 */
async function fetchPillarsByPid(
  api: TypedApiClient,
  summaries: readonly { pid: string }[],
): Promise<Map<string, Pillar>> {
  const pillarsByPid = new Map<string, Pillar>();
  for (const { pid } of summaries) {
    const pillar = pillarsByPid.has(pid)
      ? undefined
      : await api.tryCall('GET /pillars/:pid', { params: { pid } });
    if (pillar === undefined) continue;
    pillarsByPid.set(pid, pillar);
    if (summaries.every((summary) => pillarsByPid.has(summary.pid))) break;
    const { tgt_type, tgt_id, pillarenv } = pillar;
    let cursor: string | undefined;
    do {
      const page = await api.call('GET /pillars/for-target', {
        query: { tgt_type, tgt_id, pillarenv, cursor },
      });
      for (const scopePillar of page.items) pillarsByPid.set(scopePillar.pid, scopePillar);
      cursor = page.next_cursor ?? undefined;
    } while (cursor !== undefined);
  }
  return pillarsByPid;
}

async function showCollectionPillars(
  session: Session,
  collection: string,
  options: TargetOptions & { name: string | undefined },
): Promise<void> {
  const api = session.api();
  parseTargetOptions(options);
  const response = await api.call('GET /collections/:id', { params: { id: collection } });
  if (session.json) return await session.out.json(response);
  const matches = response.pillars.filter(({ name }) => options.name === undefined || name === options.name);
  const secrets = await fetchPillarsByPid(
    api,
    matches.filter(({ is_secret }) => is_secret),
  );
  const rows = matches.map((pillar) => secrets.get(pillar.pid) ?? pillar);
  await showTable(session, rows, { PID: 'pid', NAME: 'name', SECRET: SECRECY_COLUMN });
  if (response.pillars_more) session.out.note('the list is incomplete: there are more pillars');
}
