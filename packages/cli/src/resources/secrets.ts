// `secret` takes the name that a pillar tree looks up. It finds the pillars behind it, and runs `pillar` on them.
import type { TypedApiClient } from '@colonnade/api-client';
import { describeUsers, formatPillarName, isLookupPillar, toLookup } from '@colonnade/api-client/lookups';
import { getLookupName, LOOKUP_PILLAR_PREFIX, toLookupPillarName } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import {
  type Command,
  type CommandInput,
  defineCommand,
  listCommandApiOperations,
  type OptionSpec,
} from '../command.ts';
import { describeAudience, describeLookupLines, fetchAudience } from '../descriptions/secrets.ts';
import { usageErrorWithoutHelp } from '../errors.ts';
import type { Session } from '../session.ts';
import { escapeLine } from '../terminal/escape.ts';
import { SECRET_INPUT_HELP } from '../terminal/input.ts';
import { confirm } from '../terminal/prompt.ts';
import { printRecordDescription } from '../terminal/record-description.ts';
import {
  type Columns,
  formatPillarValue,
  LIMIT_OPTION,
  type Pillar,
  printWarnings,
  showPages,
  showTable,
  TARGET_COLUMN,
  warnIfFiltered,
} from '../terminal/results.ts';
import { formatAgeAndTime } from '../terminal/times.ts';
import { HISTORY_COMMANDS } from './history.ts';
import { PILLAR_ROTATION_COMMANDS } from './pillar-rotate.ts';
import { PILLAR_SECRET_COMMANDS } from './pillar-secrets.ts';
import { PILLAR_VALUE_COMMANDS } from './pillar-values.ts';
import { PILLAR_COMMANDS } from './pillars.ts';
import {
  assertTreeName,
  buildNotFoundError,
  createScopeFilter,
  describeScope,
  formatEnvChoices,
  getValueEnv,
  listDeletedValues,
  listValues,
  prepareScope,
  requireOneScope,
  SECRET_SCOPE_OPTIONS,
  type SecretOptions,
  selectValues,
} from './secret-scope.ts';
import { TARGET_OPTIONS } from './target.ts';
import { UNDO_COMMANDS } from './undo.ts';

type SecretInput = {
  name: string;
  args: CommandInput['args'];
  options: SecretOptions & CommandInput['options'];
};
type RunOriginal = (session: Session, args: CommandInput['args'], options?: object) => Promise<void>;
type Alias = Pick<Command, 'group' | 'summary' | 'details' | 'examples'> & {
  args?: Command['args'];
  options?: Command['options'];
  /** The options of the original command that make no sense for a lookup secret. */
  omits?: readonly string[];
  run(session: Session, input: SecretInput, runOriginal: RunOriginal): Promise<void>;
};

const ORIGINALS = [
  ...PILLAR_COMMANDS,
  ...PILLAR_VALUE_COMMANDS,
  ...PILLAR_SECRET_COMMANDS,
  ...PILLAR_ROTATION_COMMANDS,
  ...UNDO_COMMANDS,
  ...HISTORY_COMMANDS,
];
const NAME_ARGUMENT = { name: { help: 'the name that the tree looks up, such as db/password' } } as const;
const ENV_OPTION = {
  env: {
    value: 'NAME',
    help: 'the value for this Salt environment (default: the shared value, which base gets)',
  },
} satisfies Record<string, OptionSpec>;
const NO_TARGET = {
  base: false,
  env: undefined,
  collection: undefined,
  minion: undefined,
  master: undefined,
};
const SCOPE_DETAILS = 'The scope is needed only if several scopes have the name.';

const VALUE_COLUMNS: Columns<Pillar> = {
  NAME: (value) => toLookup(value)?.name ?? value.name,
  ENV: (value) => toLookup(value)?.env ?? '-',
  SCOPE: TARGET_COLUMN,
  BY: 'updated_by',
  CHANGED: 'updated_at',
  PID: 'pid',
};

