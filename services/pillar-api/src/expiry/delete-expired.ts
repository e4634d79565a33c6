import type { Auditor } from '@colonnade/audit';
import { toColonnadeError } from '@colonnade/contracts';
import type { Estate } from '../estate/estate.ts';
import { createRequestlessActor } from '../estate/pipeline-types.ts';
import type { ExpiredRecord } from './find-expired.ts';

type Deps = { estate: Estate; auditor: Auditor };

const SYSTEM_ACTOR = 'pillar-api';
/** A deleted task stays in the stream of task states for an hour, so the backlog of years would fill it. */
const MAX_DELETIONS_PER_ROUND = 1000;

/** @throws ColonnadeError if the store or the audit stream fails */
export async function deleteExpired(
  deps: Deps,
  records: AsyncIterable<ExpiredRecord>,
  signal: AbortSignal,
): Promise<void> {
  let count = 0;
  for await (const record of records) {
    if (signal.aborted || ++count > MAX_DELETIONS_PER_ROUND) return;
    await deleteRecord(deps, record);
  }
}

async function deleteRecord(
  { estate, auditor }: Deps,
  { resource, name, path, deletion }: ExpiredRecord,
): Promise<void> {
  try {
    await estate.submit({ door: 'automatic', actor: createRequestlessActor(SYSTEM_ACTOR), ...deletion });
  } catch (error) {
    // A user or another process got there first.
    if (['not_found', 'precondition_failed'].includes(toColonnadeError(error).code)) return;
    throw error;
  }
  const user = { username: SYSTEM_ACTOR, groups: [SYSTEM_ACTOR] };
  const span = auditor.begin({ verb: 'delete', requestURI: path, user, objectRef: { resource, name } });
  await span.complete({ code: 200 });
}
