import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { buildMasterAclRules, masterRedisUser } from '@colonnade/contracts';
import { replaceFile } from '@colonnade/service-kit/replace-file';

/**
 * Creates a master's Redis user. The password is shown once and never stored.
 * @param dir the folder that receives the user's line for users.acl, which contains only a hash of the password
 */
export async function createRedisUser(master: string, dir: string | undefined) {
  const user = masterRedisUser(master);
  const password = randomBytes(32).toString('base64url');
  const rules = [...buildMasterAclRules(master, password)];
  if (dir !== undefined)
    await replaceFile(path.join(dir, `${user}.acl`), `user ${user} ${rules.join(' ')}\n`, { mode: 0o600 });
  return { redis_user: user, redis_password: password, redis_acl_rules: rules };
}