export const SECRET_COMMANDS = [
  defineAlias('create', 'pillar create', {
    group: 'work with the secrets that a pillar tree looks up, by the tree’s names',
    summary: 'create a secret for a pillar tree, or its value for one environment',
    details: `A new name goes to its master’s collection MASTER.secrets, which is created if necessary. An environment’s value goes to the scope of the name’s other values. ${SECRET_INPUT_HELP}`,
    options: ENV_OPTION,
    omits: ['secret', 'not-secret', 'hidden', 'value'],
    examples: [
      [
        'secret create mail/password --master salt-east',
        'prompt for the value, and print the line for the tree',
      ],
      ['secret create db/password --env stage', 'another value for the files of stage'],
      [
        "secret create backup/key --collection shop --generate '{type: password, per: minion}'",
        'a password for each host',
      ],
    ],
    async run(session, { name, options }, runOriginal) {
      const target = await prepareScope(session, name, options);
      const pillarName = toLookupPillarName({ name, env: options.env });
      await runOriginal(session, { name: pillarName }, { ...target, secret: false, hidden: true });
    },
  }),
  defineAlias('delete', 'pillar delete', {
    summary: 'delete one value of a secret, keeping its history',
    details: `If a minion uses the value, this needs --force. ${SCOPE_DETAILS}`,
    options: {
      env: { value: 'NAME', help: 'the value for this Salt environment, or base for the shared one' },
    },
    examples: [['secret delete pay/key --env stage', 'with a confirmation prompt']],
    async run(session, input, runOriginal) {
      const { name, options } = input;
      const values = await findValuesOfScope(session, input);
      if (values.length > 1)
        throw usageErrorWithoutHelp(`${name} has several values; add ${formatEnvChoices(values)}`);
      const [value] = values;
      await confirm(
        `delete the secret ${formatPillarName(value.name)} from ${describeScope(value)}`,
        options.yes === true,
      );
      await runOriginal(session, { pillar: value.pid }, { yes: true });
    },
  }),
  defineCommand({
    path: 'secret get',
    summary: 'show each value of a secret, with its environment, scope and users',
    details:
      'Values are masked; see "secret reveal". The other "pillar" commands, such as "pillar reach", take a value’s pid.',
    args: NAME_ARGUMENT,
    options: {
      env: { value: 'NAME', help: 'only the value for this Salt environment' },
      ...SECRET_SCOPE_OPTIONS,
    },
    examples: [['secret get pay/key', 'all values, and the line for the tree']],
    async run(session, { args: { name }, options }) {
      const all = await listValues(session.api(), name);
      const values = selectValues(all, options);
      if (values.length === 0) throw buildNotFoundError(name, options, all);
      await showValues(session, values);
    },
  }),
  defineAlias('history', 'history', {
    summary: 'list the versions of a secret’s value, oldest first',
    details: `Also works for a deleted value. ${SCOPE_DETAILS}`,
    options: ENV_OPTION,
    examples: [['secret history pay/key', 'who changed the shared value, and when']],
    run: async (session, input, runOriginal) =>
      await runOriginal(session, { pillar: await findPid(session, input, 'or deleted') }),
  }),
  defineCommand({
    path: 'secret list',
    summary: 'list the secrets that pillar trees can look up',
    details: 'Each value has a row. A shared value has no environment.',
    args: { prefix: { help: 'only names with this prefix', optional: true } },
    options: {
      env: { value: 'NAME', help: 'only the values for this Salt environment, or base for the shared ones' },
      ...SECRET_SCOPE_OPTIONS,
      ...LIMIT_OPTION,
    },
    examples: [
      ['secret list', 'all secrets'],
      ['secret list pay/ --env stage', 'those below pay/ that have their own value for stage'],
    ],
    async run(session, { args: { prefix = '' }, options }) {
      const isInScope = createScopeFilter(options);
      const isListed = (pillar: Pillar) =>
        isLookupPillar(pillar) && isInScope(pillar) && [undefined, getValueEnv(pillar)].includes(options.env);
      await showPages<Pillar>(
        session,
        options.limit,
        async ({ limit, cursor }) => {
          const body = { name_prefix: LOOKUP_PILLAR_PREFIX + prefix, limit: BigInt(limit), cursor };
          const page = await session.api().call('POST /pillars/search', { body });
          return { ...page, items: page.items.filter(isListed) };
        },
        VALUE_COLUMNS,
        (a, b) => a.name.localeCompare(b.name) || a.pillarenv.localeCompare(b.pillarenv),
      );
    },
  }),
  defineAlias('move', 'pillar move', {
    summary: 'move a secret to another scope, to limit who can look it up',
    details: `All of its values in one scope move in one change. If a minion that uses one would lose it, this needs --force. ${SCOPE_DETAILS}`,
    options: {
      env: { value: 'NAME', help: 'only the value for this Salt environment, or base for the shared one' },
    },
    omits: ['to-env'],
    examples: [['secret move pay/key --to-collection shop', 'only the members of shop can look it up']],
    async run(session, input, runOriginal) {
      await relocateValues(session, await findValuesOfScope(session, input), runOriginal);
    },
  }),
  defineAlias('rename', 'pillar rename', {
    summary: 'rename a secret, with all of its values in one scope',
    details: `If a minion uses the old name, this needs --force. ${SCOPE_DETAILS}`,
    args: { 'new-name': { help: 'the new name, as the tree will look it up' } },
    omits: ['not-secret'],
    examples: [['secret rename pay/key pay/api_key', 'before the tree looks it up']],
    async run(session, input, runOriginal) {
      const newName = String(input.args['new-name']);
      assertTreeName(newName);
      await relocateValues(session, await findValuesOfScope(session, input), runOriginal, newName);
    },
  }),
  defineAlias('replace', 'pillar replace', {
    summary: 'replace one value of a secret',
    details: `The minions that use it are refreshed. ${SCOPE_DETAILS} ${SECRET_INPUT_HELP}`,
    options: ENV_OPTION,
    examples: [
      ['secret replace pay/key', 'prompt for the shared value'],
      ['secret replace pay/key --env stage --value-file tls.key', 'the value for stage, from a file'],
    ],
    run: runOnOneValue,
  }),
  defineAlias('restore', 'pillar restore', {
    summary: 'restore a deleted value of a secret, or an earlier version',
    details: `"secret history" shows the clocks. ${SCOPE_DETAILS}`,
    options: ENV_OPTION,
    examples: [['secret restore pay/key --env stage', 'a deleted value']],
    async run(session, input, runOriginal) {
      const search = input.options.clock === undefined ? 'deleted first' : 'or deleted';
      await runOriginal(session, { pillar: await findPid(session, input, search) });
    },
  }),
  defineAlias('reveal', 'pillar reveal', {
    summary: 'show one value of a secret',
    details: `Every reveal is recorded in the audit log. ${SCOPE_DETAILS}`,
    options: ENV_OPTION,
    omits: ['proposal'],
    examples: [['secret reveal pay/key --env stage', 'on the terminal']],
    run: runOnOneValue,
  }),
  defineAlias('rotate', 'pillar rotate', {
    summary: 'replace a generated secret',
    details: `With "per: minion", every minion’s value is replaced in the background, or with --minion, only that minion’s. ${SCOPE_DETAILS}`,
    options: { ...ENV_OPTION, minion: { value: 'ID', help: 'rotate only this minion’s value' } },
    examples: [['secret rotate cache/password', 'a new password']],
    async run(session, input, runOriginal) {
      const { name, options } = input;
      if (options.minion === undefined) return await runOnOneValue(session, input, runOriginal);
      const { minion, master } = options;
      const values = options.base || options.collection ? [] : await listValues(session.api(), name);
      const own = { ...options, base: false, collection: undefined, env: options.env ?? 'base' };
      if (selectValues(values, own).length > 0) return await runOnOneValue(session, input, runOriginal);
      const pillar = await findPid(session, {
        ...input,
        options: { ...options, minion: undefined, master: undefined },
      });
      await runOriginal(session, { pillar }, { minion: `${master}/${minion}` });
    },
  }),
];

