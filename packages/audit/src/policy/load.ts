import { AUDIT_LEVELS, AUDIT_STAGES, LIMITS } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { decodeDocument } from './decode.ts';
import { policyDecoder, type RawPolicy } from './policy-decoder.ts';
import {
  createPolicyError,
  type DocumentNode,
  parseJsonDocument,
  parseYamlDocument,
  quote,
} from './read-document.ts';

import type { AuditPolicy } from './types.ts';

/** An error in a policy and its location, such as `rules[3].resources[0].group`. */
type PolicyProblem = { location: string; reason: string };
type ReportProblem = (location: string, reason: string) => void;
type RawRule = RawPolicy['rules'][number];

/** Validates a decoded policy like k8s.io/apiserver/pkg/apis/audit/validation, and returns every error. */
function findPolicyProblems({ omitStages, rules }: RawPolicy): readonly PolicyProblem[] {
  const problems: PolicyProblem[] = [];
  const report: ReportProblem = (location, reason) => void problems.push({ location, reason });
  checkStages(omitStages, 'omitStages', report);
  for (const [i, rule] of rules.entries()) checkRule(rule, `rules[${i}]`, report);
  if (problems.length === 0 && rules.length === 0) report('rules', 'a policy needs at least one rule');
  return problems;
}

function checkRule(rule: RawRule, location: string, report: ReportProblem): void {
  const { level, resources, namespaces, nonResourceURLs: urls } = rule;
  if (!(AUDIT_LEVELS as readonly string[]).includes(level))
    report(
      `${location}.level`,
      level === '' ? 'a rule needs a level' : `must be one of ${AUDIT_LEVELS.join(', ')}`,
    );
  for (const [i, url] of urls.entries()) {
    if (url !== '*' && !url.startsWith('/'))
      report(`${location}.nonResourceURLs[${i}]`, 'must begin with "/", or be "*"');
    if (url.slice(0, -1).includes('*'))
      report(`${location}.nonResourceURLs[${i}]`, '"*" may only be the last character');
  }
  for (const [i, entry] of resources.entries()) checkResources(entry, `${location}.resources[${i}]`, report);
  checkStages(rule.omitStages, `${location}.omitStages`, report);
  if (resources.length + namespaces.length > 0 && urls.length > 0)
    report(`${location}.nonResourceURLs`, 'a rule cannot apply to both resources and non-resource URLs');
}

const SUBDOMAIN = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const SUBDOMAIN_MAX = 253;

function checkResources(entry: RawRule['resources'][number], location: string, report: ReportProblem): void {
  const { group, resources, resourceNames } = entry;
  const isGroup = group === '' || group === '*' || (group.length <= SUBDOMAIN_MAX && SUBDOMAIN.test(group));
  if (!isGroup)
    report(
      `${location}.group`,
      `${quote(group)} is not an API group: use a lowercase DNS name without a version`,
    );
  if (resourceNames.length > 0 && resources.length === 0)
    report(`${location}.resourceNames`, 'resource names require at least one resource');
}

function checkStages(stages: readonly string[], location: string, report: ReportProblem): void {
  for (const [i, stage] of stages.entries())
    if (!(AUDIT_STAGES as readonly string[]).includes(stage))
      report(`${location}[${i}]`, `must be one of ${AUDIT_STAGES.join(', ')}`);
}

export type LoadedPolicy = {
  policy: AuditPolicy;
  /** Problems that don't invalidate the policy, such as unknown fields, duplicate fields or an old apiVersion. */
  warnings: readonly string[];
};

const GROUP = 'audit.k8s.io';
const VERSION = `${GROUP}/v1`;
const OLD_VERSION = `${GROUP}/v1beta1`;
const MAX_BYTES = LIMITS.natsPayloadBytes;

/**
 * Loads an audit policy from YAML or JSON. It rejects what Kubernetes 1.37 rejects, and gives the same warnings. Unlike
 * Kubernetes, it also reads `audit.k8s.io/v1beta1`, which is identical to v1.
 * @param options.strict treat warnings as errors
 * @throws ColonnadeError `misconfigured`, with the location of every error
 */
export function loadPolicy(input: string | Uint8Array, options: { strict: boolean }): LoadedPolicy {
  const { node, warnings } = parseInput(input);
  const version = checkKind(node);
  if (version !== VERSION) warnings.push(`apiVersion ${version} is outdated and is read as ${VERSION}`);
  const { value, warnings: decodeWarnings } = decodeDocument(policyDecoder, node);
  warnings.push(...decodeWarnings);
  const problems = findPolicyProblems(value);
  if (problems.length > 0) throw toPolicyError(problems);
  if (options.strict && warnings.length > 0) {
    throw createPolicyError(`rejected because strict mode treats warnings as errors: ${warnings.join('; ')}`);
  }
  const { rules, omitStages, omitManagedFields } = value as AuditPolicy;
  return { policy: { rules, omitStages, omitManagedFields }, warnings };
}

function parseInput(input: string | Uint8Array): { node: DocumentNode; warnings: string[] } {
  if (Buffer.byteLength(input) > MAX_BYTES) throw createPolicyError(`larger than ${MAX_BYTES} bytes`);
  const text = typeof input === 'string' ? input : decodeTextFile(input, 'it');
  if (/^\s*\{/u.test(text) && !text.startsWith('\ufeff'))
    return { node: parseJsonDocument(text), warnings: [] };
  // YAML forbids these characters, but the parser would accept them.
  const control = text.search(/[\0-\x08\x0b\x0c\x0e-\x1f\x7f\x80-\x84\x86-\x9f\ufffe\uffff]|(?!^)\ufeff/u);
  if (control >= 0)
    throw createPolicyError(
      'control characters are not allowed',
      `line ${text.slice(0, control).split('\n').length}`,
    );
  const { node, duplicates, ignoredDocuments } = parseYamlDocument(text);
  const warnings = duplicates.length === 0 ? [] : [['yaml: unmarshal errors:', ...duplicates].join('\n  ')];
  if (ignoredDocuments > 0) warnings.push('only the first YAML document is read');
  return { node, warnings };
}

/**
 * Checks the kind and returns the apiVersion. Kubernetes treats a missing kind as Policy, and matches both field names
 * case-insensitively.
 */
function checkKind(node: DocumentNode): string {
  if (node.kind !== 'map') throw createPolicyError('a policy must be a mapping', 'the policy');
  const version = findStringField(node, 'apiVersion') ?? '';
  const kind = findStringField(node, 'kind') ?? '';
  if (version !== VERSION && version !== OLD_VERSION) {
    throw createPolicyError(version === '' ? `missing: ${VERSION}` : `must be ${VERSION}`, 'apiVersion');
  }
  if (kind !== '' && kind !== 'Policy') throw createPolicyError('must be Policy', 'kind');
  return version;
}

function findStringField(node: DocumentNode & { kind: 'map' }, name: string): string | undefined {
  let fieldValue: string | undefined;
  for (const [key, value] of node.entries) {
    if (foldCase(key) !== foldCase(name)) continue;
    if (value.kind === 'string') fieldValue = value.value;
    else if (value.kind !== 'null') throw createPolicyError('must be a string', key);
  }
  return fieldValue;
}

function foldCase(name: string): string {
  return name.replaceAll('\u017f', 's').toLowerCase();
}

function toPolicyError(problems: readonly PolicyProblem[]): Error {
  const [first, ...others] = problems;
  const otherTexts = others.map(({ location, reason }) => `${location}: ${reason}`);
  return createPolicyError([first?.reason, ...otherTexts].join('; '), first?.location);
}
