import { AUDIT_PART_OF, type ObjectRef } from '@colonnade/contracts';
import type { AuditRecorder } from '../event/auditor.ts';
import type { Backlog } from '../event/backlog.ts';
import type { AuditRequest } from '../event/request.ts';

/** One of the objects that a batch request changed. */
export type Changed = { verb: string; objectRef: ObjectRef; annotations?: Readonly<Record<string, string>> };

const AT_ONCE = 500;
const DONE = { code: 200 };

/**
 * Stores a record for each change that a request made. Each gets its own audit ID, because receivers drop duplicate
 * IDs. If the stream stops accepting records, the rest go to the backlog.
 */
export async function recordChanged(
  auditor: AuditRecorder,
  backlog: Backlog,
  { auditID, ...request }: AuditRequest & { auditID: string },
  changed: readonly Changed[],
): Promise<void> {
  let isTaken = true;
  const store = async (one: Changed) => {
    const annotations = { ...one.annotations, [AUDIT_PART_OF]: auditID };
    const span = auditor.begin({ ...request, ...one, annotations });
    try {
      if (isTaken) return await span.completeBatched(DONE);
    } catch {
      isTaken = false;
    }
    const event = span.encode('ResponseComplete', DONE);
    if (event !== undefined) backlog.add(event);
  };
  for (let at = 0; at < changed.length; at += AT_ONCE)
    await Promise.all(changed.slice(at, at + AT_ONCE).map(store));
}
