import {
  ColonnadeError,
  decodeTree,
  type EstateFileRecord,
  type FilesHeader,
  parseMessage,
  toTolerantSchema,
  zEstateFileRecord,
} from '@colonnade/contracts';
import type { Session } from '../session.ts';

/**
 * Reads the stored records of a repository, or of the whole estate.
 * @param inherited asks for what a team's repository inherits instead
 */
export async function downloadEstateRecords(
  session: Session,
  repository: string | undefined,
  seenClock?: number,
  inherited?: 'true',
) {
  const query = { repository, seen: seenClock === undefined ? undefined : String(seenClock), inherited };
  const truncatedError = (cause?: unknown) =>
    new ColonnadeError('unavailable', 'the response was cut off; nothing was written', { cause });
  const response = await session.api().stream('GET /estate-files', { query });
  const text = await response.text().catch((cause) => Promise.reject(truncatedError(cause)));
  const [head, ...records] = text
    .split('\n')
    .slice(0, -1)
    .map((line) => decodeTree(toTolerantSchema(zEstateFileRecord), parseMessage(line)));
  if (head?.kind !== 'head' || head.records !== records.length) throw truncatedError();
  return { head: head satisfies FilesHeader, records: records as EstateFileRecord[] };
}
