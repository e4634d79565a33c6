import {
  type AuditAttributes,
  type AuditPolicy,
  compilePolicy,
  compileRuleFinder,
  type PolicyRule,
  reviewPolicy,
} from '@colonnade/audit/policy';
import { attributesOf, type ParsedEvent } from '@colonnade/audit-log';
import { AUDIT_API_GROUP, AUDIT_STAGES } from '@colonnade/contracts';
import { fromPlain } from '@colonnade/value';
import { defineCommand, type Options } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { createProgress } from '../terminal/output.ts';
import { readEventFiles, readPolicy } from './audit-files.ts';

const ARGS = { file: { help: 'the audit policy, YAML or JSON' } };
const EVENT_OPTION = {
  event: { value: 'FILE', repeat: true, help: 'recorded events, one in each line, such as an audit log' },
} as const;
const REQUEST_OPTIONS = {
  verb: { value: 'VERB', help: 'such as get or create' },
  resource: {
    value: 'NAME',
    help: 'plural, with API group and subresource: secrets, pods/exec, deployments.apps, pillars.colonnade/reveal',
  },
  path: { value: 'PATH', help: 'instead of a resource, such as /healthz' },
  namespace: { value: 'NAME', help: 'namespace of the object' },
  name: { value: 'NAME', help: 'name of the object' },
  user: { value: 'NAME', help: 'who sends the request' },
  group: { value: 'NAME', repeat: true, help: 'a group of that user, such as system:authenticated' },
} as const;

const check = defineCommand({
  path: 'audit policy check',
  group: 'try an audit policy before it is rolled out',
  summary: 'check an audit policy, and count the events that each rule decides',
  details:
    'Needs no server. Warns of unknown fields, of rules that an earlier rule hides, and of rules that record Secrets of Kubernetes. Exit code 2: the policy is refused. Exit code 8: there are warnings.',
  args: ARGS,
  options: EVENT_OPTION,
  examples: [
    ['audit policy check policy.yaml', 'before it is rolled out'],
    ['audit policy check policy.yaml --event audit.log', 'what it would keep of this log'],
  ],
  async run({ out, json, signal }, { args, options }) {
    const { policy, warnings: ofFile } = await readPolicy(args.file);
    const warnings = [...ofFile, ...reviewPolicy(policy)];
    const decide = createDecider(policy);
    const rules = [...policy.rules.keys(), -1].map((at) => ({
      ...describeRule(policy, at),
      events: 0,
      recorded: 0,
    }));
    using progress = createProgress();
    let read = 0;
    for await (const { event } of readEventFiles(options.event, out.note)) {
      signal.throwIfAborted();
      const { at, stages } = decide(requestOf(event));
      const row = rules.at(at) as (typeof rules)[number];
      row.events += 1;
      if (stages.includes(event.stage)) row.recorded += 1;
      read += 1;
      progress.say(`${read} events`);
    }
    progress[Symbol.dispose]();
    if (json) await out.json(fromPlain({ warnings, rules }));
    else {
      const counts = options.event.length === 0 ? [] : (['events', 'recorded'] as const);
      const columns = (['rule', 'level', ...counts, 'matches'] as const).map((name) => ({
        title: name.toUpperCase(),
        of: (row: (typeof rules)[number]) => String(row[name]),
      }));
      await out.table(columns).add(rules);
      for (const warning of warnings) out.note(`warning: ${warning}`);
    }
    return warnings.length === 0 ? EXIT.ok : EXIT.differs;
  },
});

