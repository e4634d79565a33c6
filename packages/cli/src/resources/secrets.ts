// `secret` takes the name that a pillar tree looks up. It finds the pillars behind it, and runs `pillar` on them.
import { formatPillarName, isLookupPillar } from '@colonnade/api-client/lookups';
import { LOOKUP_PILLAR_PREFIX, toLookupPillarName } from '@colonnade/contracts';
import { defineCommand, type OptionSpec } from '../command.ts';
import { usageErrorWithoutHelp } from '../errors.ts';
import type { Session } from '../session.ts';
import { SECRET_INPUT_HELP } from '../terminal/input.ts';
import { confirm } from '../terminal/prompt.ts';
import { LIMIT_OPTION, type Pillar, showPages } from '../terminal/results.ts';
import { defineAlias, NAME_ARGUMENT, type RunOriginal, type SecretInput } from './secret-alias.ts';
import { showValues, VALUE_COLUMNS } from './secret-display.ts';
import { relocateValues } from './secret-relocation.ts';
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
  selectValues,
} from './secret-scope.ts';

const ENV_OPTION = {
  env: {
    value: 'NAME',
    help: 'the value for this Salt environment (default: the shared value, which base gets)',
  },
} satisfies Record<string, OptionSpec>;
const SCOPE_DETAILS = 'The scope is needed only if several scopes have the name.';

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
