import {
  type BulkRecord,
  type CallContext,
  getMergeOptionsWarnings,
  getSubnetPatternWarnings,
  type ImportReport,
} from '@colonnade/contracts';
import type { EstateStore, OutsideServiceRecord } from '@colonnade/estate-store';
import {
  describeNormalizedScalar,
  describeSecretYamlOmission,
  describeValueType,
  getNameWarning,
  stringifyCanonical,
  type Value,
} from '@colonnade/value';
import type { KmsClient } from '../kms/kms.ts';
import { fetchSecretTypes } from '../secrets/secret-types.ts';
import { checkRemovedTypes } from '../subscriptions/warnings.ts';
import type { PlannedRecordWithLine } from './planned-record.ts';
import type { RecordParseFindings } from './read-records.ts';

export type ImportWarning = ImportReport['warnings'][number] & { isAboutSecret: boolean };

/**
 * Warns about parts of a record that may not be stored as intended. The report goes into the audit log, so warnings
 * never quote a value.
 */
export function findRecordWarnings(
  line: number,
  record: BulkRecord,
  { respellings = [], omissions = [] }: RecordParseFindings,
): ImportWarning[] {
  const isAboutSecret = record.kind === 'pillar' && record.is_secret === true;
  const respellingWarnings = respellings.map((respelling) => ({
    line: respelling.line,
    detail: describeNormalizedScalar(respelling, isAboutSecret || 'perhaps'),
    isAboutSecret,
  }));
  const ruleWarnings =
    record.kind === 'collection' && record.rule ? getSubnetPatternWarnings(record.rule) : [];
  if (record.kind !== 'pillar')
    return [...ruleWarnings.map((detail) => ({ line, detail, isAboutSecret })), ...respellingWarnings];
  const isEmpty = isAboutSecret && (record.value === null || record.value === '');
  const details = [
    getNameWarning(record.name),
    isEmpty ? 'the secret is empty' : undefined,
    warnAboutQuotedTag(record.outline),
    ...getMergeOptionsWarnings({ name: record.name, value: record.value ?? record.outline ?? null }),
  ];
  return [
    ...details.flatMap((detail) => (detail === undefined ? [] : [{ line, detail, isAboutSecret }])),
    ...(isAboutSecret && record.outline === undefined ? omissions : []).map((omission) => ({
      line: omission.line,
      detail: describeSecretYamlOmission(omission),
      isAboutSecret: true,
    })),
    ...respellingWarnings,
  ];
}

/**
 * Warns about a quoted `!secret`, because a record written as JSON but sent as YAML would store its secrets in plain
 * text.
 */
function warnAboutQuotedTag(outline: Value = null): string | undefined {
  if (!stringifyCanonical(outline).includes('{"!!secret":')) return undefined;
  return 'a quoted "!secret" is an ordinary key in YAML, so its value is not encrypted; write the tag !secret, or send JSON';
}

/** Warns about each secret whose new value has a different type. */
export async function findSecretTypeChanges(
  kms: Pick<KmsClient, 'types'>,
  steps: readonly PlannedRecordWithLine[],
  call: CallContext,
): Promise<ImportWarning[]> {
  const replaced = steps.flatMap(({ line, planned: { replaces } }) =>
    replaces === undefined ? [] : [{ line, ...replaces }],
  );
  const oldTypes = await fetchSecretTypes(kms, replaced, call);
  return replaced.flatMap(({ line, newType }, i) => {
    const oldType = oldTypes[i];
    if (oldType === undefined || oldType === newType) return [];
    return [
      {
        line,
        detail: `the secret will change from ${describeValueType(oldType)} to ${describeValueType(newType)}`,
        isAboutSecret: true,
      },
    ];
  });
}

export type ImportedService = { line: number; record: Omit<OutsideServiceRecord, 'tick'> };

/** Takes all of a file's services at once, because a later line may change the subscription that an earlier one breaks. */
export async function findRemovedTypeWarnings(
  store: Pick<EstateStore, 'listServices'>,
  services: readonly ImportedService[],
): Promise<ImportWarning[]> {
  const lines = new Map(services.map(({ line, record }) => [record.id, line]));
  const findings = await checkRemovedTypes(
    store,
    services.map(({ record }) => record),
  );
  return findings.map(({ publisher, warning }) => ({
    line: lines.get(publisher) ?? 1,
    detail: warning,
    isAboutSecret: false,
  }));
}
