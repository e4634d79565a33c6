import type { Item, Request } from '@colonnade/api-client';
import { serviceOfSource } from '@colonnade/contracts';
import { isMapping, keepJson, partsOfJson, type Value } from '@colonnade/value';
import type { Session } from '../session.ts';
import { type Columns, showPages, textOf } from '../terminal/answers.ts';

type EventList = 'GET /events' | 'GET /services/:id/dead-letters';

const attributeColumn =
  (name: string) =>
  ({ event }: Item<'GET /events'>) =>
    textOf(isMapping(event) ? event[name] : undefined);

const EVENT_COLUMNS = {
  NUMBER: { right: 'number' },
  STORED: 'stored_at',
  SOURCE: attributeColumn('source'),
  TYPE: attributeColumn('type'),
  ID: attributeColumn('id'),
} satisfies Columns<Item<'GET /events'>>;

const TERMINAL_COLUMNS = {
  NUMBER: { right: 'number' },
  STORED: 'stored_at',
  FROM: (row) => serviceOfSource(attributeColumn('source')(row)) ?? 'Colonnade',
  EVENT: attributeColumn('type'),
  'EVENT ID': attributeColumn('id'),
} satisfies Columns<Item<'GET /events'>>;

/** Makes `--json` print the numbers in each event with the exact digits that were sent. */
export function keepDigits<Page extends { items: readonly { event: Value }[] }>({
  answer: page,
  json,
}: {
  answer: Page;
  json: string;
}): Page {
  const texts = partsOfJson(partsOfJson(json).get('items') ?? '[]');
  for (const [index, { event }] of page.items.entries())
    if (isMapping(event)) keepJson(event, partsOfJson(texts.get(String(index)) ?? '{}').get('event') ?? '{}');
  return page;
}

/** Prints stored events or dead letters page by page. */
export function showEvents<Name extends EventList>(
  session: Session,
  name: Name,
  { limit, ...request }: Pick<Request<Name>, 'params' | 'query'> & { limit?: string | undefined },
  extraColumns: Columns<Item<'GET /services/:id/dead-letters'>> = {},
): Promise<void> {
  const read = (page: { limit: number; cursor: string | undefined }) => {
    const query = { ...(request.query as object), limit: String(page.limit), cursor: page.cursor };
    return session
      .api()
      .callWithJson(name as 'GET /services/:id/dead-letters', { ...request, query } as never)
      .then(keepDigits);
  };
  return showPages(session, limit, read, {
    ...(session.isForPerson ? TERMINAL_COLUMNS : EVENT_COLUMNS),
    ...extraColumns,
  });
}
