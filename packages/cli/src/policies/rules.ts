import type { TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { NOT_SECRET_OPTION } from '../not-secret.ts';
import { requireTarget, resolvePid, TARGET_OPTIONS, type TargetOptions } from '../resources/target.ts';
import type { Session } from '../session.ts';
import { readDocument } from '../terminal/input.ts';
import { ACCEPT_LOSS_OPTION, confirmLoss, describeListChange } from '../terminal/losses.ts';
import { omitUndefined } from '../terminal/option-values.ts';
import { getPillarFields, PILLAR_COLUMNS, type Pillar, showResult, showTable } from '../terminal/results.ts';
import { printWriteSummary } from '../terminal/write-summary.ts';
import { asMapping } from './as-mapping.ts';
import { fetchLoadedTechniques } from './techniques.ts';

export const RULE_COMMANDS = [
  defineCommand({
    path: 'directive create',
    group: 'configure a technique with parameters',
    summary: 'create a directive: a technique with parameters',
    details:
      'A directive is stored as the pillar directive/ID, so you can change it with "pillar edit". It runs wherever a rule lists it. Its name defaults to the entry in techniques/default-directive-names.conf, or else to the technique’s name.',
    args: {
      id: { help: 'the ID that rules use to refer to the directive' },
      technique: { help: 'ID/VERSION' },
    },
    options: {
      ...TARGET_OPTIONS,
      parameters: { value: 'FILE', help: 'its parameters in YAML or JSON; use "-" for stdin' },
      ...NOT_SECRET_OPTION,
      name: { value: 'TEXT', help: 'name, which determines the order of directives in a rule' },
      priority: { value: 'N', help: 'from 0 (highest) to 10 (lowest) (default: 5)' },
    },
    examples: [
      ['directive create welcome motd/1.0 --collection web --parameters welcome.yaml', 'in a collection'],
    ],
    calls: ['POST /pillars'],
    async run(session, { args: { id, technique }, options }) {
      const target = requireTarget(options);
      if (options.priority !== undefined && !/^(?:\d|10)$/u.test(options.priority))
        throw usageError('--priority must be a number from 0 (highest) to 10 (lowest)');
      const value = omitUndefined({
        name: options.name ?? (await fetchDefaultName(session.api(), technique)),
        technique,
        priority: options.priority === undefined ? undefined : BigInt(options.priority),
        parameters:
          options.parameters === undefined ? undefined : await readDocument(options.parameters, session.out),
      });
      const pillar = await session
        .api()
        .call('POST /pillars', { body: { ...target, name: `directive/${id}`, value } });
      await showResult(session, pillar, getPillarFields);
    },
  }),
  defineCommand({
    path: 'rule set',
    group: 'choose which minions run which directives',
    summary: 'create or change a rule, which applies directives to a target’s minions',
    details:
      'A rule is stored as the pillar rule/ID on each target, so you can remove it with "pillar delete". The directives you specify replace the existing ones. Targets are written one at a time.',
    args: { id: { help: 'rule' } },
    options: {
      ...TARGET_OPTIONS,
      collection: { value: 'ID', repeat: true, help: 'for the minions of this collection; repeatable' },
      directive: { value: 'ID', repeat: true, orArgument: true, help: 'a directive to apply; repeatable' },
      name: {
        value: 'TEXT',
        help: 'name, which determines the order of rules, such as "05. Base" (default: the ID)',
      },
      ...ACCEPT_LOSS_OPTION,
    },
    examples: [['rule set base --collection web --collection db --directive welcome', 'for two collections']],
    calls: ['POST /pillars', 'PUT /pillars/:pid'],
    async run(session, { args: { id }, options }) {
      const { name, directive, collection: collections } = options;
      const fields = omitUndefined({ name, directives: directive.length > 0 ? [...directive] : undefined });
      // Confirm every target's losses first, so that a refusal leaves all of them unchanged.
      const writes: (() => Promise<Pillar>)[] = [];
      for (const collection of collections.length > 0 ? new Set(collections) : [undefined])
        writes.push(await prepareRuleWrite(session, `rule/${id}`, { ...options, collection }, fields));
      const items: Pillar[] = [];
      for (const write of writes) items.push(await write());
      await warnAboutUnknownDirectives(session, directive);
      if (await printWriteSummary(session, { items })) return;
      await (session.json ? session.out.json({ items }) : showTable(session, items, PILLAR_COLUMNS));
    },
  }),
];

async function fetchDefaultName(api: TypedApiClient, technique: string): Promise<Value | undefined> {
  const [id] = technique.split('/');
  const versions = (await fetchLoadedTechniques(api)).filter((entry) => entry.id.startsWith(`${id}/`));
  const definition = versions.find((entry) => entry.id === technique)?.value;
  if (definition !== undefined) return definition.default_name ?? definition.name ?? id;
  const advice =
    versions.length > 0
      ? `use ${versions.map((entry) => entry.id).join(' or ')}`
      : 'if your role cannot read it, specify --name';
  throw new ColonnadeError('not_found', `the technique ${technique} is not loaded: ${advice}`);
}

async function prepareRuleWrite(
  session: Session,
  name: string,
  options: TargetOptions & { yes: boolean },
  fields: ValueObject,
): Promise<() => Promise<Pillar>> {
  const api = session.api();
  const target = requireTarget(options);
  const pid = await resolvePid(api, { args: { pillar: name }, options }).catch((error) => {
    if (error instanceof ColonnadeError && error.code === 'not_found') return undefined;
    throw error;
  });
  if (pid === undefined) {
    if (fields.directives === undefined) throw usageError('a new rule needs --directive');
    return () => api.call('POST /pillars', { body: { ...target, name, value: fields } });
  }
  const current = await api.call('GET /pillars/:pid', { params: { pid } });
  const before = asMapping(current.value);
  const value = { ...before, ...fields };
  const getDirectiveIds = ({ directives }: ValueObject) =>
    Array.isArray(directives) ? directives.map(String) : [];
  await confirmLoss(
    session,
    describeListChange([name, 'directives'], getDirectiveIds(before), getDirectiveIds(value)),
    options.yes,
  );
  return () =>
    api.call('PUT /pillars/:pid', {
      params: { pid },
      body: { value },
      headers: { 'if-match': current.etag },
    });
}

async function warnAboutUnknownDirectives(session: Session, directives: readonly string[]): Promise<void> {
  for (const id of directives) {
    const body = { name: `directive/${id}`, limit: 1n };
    const { items, next_cursor } = await session.api().call('POST /pillars/search', { body });
    if (items.length === 0 && next_cursor === null)
      session.out.note(
        `warning: the directive ${id} was not found; minions that do not have it will report a failure`,
      );
  }
}
