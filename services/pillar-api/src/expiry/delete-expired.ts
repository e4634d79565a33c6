import type { Auditor } from '@colonnade/audit';
import { toColonnadeError } from '@colonnade/contracts';
import type { Estate } from '../estate/estate.ts';
import { actorNamed } from '../estate/pipeline-types.ts';
import type { Expired } from './find-expired.ts';

type Parts = { estate: Estate; auditor: Auditor };

const SELF = 'pillar-api';
/** A deleted task stays in the stream of task states for an hour, so the backlog of years would fill it. */
const PER_ROUND = 1000;

/** @throws ColonnadeError if the store or the audit stream fails */
export async function deleteExpired(
  parts: Parts,
  records: AsyncIterable<Expired>,
  signal: AbortSignal,
): Promise<void> {
  let count = 0;
  for await (const record of records) {
    if (signal.aborted || ++count > PER_ROUND) return;
    await deleteOne(parts, record);
  }
}

async function deleteOne(
  { estate, auditor }: Parts,
  { resource, name, path, deletion }: Expired,
): Promise<void> {
  try {
    await estate.submit({ door: 'automatic', actor: actorNamed(SELF), ...deletion });
  } catch (thrown) {
    // A user or another process got there first.
    if (['not_found', 'precondition_failed'].includes(toColonnadeError(thrown).code)) return;
    throw thrown;
  }
  const user = { username: SELF, groups: [SELF] };
  const span = auditor.begin({ verb: 'delete', requestURI: path, user, objectRef: { resource, name } });
  await span.complete({ code: 200 });
}