const explain = defineCommand({
  path: 'audit policy explain',
  summary: 'show which rule of an audit policy decides a request',
  details:
    'Needs no server. Describe one request with options, or give recorded events. Rules count from 0. Colonnade records its own changes, reveals and merges whatever the rule says.',
  args: ARGS,
  options: { ...REQUEST_OPTIONS, ...EVENT_OPTION },
  examples: [
    ['audit policy explain policy.yaml --verb get --resource secrets --namespace shop', 'one request'],
    ['audit policy explain policy.yaml --event audit.log --json', 'a line for each event'],
  ],
  async run({ out, json, signal }, { args, options }) {
    const { policy, warnings } = await readPolicy(args.file);
    for (const warning of warnings) out.note(`warning: ${warning}`);
    const decide = createDecider(policy);
    const show = (request: AuditAttributes, about = {}) => {
      const { at, stages } = decide(request);
      const result = { ...about, ...describeRule(policy, at), stages };
      if (json) return out.json(fromPlain(result));
      return out.fields(
        Object.entries(result).map(([name, value]) => [name, [value].flat().join(', ') || '-']),
      );
    };
    if (options.event.length === 0) return show(describedRequest(options));
    const extra = Object.entries(options).find(([name, value]) => name in REQUEST_OPTIONS && value?.length);
    if (extra !== undefined)
      throw usageError(`--${extra[0]} describes a request: leave it out, or leave out --event`);
    for await (const { event } of readEventFiles(options.event, out.note)) {
      signal.throwIfAborted();
      await show(requestOf(event), { audit_id: event.auditID, request: `${event.verb} ${event.requestURI}` });
      if (!json) await out.line('');
    }
  },
});

/** The commands that try an audit policy without a server. */
export const AUDIT_POLICY = [check, explain];

/** For a request: the position of its rule or -1, and the stages that are recorded. */
function createDecider(policy: AuditPolicy): (request: AuditAttributes) => { at: number; stages: string[] } {
  const [findRule, { evaluate }] = [compileRuleFinder(policy.rules), compilePolicy(policy)];
  return (request) => {
    const { level, omitStages } = evaluate(request);
    return {
      at: findRule(request),
      stages: AUDIT_STAGES.filter((stage) => level !== 'None' && !omitStages.includes(stage)),
    };
  };
}

/** What the policy saw. A kube-apiserver decides before it reads the name of a new object from the body. */
function requestOf(event: ParsedEvent): AuditAttributes {
  const request = attributesOf(event);
  const isNameOfBody =
    request.verb === 'create' && request.subresource === '' && request.apiGroup !== AUDIT_API_GROUP;
  return isNameOfBody ? { ...request, name: '' } : request;
}

function describedRequest(options: Options<typeof REQUEST_OPTIONS>): AuditAttributes {
  const { verb, path, namespace = '', name = '', user = '', group: groups } = options;
  if (verb === undefined || (path === undefined) === (options.resource === undefined))
    throw usageError('give --verb with either --resource or --path, or give --event');
  const [qualified = '', subresource = ''] = (options.resource ?? '').toLowerCase().split('/');
  const [resource = '', ...apiGroup] = qualified.split('.');
  return {
    user: { name: user, groups },
    verb: verb.toLowerCase(),
    isResource: path === undefined,

    apiGroup: apiGroup.join('.'),
    resource,
    subresource,
    namespace,
    name,
    path: path?.split('?', 1)[0] ?? '',
  };
}

function describeRule({ rules }: AuditPolicy, at: number): Record<'rule' | 'level' | 'matches', string> {
  const rule = rules[at];
  if (rule === undefined) return { rule: 'no rule', level: 'None', matches: 'requests that no rule matches' };
  return { rule: `rules[${at}]`, level: rule.level, matches: conditionsOf(rule).join('; ') || 'everything' };
}

function conditionsOf({
  users,
  userGroups,
  verbs,
  namespaces,
  nonResourceURLs,
  ...rule
}: PolicyRule): string[] {
  const resources = rule.resources.map(({ group, resources: kinds, resourceNames }) => {
    const named = resourceNames.length === 0 ? '' : ` named ${resourceNames.join(', ')}`;
    return `${kinds.join(', ') || 'all'}${named} (${group || 'core'})`;
  });
  return Object.entries({ users, userGroups, verbs, resources, namespaces, nonResourceURLs })
    .filter(([, list]) => list.length > 0)
    .map(([name, list]) => `${name}: ${list.map((entry) => entry || '""').join(', ')}`);
}
