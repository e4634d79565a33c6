import { formatShortList } from '@colonnade/contracts/short-list';
import type { ErrorObject } from 'ajv';

const MAX_LISTED_VALUES = 20;
const MAX_LIST_CHARS = 160;

/** Returns ajv's message, but lists the allowed values of an `enum`. It quotes only the schema, never the value. */
export function describeAjvError({ keyword, params, message = `breaks ${keyword}` }: ErrorObject): string {
  if (keyword !== 'enum') return message;
  const allowed = params.allowedValues as readonly unknown[];
  const listed: string[] = [];
  for (const text of allowed.slice(0, MAX_LISTED_VALUES).map((value) => JSON.stringify(value))) {
    if ([...listed, text].join(', ').length > MAX_LIST_CHARS) break;
    listed.push(text);
  }
  if (listed.length === 0) return message;
  return `must be one of ${formatShortList(listed, MAX_LISTED_VALUES, allowed.length)}`;
}