/** Defines `secret WORD` with the options of another command, except for those that choose the pillar. */
function defineAlias(
  word: string,
  originalPath: string,
  { args, options, omits = [], run, ...help }: Alias,
): Command {
  const original = ORIGINALS.find(({ path }) => path.join(' ') === originalPath);
  if (original === undefined) throw new Error(`there is no command ${originalPath}`);
  const kept = Object.entries(original.options).filter(
    ([name]) => !(name in TARGET_OPTIONS) && !omits.includes(name),
  );
  return {
    ...help,
    path: ['secret', word],
    args: { ...NAME_ARGUMENT, ...args },
    options: { ...options, ...SECRET_SCOPE_OPTIONS, ...Object.fromEntries(kept), ...options },
    ...(original.calls && { calls: listCommandApiOperations(original) }),
    async run(session, input) {
      const runOriginal: RunOriginal = async (newSession, newArgs, newOptions) => {
        await original.run(newSession, {
          args: newArgs,
          options: { ...input.options, ...NO_TARGET, ...newOptions },
        });
      };
      await run(session, { ...input, name: input.args.name } as SecretInput, runOriginal);
    },
  };
}

async function runOnOneValue(session: Session, input: SecretInput, runOriginal: RunOriginal): Promise<void> {
  await runOriginal(session, { pillar: await findPid(session, input) });
}

