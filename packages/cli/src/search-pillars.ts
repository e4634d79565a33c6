import type { ListResponseItem, OperationBody, TypedApiClient } from '@colonnade/api-client';

/**
 * Yields every pillar that matches, fetching one page at a time. The filter's `limit` is the size of a page.
 * @throws ColonnadeError from the API
 */
export async function* searchPillars(
  api: TypedApiClient,
  filter: OperationBody<'POST /pillars/search'>,
): AsyncGenerator<ListResponseItem<'POST /pillars/search'>> {
  let cursor: string | undefined;
  do {
    const page = await api.call('POST /pillars/search', { body: { ...filter, cursor } });
    yield* page.items;
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined);
}
