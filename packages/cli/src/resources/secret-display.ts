import { toLookup } from '@colonnade/api-client/lookups';
import { describeAudience, describeLookupLines, fetchAudience } from '../descriptions/secrets.ts';
import type { Session } from '../session.ts';
import { printRecordDescription } from '../terminal/record-description.ts';
import {
  type Columns,
  formatPillarValue,
  type Pillar,
  showTable,
  TARGET_COLUMN,
  warnIfFiltered,
} from '../terminal/results.ts';
import { formatAgeAndTime } from '../terminal/times.ts';
import { describeScope } from './secret-scope.ts';

export const VALUE_COLUMNS: Columns<Pillar> = {
  NAME: (value) => toLookup(value)?.name ?? value.name,
  ENV: (value) => toLookup(value)?.env ?? '-',
  SCOPE: TARGET_COLUMN,
  BY: 'updated_by',
  CHANGED: 'updated_at',
  PID: 'pid',
};

export async function showValues(session: Session, values: readonly Pillar[]): Promise<void> {
  const { out } = session;
  const items = [];
  for (const value of values) {
    const lookup = await fetchAudience(session, value);
    items.push({ ...value, ...(lookup && { lookup }) });
  }
  if (session.json) return await out.json({ items });
  if (!session.isHumanReadable)
    return await showTable(session, items, {
      ...VALUE_COLUMNS,
      USERS: ({ lookup }) => String(lookup?.users ?? '-'),
      ASSUMED: ({ lookup }) => String(lookup?.assumed_users ?? '-'),
    });
  for (const [index, value] of items.entries()) {
    if (index > 0) await out.line('');
    const { name, env = '(shared)' } = toLookup(value) ?? {};
    await printRecordDescription(out, {
      fields: {
        secret: name,
        environment: env,
        scope: describeScope(value),
        value: formatPillarValue({ ...value, hidden: false }),
        ...describeAudience(value.lookup),
        changed: formatAgeAndTime(value.updated_at, value.updated_by),
        pid: value.pid,
      },
      blocks: index === items.length - 1 ? describeLookupLines(value) : {},
    });
  }
  warnIfFiltered(session);
}
