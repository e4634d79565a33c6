import type { Operation, OperationName, Permission } from '@colonnade/contracts';

/** Defined in src/build.ts. */
declare const OPERATION_ACCESS: Record<
  OperationName,
  [Permission, Operation['scope'], Operation['team'], isAlwaysAudited: boolean]
>;

const READ_DEADLINE_MS = 30_000;
const WRITE_DEADLINE_MS = 60_000;
/** The report says "Working", so it must not outlive the server by much. */
const HEALTH_DEADLINE_MS = 10_000;
/** These requests wait for the user's own programs. */
const HOOKS_DEADLINE_MS = 600_000;

/** The responses to these operations change only when the estate's clock does. Any other may change at any time. */
const CLOCKED_OPERATIONS: ReadonlySet<OperationName> = new Set([
  'GET /collections',
  'GET /collections/:id',
  'GET /history/deleted',
  'GET /masters/:master/minions/:id/changes',
  'GET /pillars/:pid',
  'GET /pillars/:pid/access',
  'GET /pillars/:pid/type',
  'GET /pillars/:pid/versions',
  'GET /pillars/:pid/versions/:tick',
  'GET /pillars/for-target',
  'GET /proposals',
  'GET /proposals/:id',
  'GET /proposals/:id/effects',
  'GET /protections',
  'GET /repositories',
  'GET /schemas',
  'GET /tokens',
  'GET /whoami',
  'POST /collections/:id/rule/preview',
  'POST /explain/preview',
  'POST /pillars/preview',
  'POST /pillars/search',
]);

export function getOperationAccess(name: OperationName) {
  return OPERATION_ACCESS[name];
}

export function changesOnlyWithClock(name: OperationName): boolean {
  return CLOCKED_OPERATIONS.has(name);
}

/** Whether no audit policy can leave the operation out of the log. */
export function isAlwaysAudited(name: OperationName): boolean {
  return OPERATION_ACCESS[name][3];
}

/** Whether the operation writes or reveals something, so that only the user may repeat it. */
export function isAction(name: OperationName): boolean {
  return !name.startsWith('GET ') && isAlwaysAudited(name);
}

/** Returns how many milliseconds the console waits for a response. */
export function getDeadlineMs(name?: OperationName): number {
  if (name === 'GET /health') return HEALTH_DEADLINE_MS;
  if (name === undefined || !isAction(name)) return READ_DEADLINE_MS;
  return name.includes('hooks') ? HOOKS_DEADLINE_MS : WRITE_DEADLINE_MS;
}
