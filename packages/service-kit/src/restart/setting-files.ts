import type { Settings } from '../config.ts';
import { checkJson, type FileRule } from './copies.ts';

/** pillar-api starts without these files once they have been used, so they may have been deleted on purpose. */
const ONE_TIME = ['CONSOLE_CODE_FILE', 'BOOTSTRAP_TOKEN_FILE'];
const IN_JSON = ['SIGN_IN_FILE', 'OIDC_ROLES_FILE'];

/** Lists the files that a service's `…_FILE` and `…_FILES` settings name. */
export function listSettingFiles(settings: Settings, env: NodeJS.ProcessEnv): FileRule[] {
  return Object.values(settings).flatMap((one) => {
    const name = one.secret ? `${one.env}_FILE` : one.env;
    const text = env[name];
    if (!text || !/_FILES?$/u.test(name) || ONE_TIME.includes(name)) return [];
    const paths = one.secret ? [text] : [one.parse(text)].flat().map(String);
    return paths.map((path) => ({ path, check: IN_JSON.includes(name) ? checkJson : undefined }));
  });
}
