import { AsyncLocalStorage } from 'node:async_hooks';
import { buildPillarObjectRef, type ChangedObject } from '@colonnade/audit';
import {
  ENVIRONMENT_ANNOTATION,
  MINION_ANNOTATION,
  MOVE_ANNOTATIONS,
  type Operation,
  PROPOSAL_ANNOTATION,
  PROPOSAL_AUTHOR_ANNOTATION,
  parseEnv,
  REASON_ANNOTATION,
  RESTORED_ANNOTATION,
  RESULT_ANNOTATION,
  SUMMARY_ANNOTATION,
} from '@colonnade/contracts';
import type { ApiTokenRecord, PillarRecord } from '@colonnade/estate-store';
import { getCurrentAnnotation } from './audit-annotations.ts';
import type { RecordChange } from './pipeline-types.ts';

/** Collects a request's changes, so that a batch handler cannot forget to audit them. */
const changeStorage = new AsyncLocalStorage<ChangedObject[]>();

/** The request's annotations that the record of each of its changes repeats. */
const INHERITED_ANNOTATIONS = [
  RESULT_ANNOTATION,
  PROPOSAL_ANNOTATION,
  PROPOSAL_AUTHOR_ANNOTATION,
  REASON_ANNOTATION,
];

const WORKLOAD_READ_PATH = /^\/identity\/(.+\/)?pillars$/u;

type PillarLocation = { pillarenv: string; name: string };

/**
 * Runs a handler and adds its changes to `changes`. Skips single-pillar requests, whose audit record already names the
 * pillar.
 */
export function collectAuditChanges<T>(
  { method, path }: Operation,
  changes: ChangedObject[] | undefined,
  handle: () => T,
): T {
  const isBatch = method === 'GET' ? WORKLOAD_READ_PATH.test(path) : !path.startsWith('/pillars');
  return changes !== undefined && isBatch ? changeStorage.run(changes, handle) : handle();
}

/** Adds a record for a secret that the current request shows to a workload, so that searches find it as a reveal. */
export function recordWorkloadRead(pillar: PillarRecord): void {
  recordAuditChange({
    verb: 'reveal',
    objectRef: buildPillarObjectRef(pillar, 'reveal'),
    ...buildScopeAnnotations(pillar.pillarenv),
  });
}

/** Adds a record for each token that the current request ended along with something else. */
export function recordTokenDeletions(tokens: readonly ApiTokenRecord[]): void {
  for (const { id, sub } of tokens)
    recordAuditChange({
      verb: 'delete',
      objectRef: { resource: 'tokens', name: id },
      annotations: { [SUMMARY_ANNOTATION]: `user: ${sub}` },
    });
}

/** Adds a stored change to the current request's audit record. */
export function recordAuditChange(change: ChangedObject): void {
  const inherited = INHERITED_ANNOTATIONS.flatMap((name) => {
    const annotation = getCurrentAnnotation(name);
    return annotation === undefined ? [] : [[name, annotation]];
  });
  changeStorage
    .getStore()
    ?.push({ ...change, annotations: { ...Object.fromEntries(inherited), ...change.annotations } });
}

/** Returns undefined for the purge of a pillar that was already deleted. */
export function toAuditChange(record: RecordChange): ChangedObject | undefined {
  const verb = getAuditVerb(record);
  if (record.kind !== 'pillar') {
    const resource = `${record.kind.replace(/y$/u, 'ie')}s`;
    const rule = record.kind === 'collection' && record.isRule && { subresource: 'rule' };
    return { verb, objectRef: { resource, namespace: record.master, name: record.id, ...rule } };
  }
  const { before, after, isRestored } = record;
  const pillar = after ?? before;
  if (pillar === undefined) return undefined;
  const isMove = before && after && (before.name !== after.name || before.pillarenv !== after.pillarenv);
  const extraAnnotations = isRestored
    ? { [RESTORED_ANNOTATION]: 'true' }
    : isMove && buildMoveAnnotations(before, after);
  return {
    verb,
    objectRef: buildPillarObjectRef(pillar),
    annotations: { ...buildScopeAnnotations(pillar.pillarenv).annotations, ...extraAnnotations },
  };
}

function getAuditVerb({ before, after }: { before: unknown; after: unknown }): string {
  return after === undefined ? 'delete' : before === undefined ? 'create' : 'update';
}

/** Returns the annotations that name both ends of a move or a rename. */
export function buildMoveAnnotations(from: PillarLocation, to: PillarLocation): Record<string, string> {
  return {
    [MOVE_ANNOTATIONS.from.pillarenv]: from.pillarenv,
    [MOVE_ANNOTATIONS.from.name]: from.name,
    [MOVE_ANNOTATIONS.to.pillarenv]: to.pillarenv,
    [MOVE_ANNOTATIONS.to.name]: to.name,
  };
}

/**
 * Returns an annotation naming a pillar's minion or environment, because the audit record's namespace says only
 * `minion` or `root`.
 */
export function buildScopeAnnotations(pillarenv = ''): Pick<ChangedObject, 'annotations'> {
  const env = parseEnv(pillarenv);
  if (env.kind === 'minion') return { annotations: { [MINION_ANNOTATION]: `${env.master}/${env.minionId}` } };
  return env.kind === 'plain' && env.name !== 'base'
    ? { annotations: { [ENVIRONMENT_ANNOTATION]: env.name } }
    : {};
}
