import { randomBytes } from 'node:crypto';
import { buildMasterAclRules, masterRedisUser, type zMasterCreate } from '@colonnade/contracts';
import type { z } from 'zod';
import { usageError, usageErrorWithoutHelp } from '../errors.ts';
import { resolveApiSettings } from '../host/profiles.ts';
import type { Session } from '../session.ts';
import { escapeLine } from '../terminal/escape.ts';
import { readTextFile } from '../terminal/input.ts';
import { getAllFields, showResult } from '../terminal/results.ts';
import { fetchInstallationId } from './installation-id.ts';
import {
  describeInstaller,
  type ModuleSettings,
  prepareInstallerFile,
  writeInstaller,
} from './installer-file.ts';
import { addLocalRedisPassword, findLocalStart, type LocalStart, readLocalBridgeKey } from './local-start.ts';
import { readOptionsFile } from './options-file.ts';
import { addTokens } from './tokens.ts';

type NewMaster = z.input<typeof zMasterCreate>;

/** `colonnade start` reloads Redis's users at least every five seconds. */
const LOCAL_WAIT_S = 10;
const AUTOMATIC_OPTIONS = new Set([
  'master',
  'username',
  'password_file',
  'token_file',
  'inventory_token_file',
  'bridge_key',
]);

/** Implements `master create --installer`, which also accepts a master that is already registered. */
export async function createMasterWithInstaller(
  session: Session,
  body: NewMaster,
  file: string,
  optionsFile: string | undefined,
): Promise<void> {
  const { id } = body;
  const { out } = session;
  const api = session.api();
  const { options, files, local } = await gatherSettings(session, id, file, optionsFile);
  const existing = await api.tryCall('GET /masters/:id', { params: { id } });
  if (existing === undefined) {
    const { token, bridge } = await api.call('POST /masters', { body });
    Object.assign(files, { token: token.token, 'redis-password': bridge.redis_password });
    delete files['inventory-token'];
    options.bridge_key = bridge.bridge_key ?? options.bridge_key;
  } else {
    assertSameSettings(existing, body);
    options.bridge_key ??= local && readLocalBridgeKey(local);
    if (options.bridge_key === undefined)
      out.note('warning: a new host will use the plain bridge, unless you add bridge_key to --options');
  }
  files['redis-password'] ??= randomBytes(32).toString('base64url');
  const user = masterRedisUser(id);
  const rules = buildMasterAclRules(id, files['redis-password']);
  if (local) await addLocalRedisPassword(local, user, rules);
  const connection = await addTokens({ api, out }, id, { options, files }, body.token_lifetime_s);
  await writeInstaller(session, file, {
    ...connection,
    installation_id: await fetchInstallationId(api, session),
    redis_wait_s: local ? LOCAL_WAIT_S : 0,
  });
  const created = Object.entries({ token: 'a new master token', 'inventory-token': 'a new inventory token' })
    .filter(([name]) => connection.files[name] !== files[name])
    .map(([, description]) => description);
  if (existing && created.length > 0)
    out.note(`Created ${created.join(' and ')} for ${id}. Delete the earlier ones once no host uses them`);

  const acl = local ? undefined : describeRedisUser(user, rules, existing === undefined);
  if (!session.isHumanReadable)
    return await showResult(session, { id, installer: file, ...acl?.fields }, getAllFields);
  const lines = [
    existing ? `Master ${id} is already registered, and its credentials stay valid` : `Created master ${id}`,
    ...describeInstaller(file),
    ...(acl?.lines ?? []),
  ];
  for (const line of lines) await out.line(escapeLine(line));
}

function describeRedisUser(
  user: string,
  rules: readonly string[],
  isNewMaster: boolean,
): { fields: Record<string, string>; lines: string[] } {
  const line = `user ${user} ${rules.join(' ')}`;
  const instruction = 'add this line to users.acl on every Redis host, and run ACL LOAD:';
  if (isNewMaster) return { fields: { users_acl: line }, lines: [`First ${instruction}`, `  ${line}`] };
  // The whole line would replace the passwords that the master's hosts have now.
  const hash = String(rules.find((rule) => rule.startsWith('#')));
  return {
    fields: { users_acl_if_missing: line, redis_password_hash: hash },
    lines: [
      `If Redis has no user ${user} yet, ${instruction}`,
      `  ${line}`,
      'Otherwise keep its line. For a new host, that line must include:',
      `  ${hash}`,
    ],
  };
}

/** Collects what is known without asking the API. An earlier installer supplies its credentials and options. */
async function gatherSettings(
  { env, out, selection }: Session,
  id: string,
  file: string,
  optionsFile: string | undefined,
): Promise<ModuleSettings & { local: LocalStart | undefined }> {
  const previous = await prepareInstallerFile(file, id);
  const given = optionsFile === undefined ? undefined : await readOptionsFile(optionsFile);
  const { url, caFile } = resolveApiSettings(env, selection);
  const local = findLocalStart(env, url);
  const apiCa = caFile === undefined ? undefined : await readTextFile(caFile);
  const options = {
    master: id,
    username: masterRedisUser(id),
    password_file: './redis-password',
    api_url: url,
    ...(apiCa && { api_ca: './api-ca.crt' }),
    ...(given ? { bridge_key: previous?.options.bridge_key } : previous?.options),
    ...(local && { port: local.redisPort, api_url: url }),
    ...given?.options,
  };
  if (options.master !== id)
    throw usageErrorWithoutHelp(`${optionsFile} is for another master: remove its option master`);
  if (!['host', 'port', 'sentinel', 'unix_socket'].some((name) => name in options))
    throw usageError(
      `the installer needs Redis's address: add --options FILE, with a line such as "host: redis.example". If you installed with deploy, use "colonnade deploy master ${id} --installer FILE"`,
    );
  // An earlier installer with another address for the API may need another CA too.
  const hasSameUrl = options.api_url === url;
  const currentCa = given || hasSameUrl ? apiCa : (previous?.files['api-ca.crt'] ?? apiCa);
  const isCurrent: Record<string, boolean> = {
    port: local !== undefined,
    api_url: hasSameUrl,
    api_ca: hasSameUrl && apiCa !== undefined,
  };
  const kept = Object.keys(previous?.options ?? {}).filter(
    (name) => !AUTOMATIC_OPTIONS.has(name) && !isCurrent[name],
  );
  if (!given && kept.length > 0)
    out.note(`Keeping options from the earlier ${file}: ${kept.join(', ')}. To replace them, use --options`);
  return {
    options,
    files: { ...previous?.files, ...(currentCa && { 'api-ca.crt': currentCa }), ...given?.files },
    local,
  };
}

function assertSameSettings(
  existing: NewMaster,
  { id, envs = [], serve, on_unknown_minion }: NewMaster,
): void {
  const differs =
    envs.some((env) => !existing.envs?.includes(env)) ||
    (serve !== undefined && serve !== existing.serve) ||
    (on_unknown_minion !== undefined && on_unknown_minion !== existing.on_unknown_minion);
  if (differs)
    throw usageErrorWithoutHelp(
      `the master ${id} exists with other settings: change them with "colonnade master set ${id}"`,
    );
}
