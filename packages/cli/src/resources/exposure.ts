import type { Api, Item, Query } from '@colonnade/api-client';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { showTable, targetText } from '../terminal/answers.ts';

type Row = Item<'GET /exposure'>;

export const exposure = defineCommand({
  path: 'exposure',
  summary: 'list the secrets that a user or a minion may know',
  details:
    'It lists present values only, each with the command that rotates or replaces it. Standard error says what the list cannot see. It needs an admin.',
  options: {
    user: { value: 'USER', help: 'what this user wrote or revealed, and what was once plain' },
    minion: {
      value: 'MASTER/ID',
      help: 'what this minion could get, also in former collections; it may be deleted',
    },
    collection: {
      value: 'ID',
      repeat: true,
      help: 'a former collection of the minion that its history lacks; repeatable',
    },
  },
  examples: [
    ['exposure --minion salt-east/shop-1.example', 'after a minion was taken'],
    ['exposure --user ada', 'after a person has left'],
  ],
  async run(session, { options }) {
    const query = queryOf(options);
    const answer = await readExposure(session.api(), query);
    if (session.json) return await session.out.json(answer);
    await showTable(session, answer.items, {
      TARGET: targetText,
      NAME: 'name',
      FIELD: 'field',
      WHY: 'why',
      COMMAND: 'command',
    });
    if (answer.items.length === 0) session.out.note('No secret was found.');
    for (const limit of answer.limits) session.out.note(limit);
  },
});

/** @throws ColonnadeError `misconfigured` */
function queryOf(options: {
  user?: string;
  minion?: string;
  collection: readonly string[];
}): Query<'GET /exposure'> {
  const { user, minion, collection } = options;
  if ((user === undefined) === (minion === undefined))
    throw usageError('give either --user USER or --minion MASTER/ID');
  if (minion === undefined && collection.length > 0) throw usageError('--collection goes with --minion');
  if (minion === undefined) return { user };
  const [, master, id] = /^([^/]+)\/(.+)$/u.exec(minion) ?? [];
  if (id === undefined) throw usageError('give the minion as --minion MASTER/ID');
  return { master, minion_id: id, collections: collection.join(',') || undefined };
}

/** All pages as one. Two pages may name a secret for different reasons. */
async function readExposure(api: Api, query: Query<'GET /exposure'>) {
  const rows = new Map<string, Row>();
  const limits = new Set<string>();
  let cursor: string | undefined;
  do {
    const page = await api.call('GET /exposure', { query: { ...query, cursor } });
    for (const row of page.items) {
      const key = `${row.pid} ${row.field}`;
      rows.set(key, { ...row, why: [...new Set([...(rows.get(key)?.why ?? []), ...row.why])] });
    }
    for (const limit of page.limits) limits.add(limit);
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined);
  const items = [...rows.values()].sort((a, b) => (a.command < b.command ? -1 : 1));
  return { items, limits: [...limits], next_cursor: null };
}
