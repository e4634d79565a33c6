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
  const isOfSecret = record.kind === 'pillar' && record.is_secret === true;
  const respelled = respellings.map((one) => ({
    line: one.line,
    detail: describeRespelling(one, isOfSecret || 'perhaps'),
    isOfSecret,
  }));
  const ofRule = record.kind === 'collection' && record.rule ? warnAboutRule(record.rule) : [];
  if (record.kind !== 'pillar')
    return [...ofRule.map((detail) => ({ line, detail, isOfSecret })), ...respelled];
  const isEmpty = isOfSecret && (record.value === null || record.value === '');
  const isInSecret = ({ path = [] }: Omission) => {
    if (record.outline === undefined) return isOfSecret;
    const field = path
      .slice(path.indexOf('outline') + 1)
      .reduce<Value | undefined>((at, step) => (at as ValueObject | null)?.[step], record.outline);
    return tagOf(field) === '!secret';
  };
  const doubts = [
    warnAboutName(record.name),
    isEmpty ? 'the secret is empty' : undefined,
    doubtQuotedTag(record.outline),
    ...warnAboutMergeOptions({ name: record.name, value: record.value ?? record.outline ?? null }),
  ];
  return [
    ...doubts.flatMap((detail) => (detail === undefined ? [] : [{ line, detail, isOfSecret }])),
    ...omissions.filter(isInSecret).map((one) => ({
      line: one.line,
      detail: describeOmission(one),
      isOfSecret: true,
    })),
    ...respelled,
  ];
}

/**
 * Warns about a quoted `!secret`, because a record written as JSON but sent as YAML would store its secrets in plain
 * text.
 */
function doubtQuotedTag(outline: Value = null): string | undefined {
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
    const old = before[i];
    if (old === undefined || old === newType) return [];
    return [
      {
        line,
        detail: `the secret will change from ${nameType(old)} to ${nameType(newType)}`,
        isOfSecret: true,
      },
    ];
  });
}
