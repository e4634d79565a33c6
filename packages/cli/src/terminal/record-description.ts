// Shows one record to a person. Scripts get the API's fields instead.
import { ColonnadeError } from '@colonnade/contracts';
import { isMapping, stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';
import { escapeLine } from './escape.ts';
import type { Output } from './output.ts';
import { formatAgeAndTime } from './times.ts';

type LabeledValues = Readonly<Record<string, Value | undefined>>;

/** Everything is printed in the order given. Undefined fields, undefined blocks and empty tables are left out. */
export type RecordDescription = {
  sentences?: readonly string[];
  fields?: LabeledValues;
  /** Text with several lines, such as YAML, by its heading. */
  blocks?: Readonly<Record<string, string | undefined>>;
  /** The keys of a table's rows are its headings. */
  tables?: readonly (readonly LabeledValues[])[];
};

export async function printRecordDescription(out: Output, description: RecordDescription): Promise<void> {
  const { sentences = [], fields = {}, blocks = {}, tables = [] } = description;
  for (const sentence of sentences) await out.line(escapeLine(sentence));
  const definedFields = Object.entries(fields).filter(([, value]) => value !== undefined);
  await out.fields(
    definedFields.map(([label, value]) => [label, formatSettingAsText(value)]),
    { wraps: true },
  );
  for (const [heading, text] of Object.entries(blocks)) {
    if (text === undefined) continue;
    await out.line(`\n${escapeLine(heading)}:`);
    for (const line of text.trimEnd().split('\n')) await out.line(`  ${escapeLine(line)}`);
  }
  for (const rows of tables) {
    if (rows[0] === undefined) continue;
    await out.line('');
    const columns = Object.keys(rows[0]).map((title) => ({
      title,
      format: (row: LabeledValues) => formatSettingAsText(row[title]),
    }));
    await out.table(columns).add(rows, { isComplete: true });
  }
}

/** Describes a record that has no description of its own: its name and state first, and no storage details. */
export function describeRecord({
  id,
  name,
  state,
  clock: _clock,
  etag: _etag,
  ...rest
}: ValueObject): RecordDescription {
  const otherFields = Object.entries(rest).map(([key, value]) => [
    toLabel(key.replace(/_at$/u, '')),
    key.endsWith('_at') && typeof value === 'string' ? formatAgeAndTime(value) : value,
  ]);
  return { fields: { name, id, state, ...Object.fromEntries(otherFields) } };
}

/** Formats a setting without JSON's punctuation. It hides types, so it is not for a pillar's value. */
export function formatSettingAsText(value: Value | undefined): string {
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (typeof value === 'string' || value === undefined || value === null) return value || '-';
  if (Array.isArray(value)) return value.map(formatSettingAsText).join(', ') || '-';
  if (!isMapping(value)) return stringifyOrdered(value);
  const parts = Object.entries(value).map(
    ([key, member]) => `${toLabel(key)}: ${formatSettingAsText(member)}`,
  );
  return parts.join('; ') || '-';
}

function toLabel(key: string): string {
  return key.replace(/^tgt_/u, 'target_').replaceAll('_', ' ');
}

/** Leaves an empty list out of a description. */
export function undefinedIfEmpty<T>(list: T[] | undefined): T[] | undefined {
  return list?.length ? list : undefined;
}

/** Waits for details that only a person gets. The command works without them, so a failure is only a warning. */
export async function awaitOptionalDetails<T>(
  out: Output,
  label: string,
  request: Promise<T>,
): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    out.note(`warning: cannot show ${label}: ${error.message}`);
    return undefined;
  }
}
