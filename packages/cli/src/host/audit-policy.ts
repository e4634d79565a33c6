import {
  type AuditAttributes,
  type AuditPolicy,
  compilePolicy,
  compileRuleFinder,
  lintPolicy,
  type PolicyRule,
} from '@colonnade/audit/policy';
import { type ParsedEvent, toAuditAttributes } from '@colonnade/audit-log';
import { AUDIT_API_GROUP, AUDIT_STAGES } from '@colonnade/contracts';
import { createProgress } from '@colonnade/service-kit/progress';
import { fromPlain } from '@colonnade/value';
import { defineCommand, type ParsedOptions } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { readAuditPolicy, readEventFiles } from './audit-files.ts';

const ARGS = { file: { help: 'the audit policy, YAML or JSON' } };
const EVENT_OPTION = {
  event: { value: 'FILE', repeat: true, help: 'recorded events, one per line, such as an audit log' },
} as const;
const REQUEST_OPTIONS = {
  verb: { value: 'VERB', help: 'the request’s verb, such as get or create' },
  resource: {
    value: 'NAME',
    help: 'plural, with API group and subresource: secrets, pods/exec, deployments.apps, pillars.colonnade/reveal',
  },
  path: { value: 'PATH', help: 'a URL path instead of a resource, such as /healthz' },
  namespace: { value: 'NAME', help: 'namespace of the object' },
  name: { value: 'NAME', help: 'name of the object' },
  user: { value: 'NAME', help: 'the user who sends the request' },
  group: { value: 'NAME', repeat: true, help: 'one of the user’s groups, such as system:authenticated' },
} as const;

const checkCommand = defineCommand({
  path: 'audit policy check',
  group: 'test an audit policy before you roll it out',
  summary: 'check an audit policy, and count the events that each rule matches',
  details:
    'Works without a server. Warns about unknown fields, rules shadowed by an earlier rule, and rules that record Kubernetes Secrets. Exits with 2 if the policy is invalid, or 8 if there are warnings.',
  args: ARGS,
  options: EVENT_OPTION,
  examples: [
    ['audit policy check policy.yaml', 'check it before rolling it out'],
    ['audit policy check policy.yaml --event audit.log', 'see what it would keep from this log'],
  ],
  async run({ out, json, signal }, { args, options }) {
    const { policy, warnings: fileWarnings } = await readAuditPolicy(args.file);
    const warnings = [...fileWarnings, ...lintPolicy(policy)];
    const evaluateRules = createRuleEvaluator(policy);
    const rules = [...policy.rules.keys(), -1].map((ruleIndex) => ({
      ...describeRule(policy, ruleIndex),
      events: 0,
      recorded: 0,
    }));
    using progress = createProgress();
    let eventCount = 0;
    for await (const { event } of readEventFiles(options.event, out.note)) {
      signal.throwIfAborted();
      const { ruleIndex, stages } = evaluateRules(toPolicyAttributes(event));
      const row = rules.at(ruleIndex) as (typeof rules)[number];
      row.events += 1;
      if (stages.includes(event.stage)) row.recorded += 1;
      eventCount += 1;
      progress.update(`${eventCount} events`);
    }
    if (json) await out.json(fromPlain({ warnings, rules }));
    else {
      const counts = options.event.length === 0 ? [] : (['events', 'recorded'] as const);
      const columns = (['rule', 'level', ...counts, 'matches'] as const).map((name) => ({
        title: name.toUpperCase(),
        format: (row: (typeof rules)[number]) => String(row[name]),
      }));
      await out.table(columns).add(rules);
      for (const warning of warnings) out.note(`warning: ${warning}`);
    }
    return warnings.length === 0 ? EXIT.ok : EXIT.differs;
  },
});

