// Registers the admin token in BOOTSTRAP_TOKEN_FILE.
import type { Auditor } from '@colonnade/audit';
import { BOOTSTRAP_SUB, ColonnadeError, parseApiTokenId, startCall } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { readPrivateText } from '@colonnade/service-kit';
import { hashToken, isLiveAdmin } from '../auth/api-token.ts';
import type { InstallationMonitor } from '../installation/monitor.ts';
import type { KmsClient } from '../kms/kms.ts';
import type { Telemetry } from '../telemetry.ts';
import {
  auditRetiredTokens,
  buildRetiredRecord,
  isFromBootstrapFile,
  isRetiredBootstrapToken,
} from './retired-token.ts';

type Deps = {
  store: Pick<EstateStore, 'getToken' | 'listTokens' | 'write'>;
  file: string | undefined;
  telemetry: Pick<Telemetry, 'bootstrapped'>;
};

const KMS_TIMEOUT_MS = 5000;

/**
 * Registers the token if there is no valid admin token, which happens on the first start and after the last one
 * expires. Once a bootstrap token has been retired, only `registerNewAdmin` can register another.
 * @throws ColonnadeError `misconfigured`
 */
export async function registerFirstAdmin(deps: Deps): Promise<void> {
  if (deps.file === undefined) return;
  const nowMs = Date.now();
  if (
    (await deps.store.listTokens()).some(
      (token) => isLiveAdmin(token, nowMs) || isRetiredBootstrapToken(token),
    )
  )
    return;
  await register(deps, readToken(deps.file));
}

/**
 * Registers a new token in place of the earlier bootstrap tokens, after a renewal or a restore. Other admins stay.
 * crypto-kms must have read the token from its own file too. Because crypto-kms remembers deletions, a token that an
 * admin deleted stays deleted.
 * @returns false if crypto-kms does not know the token yet, since it may restart later than this process
 * @throws ColonnadeError if crypto-kms, the store or the audit stream does not respond
 */
export async function registerNewAdmin(
  deps: Deps & { kms: Pick<KmsClient, 'hasBootstrap'>; auditor: Auditor; installation: InstallationMonitor },
): Promise<boolean> {
  const bootstrapToken = deps.file === undefined ? undefined : findToken(deps.file);
  if (bootstrapToken === undefined || (await deps.store.getToken(bootstrapToken.id)) !== undefined)
    return true;
  if (!(await deps.kms.hasBootstrap(bootstrapToken.id, startCall(KMS_TIMEOUT_MS)))) return false;
  // Our admin must not gain access to another installation's store.
  await deps.installation.check();
  const fault = deps.installation.getFault();
  if (fault !== undefined && !fault.has_same_key) return false;
  const span = deps.auditor.begin({
    verb: 'create',
    requestURI: '/tokens',
    user: { username: BOOTSTRAP_SUB, groups: ['pillar-api'] },
    objectRef: { resource: 'tokens', name: bootstrapToken.id, subresource: 'bootstrap' },
  });
  // Write the audit record first, so that no admin is ever created without one.
  await span.complete({ code: 201 });
  const replacedIds = (await deps.store.listTokens())
    .filter((token) => isFromBootstrapFile(token) && token.id !== bootstrapToken.id)
    .map(({ id }) => id);
  await register(deps, bootstrapToken, replacedIds);
  await auditRetiredTokens(deps.auditor, replacedIds);
  return true;
}

function readToken(file: string): { id: string; token: string } {
  const token = readPrivateText(file, 'BOOTSTRAP_TOKEN_FILE');
  const id = parseApiTokenId(token);
  if (id !== undefined) return { id, token };
  throw new ColonnadeError(
    'misconfigured',
    `${file} does not contain an API token of the form col_<id>_<43 characters>`,
  );
}

/** Ignores a missing or invalid file, because an installation that already has an admin does not need it. */
function findToken(file: string): ReturnType<typeof readToken> | undefined {
  try {
    return readToken(file);
  } catch {
    return undefined;
  }
}

async function register(
  { store, telemetry }: Deps,
  { id, token }: ReturnType<typeof readToken>,
  replacedIds: readonly string[] = [],
): Promise<void> {
  const nowMs = Date.now();
  const record = {
    id,
    hash: hashToken(token),
    sub: BOOTSTRAP_SUB,
    roles: ['admin'],
    scopedRoles: [],
    createdAtMs: nowMs,
    expiresAtMs: undefined,
    lastUsedAtMs: undefined,
  } as const;
  const mutations = [
    { kind: 'token.put', expect: 'absent', record } as const,
    ...replacedIds.map(
      (oldId) =>
        ({ kind: 'token.put', expect: undefined, record: buildRetiredRecord(oldId, nowMs) }) as const,
    ),
  ];
  try {
    await store.write({ mutations, events: [], by: BOOTSTRAP_SUB, atMs: nowMs });
    telemetry.bootstrapped({ tokenId: id });
  } catch (error) {
    // Another process on the same store got there first.
    if (!(error instanceof ColonnadeError && error.code === 'already_exists')) throw error;
  }
}
