import type { Api } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { requireTarget, resolvePid, TARGET_OPTIONS, type TargetOptions } from '../resources/target.ts';
import type { Session } from '../session.ts';
import { PILLAR_COLUMNS, type Pillar, pillarFields, show, showTable } from '../terminal/answers.ts';
import { readDocument } from '../terminal/input.ts';
import { confirmLoss, LOSS_OPTION, listChange } from '../terminal/losses.ts';
import { given } from '../terminal/option-values.ts';
import { mappingOf } from './documents.ts';
import { readLoaded } from './techniques.ts';

export const RULES = [
  defineCommand({
    path: 'directive create',
    group: 'give a technique its parameters',
    summary: 'create a directive: a technique with parameters',
    details:
      'A directive is stored as the pillar directive/ID: "pillar edit" changes it. It runs where a rule names it. Its default name comes from techniques/default-directive-names.conf, or else is the name of the technique.',
    args: { id: { help: 'the id by which rules name the directive' }, technique: { help: 'ID/VERSION' } },
    options: {
      ...TARGET_OPTIONS,
      parameters: { value: 'FILE', help: 'its parameters, YAML or JSON; "-": standard input' },
      name: { value: 'TEXT', help: 'orders the directives of a rule' },
      priority: { value: 'N', help: 'from 0 (highest) to 10 (lowest) (default: 5)' },
    },
    examples: [
      ['directive create welcome motd/1.0 --collection web --parameters welcome.yaml', 'in a collection'],
    ],
    async run(session, { args: { id, technique }, options }) {
      const target = requireTarget(options);
      if (options.priority !== undefined && !/^(?:\d|10)$/u.test(options.priority))
        throw usageError('--priority must be a number from 0 (highest) to 10 (lowest)');
      const value = given({
        name: options.name ?? (await defaultName(session.api(), technique)),
        technique,
        priority: options.priority === undefined ? undefined : BigInt(options.priority),
        parameters:
          options.parameters === undefined ? undefined : await readDocument(options.parameters, session.out),
      });
      const made = await session
        .api()
        .call('POST /pillars', { body: { ...target, name: `directive/${id}`, value } });
      await show(session, made, pillarFields);
    },
  }),
  defineCommand({
    path: 'rule set',
    group: 'choose which minions run which directives',
    summary: 'create or change a rule: directives for the minions of a target',
    details:
      'A rule is stored as the pillar rule/ID of each target: "pillar delete" removes it. The directives that you give replace the rule’s directives. Targets are written one after the other.',
    args: { id: { help: 'rule' } },
    options: {
      ...TARGET_OPTIONS,
      collection: { value: 'ID', repeat: true, help: 'for the minions of this collection; repeatable' },
      directive: { value: 'ID', repeat: true, orArgument: true, help: 'a directive to apply; repeatable' },
      name: { value: 'TEXT', help: 'orders the rules, such as "05. Base" (default: the id)' },
      ...LOSS_OPTION,
    },
    examples: [['rule set base --collection web --collection db --directive welcome', 'for two collections']],
    async run(session, { args: { id }, options }) {
      const { name, directive, collection: collections } = options;
      const fields = given({ name, directives: directive.length > 0 ? [...directive] : undefined });
      const items: Pillar[] = [];
      for (const collection of collections.length > 0 ? collections : [undefined]) {
        items.push(await putRule(session, `rule/${id}`, { ...options, collection }, fields));
      }
      await warnOfUnknown(session, directive);
      await (session.json ? session.out.json({ items }) : showTable(session, items, PILLAR_COLUMNS));
    },
  }),
];

async function defaultName(api: Api, technique: string): Promise<Value | undefined> {
  const [id] = technique.split('/');
  const versions = (await readLoaded(api)).filter((one) => one.id.startsWith(`${id}/`));
  const found = versions.find((one) => one.id === technique)?.value;
  if (found !== undefined) return found.default_name ?? found.name ?? id;
  const advice =
    versions.length > 0
      ? `use ${versions.map((one) => one.id).join(' or ')}`
      : 'if your role may not read it, give --name';
  throw new ColonnadeError('not_found', `the technique ${technique} is not among the loaded ones: ${advice}`);
}

async function putRule(
  session: Session,
  name: string,
  options: TargetOptions & { yes: boolean },
  fields: ValueObject,
): Promise<Pillar> {
  const api = session.api();
  const target = requireTarget(options);
  const pid = await resolvePid(api, { args: { pillar: name }, options }).catch((thrown) => {
    if (thrown instanceof ColonnadeError && thrown.code === 'not_found') return undefined;
    throw thrown;
  });
  if (pid === undefined) {
    if (fields.directives === undefined) throw usageError('a new rule needs --directive');
    return await api.call('POST /pillars', { body: { ...target, name, value: fields } });
  }
  const now = await api.call('GET /pillars/:pid', { params: { pid } });
  const before = mappingOf(now.value);
  const value = { ...before, ...fields };
  const idsOf = ({ directives }: ValueObject) => (Array.isArray(directives) ? directives.map(String) : []);
  await confirmLoss(session.out, listChange([name, 'directives'], idsOf(before), idsOf(value)), options.yes);
  return await api.call('PUT /pillars/:pid', {
    params: { pid },
    body: { value },
    headers: { 'if-match': now.etag },
  });
}

async function warnOfUnknown(session: Session, directives: readonly string[]): Promise<void> {
  for (const id of directives) {
    const body = { name: `directive/${id}`, limit: 1n };
    const { items, next_cursor } = await session.api().call('POST /pillars/search', { body });
    if (items.length === 0 && next_cursor === null)
      session.out.note(`warning: found no directive ${id}; a minion without it reports a failure`);
  }
}
