import {
  type BulkRecord,
  type Call,
  type ImportReport,
  warnAboutMergeOptions,
  warnAboutRule,
} from '@colonnade/contracts';
import {
  canonicalText,
  describeOmission,
  describeRespelling,
  nameType,
  type Omission,
  type Value,
  type ValueObject,
  warnAboutName,
} from '@colonnade/value';
import { tagOf } from '@colonnade/value/outline';
import type { Kms } from '../kms/kms.ts';
import { findTypes } from '../secrets/types.ts';
import type { Step } from './planned.ts';
import type { Findings } from './read-records.ts';

export type Warning = ImportReport['warnings'][number] & { isOfSecret: boolean };

/**
 * Warns about parts of a record that may not be stored as intended. The report goes into the audit log, so warnings
 * never quote a value.
 */
export function warningsOf(
  line: number,
  record: BulkRecord,
  { respellings = [], omissions = [] }: Findings,
): Warning[] {
  const isAboutSecret = record.kind === 'pillar' && record.is_secret === true;
  const respellingWarnings = respellings.map((respelling) => ({
    line: respelling.line,
    detail: describeRespelling(respelling, isAboutSecret || 'perhaps'),
    isOfSecret: isAboutSecret,
  }));
  const ruleWarnings = record.kind === 'collection' && record.rule ? warnAboutRule(record.rule) : [];
  if (record.kind !== 'pillar')
    return [
      ...ruleWarnings.map((detail) => ({ line, detail, isOfSecret: isAboutSecret })),
      ...respellingWarnings,
    ];
  const isEmpty = isAboutSecret && (record.value === null || record.value === '');
  const isInSecret = ({ path = [] }: Omission) => {
    if (record.outline === undefined) return isAboutSecret;
    const field = path
      .slice(path.indexOf('outline') + 1)
      .reduce<Value | undefined>((node, step) => (node as ValueObject | null)?.[step], record.outline);
    return tagOf(field) === '!secret';
  };
  const details = [
    warnAboutName(record.name),
    isEmpty ? 'the secret is empty' : undefined,
    warnAboutQuotedTag(record.outline),
    ...warnAboutMergeOptions({ name: record.name, value: record.value ?? record.outline ?? null }),
  ];
  return [
    ...details.flatMap((detail) =>
      detail === undefined ? [] : [{ line, detail, isOfSecret: isAboutSecret }],
    ),
    ...omissions.filter(isInSecret).map((omission) => ({
      line: omission.line,
      detail: describeOmission(omission),
      isOfSecret: true,
    })),
    ...respellingWarnings,
  ];
}

/**
 * Warns about a quoted `!secret`, because a record written as JSON but sent as YAML would store its secrets in plain
 * text.
 */
function warnAboutQuotedTag(outline: Value = null): string | undefined {
  if (!canonicalText(outline).includes('{"!!secret":')) return undefined;
  return 'a quoted "!secret" is an ordinary key in YAML, so its value is not encrypted; write the tag !secret, or send JSON';
}

/** Warns about each secret whose new value has a different type. */
export async function findTypeChanges(
  kms: Pick<Kms, 'types'>,
  steps: readonly Step[],
  call: Call,
): Promise<Warning[]> {
  const replaced = steps.flatMap(({ line, planned: { replaces } }) =>
    replaces === undefined ? [] : [{ line, ...replaces }],
  );
  const before = await findTypes(kms, replaced, call);
  return replaced.flatMap(({ line, newType }, i) => {
    const oldType = before[i];
    if (oldType === undefined || oldType === newType) return [];
    return [
      {
        line,
        detail: `the secret will change from ${nameType(oldType)} to ${nameType(newType)}`,
        isOfSecret: true,
      },
    ];
  });
}