const explainCommand = defineCommand({
  path: 'audit policy explain',
  summary: 'show which rule of an audit policy applies to a request',
  details:
    'Works without a server. Describe one request with options, or pass recorded events. Rules are numbered from 0. Colonnade always records its own changes, reveals and merges, regardless of the rule.',
  args: ARGS,
  options: { ...REQUEST_OPTIONS, ...EVENT_OPTION },
  examples: [
    ['audit policy explain policy.yaml --verb get --resource secrets --namespace shop', 'one request'],
    ['audit policy explain policy.yaml --event audit.log --json', 'one line per event'],
  ],
  async run({ out, json, signal }, { args, options }) {
    const { policy, warnings } = await readAuditPolicy(args.file);
    for (const warning of warnings) out.note(`warning: ${warning}`);
    const evaluateRules = createRuleEvaluator(policy);
    const printDecision = (request: AuditAttributes, extraFields = {}) => {
      const { ruleIndex, stages } = evaluateRules(request);
      const result = { ...extraFields, ...describeRule(policy, ruleIndex), stages };
      if (json) return out.json(fromPlain(result));
      return out.fields(
        Object.entries(result).map(([name, value]) => [name, [value].flat().join(', ') || '-']),
      );
    };
    if (options.event.length === 0) return printDecision(buildRequestFromOptions(options));
    const extra = Object.entries(options).find(([name, value]) => name in REQUEST_OPTIONS && value?.length);
    if (extra !== undefined)
      throw usageError(`--${extra[0]} describes a request, so it cannot be used with --event`);
    for await (const { event } of readEventFiles(options.event, out.note)) {
      signal.throwIfAborted();
      await printDecision(toPolicyAttributes(event), {
        audit_id: event.auditID,
        request: `${event.verb} ${event.requestURI}`,
      });
      if (!json) await out.line('');
    }
  },
});

export const AUDIT_POLICY_COMMANDS = [checkCommand, explainCommand];

/** Returns a function that finds a request's rule index (-1 if none matches) and the stages that are recorded. */
function createRuleEvaluator(
  policy: AuditPolicy,
): (request: AuditAttributes) => { ruleIndex: number; stages: string[] } {
  const findRule = compileRuleFinder(policy.rules);
  const { evaluate } = compilePolicy(policy);
  return (request) => {
    const { level, omitStages } = evaluate(request);
    return {
      ruleIndex: findRule(request),
      stages: AUDIT_STAGES.filter((stage) => level !== 'None' && !omitStages.includes(stage)),
    };
  };
}

/**
 * Reconstructs the request as the policy saw it. kube-apiserver applies the policy before it reads a new object's name
 * from the body.
 */
function toPolicyAttributes(event: ParsedEvent): AuditAttributes {
  const request = toAuditAttributes(event);
  const isNameFromBody =
    request.verb === 'create' && request.subresource === '' && request.apiGroup !== AUDIT_API_GROUP;
  return isNameFromBody ? { ...request, name: '' } : request;
}

function buildRequestFromOptions(options: ParsedOptions<typeof REQUEST_OPTIONS>): AuditAttributes {
  const { verb, path, namespace = '', name = '', user = '', group: groups } = options;
  if (verb === undefined || (path === undefined) === (options.resource === undefined))
    throw usageError('specify --verb with either --resource or --path, or use --event');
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

function describeRule(
  { rules }: AuditPolicy,
  ruleIndex: number,
): Record<'rule' | 'level' | 'matches', string> {
  const rule = rules[ruleIndex];
  if (rule === undefined) return { rule: 'no rule', level: 'None', matches: 'requests that no rule matches' };
  return {
    rule: `rules[${ruleIndex}]`,
    level: rule.level,
    matches: describeConditions(rule).join('; ') || 'everything',
  };
}

function describeConditions({
  users,
  userGroups,
  verbs,
  namespaces,
  nonResourceURLs,
  ...rule
}: PolicyRule): string[] {
  const resources = rule.resources.map(({ group, resources: kinds, resourceNames }) => {
    const namesSuffix = resourceNames.length === 0 ? '' : ` named ${resourceNames.join(', ')}`;
    return `${kinds.join(', ') || 'all'}${namesSuffix} (${group || 'core'})`;
  });
  return Object.entries({ users, userGroups, verbs, resources, namespaces, nonResourceURLs })
    .filter(([, list]) => list.length > 0)
    .map(([name, list]) => `${name}: ${list.map((entry) => entry || '""').join(', ')}`);
}
