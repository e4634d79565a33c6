import type { Inbox } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import type { DecodedOperationPart } from '../http/route.ts';
import { parseSeqCursor } from '../service-events/event-views.ts';
import { findNewestMessages } from '../service-events/newest-events.ts';

/**
 * Reads a page of dead letters. `nextSeq` is the cursor of the next one.
 * @throws ColonnadeError `unprocessable`
 */
export async function readDeadLetterPage(
  inbox: Inbox,
  query: DecodedOperationPart<'GET /services/:id/dead-letters', 'query'>,
) {
  const { cursor, search, order } = query;
  const limit = Number(query.limit ?? 100);
  if (order === 'newest') {
    const [oldest] = await inbox.readDeadLetters(0, 1);
    const { lastSeq } = await inbox.openFailed('dead');
    const source = { firstSeq: oldest?.seq ?? lastSeq, lastSeq, read: inbox.readDeadLetters };
    const fromSeq = cursor === undefined ? undefined : parseSeqCursor(cursor);
    return await findNewestMessages(source, { search, fromSeq, limit });
  }
  if (search) throw new ColonnadeError('unprocessable', 'search: needs order=newest', { field: 'search' });
  const messages = await inbox.readDeadLetters(parseSeqCursor(cursor), limit);
  const last = messages.at(-1);
  const hasMore = last !== undefined && (await inbox.readDeadLetters(last.seq, 1)).length > 0;
  return { messages, nextSeq: hasMore ? last.seq : undefined };
}
