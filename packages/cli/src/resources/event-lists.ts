import type { ListResponseItem, OperationRequest } from '@colonnade/api-client';
import { parseServiceSource } from '@colonnade/contracts';
import { attachRawJson, isMapping, splitJsonMembers, type Value } from '@colonnade/value';
import type { Session } from '../session.ts';
import { type Columns, formatValue, showPages } from '../terminal/results.ts';

type EventList = 'GET /events' | 'GET /services/:id/dead-letters';

const attributeColumn =
  (name: string) =>
  ({ event }: ListResponseItem<'GET /events'>) =>
    formatValue(isMapping(event) ? event[name] : undefined);

const EVENT_COLUMNS = {
  NUMBER: { right: 'number' },
  STORED: 'stored_at',
  SOURCE: attributeColumn('source'),
  TYPE: attributeColumn('type'),
  ID: attributeColumn('id'),
} satisfies Columns<ListResponseItem<'GET /events'>>;

const TERMINAL_COLUMNS = {
  NUMBER: { right: 'number' },
  STORED: 'stored_at',
  FROM: (row) => parseServiceSource(attributeColumn('source')(row)) ?? 'Colonnade',
  EVENT: attributeColumn('type'),
  'EVENT ID': attributeColumn('id'),
} satisfies Columns<ListResponseItem<'GET /events'>>;

/** Makes `--json` print the numbers in each event with the exact digits that were sent. */
export function preserveNumberDigits<Page extends { items: readonly { event: Value }[] }>({
  response: page,
  json,
}: {
  response: Page;
  json: string;
}): Page {
  const texts = splitJsonMembers(splitJsonMembers(json).get('items') ?? '[]');
  for (const [index, { event }] of page.items.entries())
    if (isMapping(event))
      attachRawJson(event, splitJsonMembers(texts.get(String(index)) ?? '{}').get('event') ?? '{}');
  return page;
}

/** Prints stored events or dead letters page by page. */
export function showEvents<Name extends EventList>(
  session: Session,
  name: Name,
  { limit, ...request }: Pick<OperationRequest<Name>, 'params' | 'query'> & { limit?: string | undefined },
  extraColumns: Columns<ListResponseItem<'GET /services/:id/dead-letters'>> = {},
): Promise<void> {
  const read = (page: { limit: number; cursor: string | undefined }) => {
    const query = { ...(request.query as object), limit: String(page.limit), cursor: page.cursor };
    return session
      .api()
      .callWithJson(name as 'GET /services/:id/dead-letters', { ...request, query } as never)
      .then(preserveNumberDigits);
  };
  return showPages(session, limit, read, {
    ...(session.isHumanReadable ? TERMINAL_COLUMNS : EVENT_COLUMNS),
    ...extraColumns,
  });
}
