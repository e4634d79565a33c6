import { type ObjectRef, PARENT_REQUEST_ANNOTATION } from '@colonnade/contracts';
import type { AuditRecorder } from '../event/auditor.ts';
import type { AuditBacklog } from '../event/backlog.ts';
import type { AuditRequest } from '../event/request.ts';

/** One of the objects that a batch request changed, or a secret that a workload read. */
export type ChangedObject = {
  verb: string;
  objectRef: ObjectRef;
  annotations?: Readonly<Record<string, string>>;
};

const CONCURRENCY = 500;
/**
 * A read's records share the message, and so the sync, of the request's own record. More than this many would hold up
 * the responses to other requests.
 */
const MAX_SHARED = 100;
const SUCCESS_OUTCOME = { code: 200 };

/**
 * Stores a record for each change that a request made. Each gets its own audit ID, because receivers drop duplicate
 * IDs. If the stream stops accepting records, the rest go to the backlog.
 */
export async function recordChangedObjects(
  auditor: AuditRecorder,
  backlog: AuditBacklog,
  { auditID, ...request }: AuditRequest & { auditID: string },
  changes: readonly ChangedObject[],
): Promise<void> {
  const isShared = request.verb === 'get' && changes.length <= MAX_SHARED;
  let isStreamAccepting = true;
  const store = async (change: ChangedObject) => {
    const annotations = {
      ...request.annotations,
      ...change.annotations,
      [PARENT_REQUEST_ANNOTATION]: auditID,
    };
    const span = auditor.begin({ ...request, ...change, annotations });
    try {
      if (isStreamAccepting) return await (isShared ? span.complete : span.completeBatched)(SUCCESS_OUTCOME);
    } catch {
      isStreamAccepting = false;
    }
    const event = span.encode('ResponseComplete', SUCCESS_OUTCOME);
    if (event !== undefined) backlog.add(event, span.getAttemptedBatch('ResponseComplete'));
  };
  for (let start = 0; start < changes.length; start += CONCURRENCY)
    await Promise.all(changes.slice(start, start + CONCURRENCY).map(store));
}