/** Finds the environment's value, or else the shared one. */
async function findPid(
  session: Session,
  { name, options }: SecretInput,
  search?: 'or deleted' | 'deleted first',
): Promise<string> {
  const all = await listValues(session.api(), name);
  const live = selectValues(all, { ...options, env: options.env ?? 'base' });
  const wantsDeleted = search === 'deleted first' || (search === 'or deleted' && live.length === 0);
  const deleted = wantsDeleted ? await listDeletedValues(session.api(), name, options) : [];
  return requireOneScope(name, options, deleted.length > 0 ? deleted : live, all)[0].pid;
}

/** Finds the environment's value, or else all values. */
async function findValuesOfScope(
  session: Session,
  { name, options }: SecretInput,
): Promise<[Pillar, ...Pillar[]]> {
  const all = await listValues(session.api(), name);
  return requireOneScope(name, options, selectValues(all, options), all);
}

/** Moves or renames the first value with the original command, and has its request take the others along. */
async function relocateValues(
  session: Session,
  [first, ...others]: readonly [Pillar, ...Pillar[]],
  runOriginal: RunOriginal,
  newName?: string,
): Promise<void> {
  const args = {
    pillar: first.pid,
    name: newName && toLookupPillarName({ name: newName, env: getValueEnv(first) }),
  };
  if (others.length === 0) return await runOriginal(session, args);
  const api = session.api();
  const other_values = others.map(({ pid }) => pid);
  const call: TypedApiClient['call'] = async (name, request) => {
    if (name.startsWith('GET ')) return await api.call(name, request);
    const response = await api.call(name, {
      ...request,
      body: { ...Object(request?.body), other_values },
    } as typeof request);
    // The outcome describes one value, so each gets its own line instead.
    for (const outcome of session.outcomes.splice(0)) printWarnings(session, outcome as ValueObject);
    return response;
  };
  const formatConfirmation = (response: ValueObject) => {
    const subject = `${others.length + 1} values of ${getLookupName(first.name)}`;
    if (response.pillarenv === first.pillarenv && response.name === first.name)
      return `The ${subject} are unchanged`;
    return newName === undefined
      ? `Moved ${subject} from ${describeScope(first)} to ${describeScope(response as Pillar)}`
      : `Renamed ${subject} to ${newName} in ${describeScope(first)}`;
  };
  await runOriginal({ ...session, api: () => ({ ...api, call }), formatConfirmation }, args);
  if (!session.isHumanReadable) return;
  for (const value of [first, ...others]) {
    const audience = await fetchAudience(session, value);
    const label = toLookup(value)?.env ?? 'shared';
    await session.out.line(
      escapeLine(`  ${label}${audience === undefined ? '' : `: ${describeUsers(audience)}`}`),
    );
  }
}

async function showValues(session: Session, values: readonly Pillar[]): Promise<void> {
  const { out } = session;
  const items = [];
  for (const value of values) {
    const lookup = await fetchAudience(session, value);
    items.push({ ...value, ...(lookup && { lookup }) });
  }
  if (session.json) return await out.json({ items });
  if (!session.isHumanReadable)
    return await showTable(session, items, {
      ...VALUE_COLUMNS,
      USERS: ({ lookup }) => String(lookup?.users ?? '-'),
      ASSUMED: ({ lookup }) => String(lookup?.assumed_users ?? '-'),
    });
  for (const [index, value] of items.entries()) {
    if (index > 0) await out.line('');
    const { name, env = '(shared)' } = toLookup(value) ?? {};
    await printRecordDescription(out, {
      fields: {
        secret: name,
        environment: env,
        scope: describeScope(value),
        value: formatPillarValue({ ...value, hidden: false }),
        ...describeAudience(value.lookup),
        changed: formatAgeAndTime(value.updated_at, value.updated_by),
        pid: value.pid,
      },
      blocks: index === items.length - 1 ? describeLookupLines(value) : {},
    });
  }
  warnIfFiltered(session);
}
