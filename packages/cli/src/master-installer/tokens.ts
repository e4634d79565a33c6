// Chooses the two tokens that an installer carries. Nothing is revoked, because a host may still use an old token.
import type { ListResponseItem, OperationResponse, TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import type { Session } from '../session.ts';
import { quoteShellWord } from '../terminal/next-steps.ts';
import type { MasterConnection, ModuleSettings } from './installer-file.ts';

type ApiToken = ListResponseItem<'GET /tokens'>;
type Master = OperationResponse<'GET /masters/:id'>;

const RENEW_WITHIN_MS = 90 * 86_400_000;

/** Keeps the tokens in `files` that are valid and not near expiry, and creates the others. */
export async function addTokens(
  { api, out }: { api: TypedApiClient; out: Pick<Session['out'], 'note'> },
  id: string,
  { options, files }: ModuleSettings,
  masterTokenLifetimeS?: bigint,
): Promise<Omit<MasterConnection, 'redis_wait_s'>> {
  const params = { id };
  const master = await api.call('GET /masters/:id', { params });
  const known = (await api.readAll('GET /tokens', {})).filter((token) => token.inventories_of === id);
  const body = { token_lifetime_s: masterTokenLifetimeS };
  const token =
    files.token !== undefined && isMasterTokenCurrent(master, files.token)
      ? files.token
      : (await api.call('POST /masters/:id/tokens', { params, body })).token;
  const settings = { options: { ...options, token_file: './token' }, files: { ...files, token } };
  const isInUse = master.credentials?.some(({ last_used_at }) => last_used_at !== null);
  // A new host must not start to send inventories that the master's other hosts don't.
  if (isInUse && known.length === 0 && files['inventory-token'] === undefined) {
    out.note(
      `${id} is in use without an inventory token, so the installer has none. To include one, first run "colonnade token create NAME --inventories-of ${id}"`,
    );
    return { ...settings, expiring_token_ids: [], inventory_warnings: [] };
  }
  const inventoryToken = await ensureInventoryToken(api, id, known, files['inventory-token']);
  return {
    options: { ...settings.options, inventory_token_file: './inventory-token' },
    files: { ...settings.files, 'inventory-token': inventoryToken.token },
    expiring_token_ids: known.filter(isApiTokenExpiring).map((expiring) => expiring.id),
    inventory_warnings: await listProtectionWarnings(api, inventoryToken),
  };
}

/** A short-lived token is renewed halfway through its life. */
function isNearExpiry(createdAtMs: number, expiresAtMs: number): boolean {
  return expiresAtMs - Date.now() < Math.min(RENEW_WITHIN_MS, (expiresAtMs - createdAtMs) / 2);
}

function isApiTokenExpiring({ created_at, expires_at }: ApiToken): boolean {
  return expires_at !== null && isNearExpiry(Date.parse(created_at), Date.parse(expires_at));
}

function isMasterTokenCurrent(master: Master, token: string): boolean {
  try {
    const { jti, iat, exp } = JSON.parse(String(Buffer.from(token.split('.')[1] ?? '', 'base64url')));
    // An upgrade may have extended the token.
    const notedExpiry = master.credentials?.find(({ id }) => id === jti)?.expires_at;
    const expiresAtMs = notedExpiry ? Date.parse(notedExpiry) : exp * 1000;
    return master.token_ids.includes(jti) && !isNearExpiry(iat * 1000, expiresAtMs);
  } catch {
    return false;
  }
}

async function ensureInventoryToken(
  api: TypedApiClient,
  master: string,
  known: readonly ApiToken[],
  stored: string | undefined,
): Promise<ApiToken & { token: string }> {
  const current = known.find(({ id }) => stored?.startsWith(`col_${id}_`));
  if (stored && current && !isApiTokenExpiring(current)) return { ...current, token: stored };
  const lastUsed = known
    .toSorted((a, b) => (a.last_used_at ?? '').localeCompare(b.last_used_at ?? ''))
    .at(-1);
  const previous = current ?? lastUsed;
  const lifetimeS = previous?.expires_at
    ? BigInt(Math.round((Date.parse(previous.expires_at) - Date.parse(previous.created_at)) / 1000))
    : undefined;
  return await createInventoryToken(
    api,
    master,
    previous?.sub ?? `${master.slice(0, 100)}-inventories`,
    lifetimeS,
  );
}

/** Only the server knows its rules: with sign-in, names need a prefix, and no lifetime means `max_token_days`. */
async function createInventoryToken(
  api: TypedApiClient,
  master: string,
  sub: string,
  lifetimeS: bigint | undefined,
): Promise<OperationResponse<'POST /tokens'>> {
  try {
    return await api.call('POST /tokens', { body: { sub, inventories_of: master, expires_in_s: lifetimeS } });
  } catch (error) {
    const field = error instanceof ColonnadeError ? error.field : undefined;
    if (field === 'sub' && !sub.startsWith('token/'))
      return await createInventoryToken(api, master, `token/${sub}`, lifetimeS);
    if (field === 'expires_in_s' && lifetimeS !== undefined)
      return await createInventoryToken(api, master, sub, undefined);
    throw error;
  }
}

async function listProtectionWarnings(api: TypedApiClient, token: ApiToken): Promise<string[]> {
  const user = `${token.sub}:inventories`;
  const protections = await api.readAll('GET /protections', {});
  return protections.flatMap(({ id, trusted, tokens }) => {
    // A protection also accepts tokens that are older than itself, but the API doesn't tell its age.
    const isNamed = trusted.includes(user) || trusted.includes(token.sub);
    if (isNamed && (tokens.includes(token.id) || token.last_used_at !== null)) return [];
    const command = `colonnade protection trust ${id} ${quoteShellWord(user)} --token ${token.id} --propose --reason 'Accept its inventories'`;
    return `The protection ${id} must trust the inventory token, or its new and changed minions may get no pillar: ${command}`;
  });
}
