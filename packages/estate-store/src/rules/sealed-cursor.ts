import { ColonnadeError } from '@colonnade/contracts/basics';

/**
 * A position in the list of encrypted values. The list has the pillars in pid order, followed by the versions in pid
 * and tick order.
 */
export type SealedValuesCursor = { table: 'pillars' | 'versions'; pid: string; tick: number };

/** @throws ColonnadeError `bad_request` */
export function parseSealedValuesCursor(after: string | undefined): SealedValuesCursor {
  if (after === undefined) return { table: 'pillars', pid: '', tick: -1 };
  const [table, tick, ...pid] = after.split(' ');
  if ((table !== 'pillars' && table !== 'versions') || !/^-?\d+$/u.test(tick ?? ''))
    throw new ColonnadeError('bad_request', 'not a valid cursor for the list of secrets');
  return { table, tick: Number(tick), pid: pid.join(' ') };
}

/** @param last undefined at the end of a table, which moves the cursor to the next table or ends the list */
export function formatSealedValuesCursor(
  table: SealedValuesCursor['table'],
  last: { pid: string; tick: number } | undefined,
): string | undefined {
  if (last !== undefined) return `${table} ${last.tick} ${last.pid}`;
  return table === 'pillars' ? 'versions -1 ' : undefined;
}
