import {
  type CallContext,
  ColonnadeError,
  hasOutline,
  isWholeSecret,
  missingRecordErrorOptions,
  type PillarContext,
  pillarAad,
  readOutline,
} from '@colonnade/contracts';
import type { PillarDraft, PillarRecord, PillarVersion } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { createPastTargetLocator } from '../auth/past-targets.ts';
import { requirePermissionOn } from '../auth/rights.ts';
import type { Estate } from '../estate/estate.ts';
import type { ChangeRequest } from '../estate/pipeline-types.ts';
import { planRegenerationOnRestore } from '../generated-values/outlived-values.ts';
import { buildEtag, checkIfMatch, type Preconditions } from '../http/etag.ts';
import { implement, type Route } from '../http/route.ts';
import type { KmsClient } from '../kms/kms.ts';
import { findUndecryptable } from '../kms/kms-check.ts';
import { assertChecksPassed } from '../pipeline/checks/run.ts';
import { relocateValue } from '../secrets/outlines/relocate.ts';
import type { RouteDeps } from './deps.ts';
import { rejectIfGenerated, withExistingPillarPath } from './pillars.ts';
import { requirePillarVersion } from './versions.ts';
import { toPillarView } from './views.ts';

/**
 * Stores an earlier version's value as a new version at the pillar's current location. A deleted pillar comes back with
 * its original pid, name and target. A restore never turns a whole secret into another kind of pillar, or the reverse.
 */
export function pillarRestoreRoutes({ estate, kms }: RouteDeps): readonly Route[] {
  return [
    implement(
      'POST /pillars/:pid/restore',
      async ({ principal, actor, params: { pid }, body, conditions, call }) => {
        const current = await findCurrentPillar(estate, pid, conditions);
        await requirePermissionOn(principal, 'pillar:write', current);
        const version = await requirePillarVersion(estate.store, pid, body.tick, 'tick');
        await requirePastRights(estate, principal, version, current);
        assertRestorable(version, current);
        if ('op' in current)
          rejectIfGenerated(version, `an admin can read it with "colonnade pillar reveal ${pid}"`);
        rejectIfGenerated(version);
        const { isSecret } = version;
        const { tgtType, tgtId, pillarenv, name, createdBy, createdAtMs } = current;
        const value = await resolveRestoredValue(kms, principal, version, current, call);
        const past = { pid, tgtType, tgtId, pillarenv, name, value, isSecret };
        const { draft, warnings, generate } = await planRegenerationOnRestore(
          estate.store,
          past,
          version.tick,
        );
        const buildChange = (record: PillarDraft): ChangeRequest => ({
          door: 'pillar',
          actor,
          mutations: [{ kind: 'pillar.restore', expectTick: current.tick, record }],
        });
        // Check first, so that a refused restore issues no certificate.
        if (generate) assertChecksPassed(await estate.preview(buildChange(draft)));
        const record = (await generate?.(kms, call)) ?? draft;
        const { clock, atMs } = await estate.submit(buildChange(record)).catch(async (error) => {
          throw await withExistingPillarPath(estate, record, error);
        });
        const metadata = {
          createdBy,
          createdAtMs,
          updatedBy: principal.sub,
          updatedAtMs: atMs,
          tick: clock.tick,
        };
        const view = toPillarView({ ...record, ...metadata }, clock.incarnation);
        return { body: warnings.length === 0 ? view : { ...view, warnings } };
      },
    ),
  ];
}

/**
 * Checks the caller's rights where the pillar used to be, because another collection or minion may have that ID today.
 * @throws ColonnadeError `forbidden`
 */
async function requirePastRights(
  estate: Estate,
  principal: Principal,
  version: PillarVersion,
  current: PillarRecord | PillarVersion,
): Promise<void> {
  const pastTargets = createPastTargetLocator(estate.store, principal);
  if ('op' in current)
    await requirePermissionOn(principal, 'pillar:write', await pastTargets.locateVersion(current));
  const source = await pastTargets.locateVersion(version);
  await requirePermissionOn(principal, 'estate:read', source);
  if (source === version || !version.isSecret) return;
  if (pillarAad(version) === pillarAad(current)) await requirePermissionOn(principal, 'pillar:write', source);
  else if (readOutline(version.value)?.sealed.length !== 0)
    await requirePermissionOn(principal, 'secret:reveal', source);
}

/** Finds the pillar and checks the preconditions: If-Match if it exists, or If-None-Match: * if it was deleted. */
async function findCurrentPillar(
  estate: Estate,
  pid: string,
  conditions: Preconditions,
): Promise<PillarRecord | PillarVersion> {
  const pillar = await estate.store.getPillar(pid);
  if (pillar !== undefined) {
    if (conditions.ifNoneMatch !== undefined)
      throw new ColonnadeError('precondition_failed', 'the pillar already exists', {
        field: 'If-None-Match',
      });
    checkIfMatch(conditions, buildEtag(pid, await estate.incarnation(), pillar.tick));
    return pillar;
  }
  const last = await estate.store.getVersion(pid);
  if (last === undefined)
    throw new ColonnadeError('not_found', 'there is no such pillar', missingRecordErrorOptions('pillar'));
  if (conditions.ifMatch !== undefined)
    throw new ColonnadeError('precondition_failed', 'the pillar was deleted', { field: 'If-Match' });
  if (conditions.ifNoneMatch === undefined) {
    const message = 'the pillar was deleted: send If-None-Match: * to bring it back';
    throw new ColonnadeError('precondition_required', message, { field: 'If-None-Match' });
  }
  return last;
}

/**
 * Rejects a purged version, or one that would switch the pillar between secret and plain, which only `seal` and
 * `unseal` may do.
 * @throws ColonnadeError `conflict`
 */
function assertRestorable(version: PillarVersion, current: PillarRecord): void {
  if (version.purged)
    throw new ColonnadeError('conflict', 'the value of this version was purged and cannot be recovered');
  if (isWholeSecret(version) === isWholeSecret(current)) return;
  if (hasOutline(version.value) || hasOutline(current.value))
    throw new ColonnadeError(
      'conflict',
      'a restore cannot change a whole secret into a structured value, or the reverse',
    );
  const versionKind = version.isSecret ? 'sealed' : 'plain';
  const currentKind = version.isSecret ? 'plain' : 'a secret';
  const route = version.isSecret ? 'POST /pillars/{pid}/seal' : 'POST /pillars/{pid}/unseal';
  throw new ColonnadeError(
    'conflict',
    `this version is ${versionKind} but the pillar is ${currentKind}: change that first with ${route}`,
  );
}

/** Reuses the ciphertext only if it was encrypted for the same location and can still be decrypted there. */
async function resolveRestoredValue(
  kms: KmsClient,
  principal: Principal,
  version: PillarVersion,
  current: PillarContext,
  call: CallContext,
): Promise<Value> {
  if (!version.isSecret) return version.value;
  if (pillarAad(version) !== pillarAad(current))
    return await relocateValue(kms, principal, version, current, call);
  const failedIndexes = await findUndecryptable(kms, [{ context: version, value: version.value }], call);
  if (failedIndexes.size === 0) return version.value;
  throw new ColonnadeError(
    'conflict',
    'this version cannot be decrypted: it was encrypted with a key that crypto-kms does not have',
  );
}
