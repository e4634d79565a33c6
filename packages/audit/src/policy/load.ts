import { AUDIT_LEVELS, AUDIT_STAGES, LIMITS } from '@colonnade/contracts';
import { decodeAll } from './decode.ts';
import { policyType, type RawPolicy } from './policy-type.ts';
import { type Node, policyError, quote, readJson, readYaml } from './read-document.ts';

import type { AuditPolicy } from './types.ts';

/** What is wrong with a policy, and where: `rules[3].resources[0].group`. */
type PolicyFault = { place: string; why: string };
type Report = (place: string, why: string) => void;
type RawRule = RawPolicy['rules'][number];

/** Checks what decoding leaves open, as k8s.io/apiserver/pkg/apis/audit/validation does. @returns every fault */
function faultsOf({ omitStages, rules }: RawPolicy): readonly PolicyFault[] {
  const faults: PolicyFault[] = [];
  const report: Report = (place, why) => void faults.push({ place, why });
  checkStages(omitStages, 'omitStages', report);
  for (const [i, rule] of rules.entries()) checkRule(rule, `rules[${i}]`, report);
  if (faults.length === 0 && rules.length === 0) report('rules', 'a policy needs at least one rule');
  return faults;
}

function checkRule(rule: RawRule, place: string, report: Report): void {
  const { level, resources, namespaces, nonResourceURLs: urls } = rule;
  if (!(AUDIT_LEVELS as readonly string[]).includes(level))
    report(
      `${place}.level`,
      level === '' ? 'a rule needs a level' : `must be one of ${AUDIT_LEVELS.join(', ')}`,
    );
  for (const [i, url] of urls.entries()) {
    if (url !== '*' && !url.startsWith('/'))
      report(`${place}.nonResourceURLs[${i}]`, 'must begin with "/", or be "*"');
    if (url.slice(0, -1).includes('*'))
      report(`${place}.nonResourceURLs[${i}]`, '"*" may only be the last character');
  }
  for (const [i, entry] of resources.entries()) checkResources(entry, `${place}.resources[${i}]`, report);
  checkStages(rule.omitStages, `${place}.omitStages`, report);
  if (resources.length + namespaces.length > 0 && urls.length > 0)
    report(`${place}.nonResourceURLs`, 'a rule cannot be for resources and for non-resource URLs');
}

const SUBDOMAIN = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const SUBDOMAIN_MAX = 253;

function checkResources(entry: RawRule['resources'][number], place: string, report: Report): void {
  const { group, resources, resourceNames } = entry;
  const isGroup = group === '' || group === '*' || (group.length <= SUBDOMAIN_MAX && SUBDOMAIN.test(group));
  if (!isGroup)
    report(
      `${place}.group`,
      `${quote(group)} is not an API group: write a DNS name in lower case, without a version`,
    );
  if (resourceNames.length > 0 && resources.length === 0)
    report(`${place}.resourceNames`, 'names need at least one resource');
}

function checkStages(stages: readonly string[], place: string, report: Report): void {
  for (const [i, stage] of stages.entries())
    if (!(AUDIT_STAGES as readonly string[]).includes(stage))
      report(`${place}[${i}]`, `must be one of ${AUDIT_STAGES.join(', ')}`);
}

export type LoadedPolicy = {
  policy: AuditPolicy;
  /** What is suspicious and accepted all the same: unknown fields, fields given twice, an old apiVersion. */
  warnings: readonly string[];
};

const GROUP = 'audit.k8s.io';
const VERSION = `${GROUP}/v1`;
const OLD_VERSION = `${GROUP}/v1beta1`;
const MAX_BYTES = LIMITS.natsPayloadBytes;

/**
 * Loads an audit policy from YAML or JSON. What Kubernetes 1.37 refuses is refused; what it accepts with a
 * warning is accepted with that warning. Beyond Kubernetes, `audit.k8s.io/v1beta1` is read as v1, which it equals.
 * @param options.strict refuse what would be a warning
 * @throws ColonnadeError `misconfigured` naming every place that is at fault
 */
export function loadPolicy(input: string | Uint8Array, options: { strict: boolean }): LoadedPolicy {
  const { node, warnings } = read(input);
  const version = checkKind(node);
  if (version !== VERSION) warnings.push(`apiVersion ${version} is old and read as ${VERSION}`);
  const { value, faults: suspicious } = decodeAll(policyType, node);
  warnings.push(...suspicious);
  const faults = faultsOf(value);
  if (faults.length > 0) throw refusal(faults);
  if (options.strict && warnings.length > 0) {
    throw policyError(
      `refused because it is read strictly, which treats warnings as errors: ${warnings.join('; ')}`,
    );
  }
  const { rules, omitStages, omitManagedFields } = value as AuditPolicy;
  return { policy: { rules, omitStages, omitManagedFields }, warnings };
}

function read(input: string | Uint8Array): { node: Node; warnings: string[] } {
  const bytes = typeof input === 'string' ? Buffer.from(input) : input;
  if (bytes.length > MAX_BYTES) throw policyError(`larger than ${MAX_BYTES} bytes`);
  const text = Buffer.from(bytes).toString('utf8');
  if (/^\s*\{/u.test(text) && !text.startsWith('\ufeff')) return { node: readJson(text), warnings: [] };
  if (!Buffer.from(text).equals(bytes)) throw policyError('not valid UTF-8');
  // What YAML's character set leaves out; the parser would let it pass.
  const control = text.search(/[\0-\x08\x0b\x0c\x0e-\x1f\x7f\x80-\x84\x86-\x9f\ufffe\uffff]|(?!^)\ufeff/u);
  if (control >= 0)
    throw policyError('a control character', `line ${text.slice(0, control).split('\n').length}`);
  const { node, duplicates, ignoredDocuments } = readYaml(text);
  const warnings = duplicates.length === 0 ? [] : [['yaml: unmarshal errors:', ...duplicates].join('\n  ')];
  if (ignoredDocuments > 0) warnings.push('only the first YAML document is read');
  return { node, warnings };
}

/** The apiVersion of a Policy. Kubernetes takes a missing kind for a Policy, and looks for both names in any case. */
function checkKind(node: Node): string {
  if (node.kind !== 'map') throw policyError('a policy must be a mapping', 'the policy');
  const version = fieldOf(node, 'apiVersion') ?? '';
  const kind = fieldOf(node, 'kind') ?? '';
  if (version !== VERSION && version !== OLD_VERSION) {
    throw policyError(version === '' ? `missing: ${VERSION}` : `must be ${VERSION}`, 'apiVersion');
  }
  if (kind !== '' && kind !== 'Policy') throw policyError('must be Policy', 'kind');
  return version;
}

function fieldOf(node: Node & { kind: 'map' }, name: string): string | undefined {
  let found: string | undefined;
  for (const [key, value] of node.entries) {
    if (fold(key) !== fold(name)) continue;
    if (value.kind === 'string') found = value.value;
    else if (value.kind !== 'null') throw policyError('must be a text', key);
  }
  return found;
}

function fold(name: string): string {
  return name.replaceAll('\u017f', 's').toLowerCase();
}

function refusal(faults: readonly PolicyFault[]): Error {
  const [first, ...others] = faults.map(({ place, why }) => ({ place, text: `${place}: ${why}` }));
  const texts = [first?.text, ...others.map(({ text }) => text)];
  return policyError(texts.join('; ').slice((first?.place.length ?? 0) + 2), first?.place);
}
