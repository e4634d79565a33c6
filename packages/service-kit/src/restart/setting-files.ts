import type { Settings } from '../config.ts';
import { checkJson, type FileRule } from './copies.ts';

/** This file is deleted when its code is used. */
const ONE_TIME = 'CONSOLE_CODE_FILE';
const IN_JSON = ['SIGN_IN_FILE', 'OIDC_ROLES_FILE'];

/** Lists the files that a service's `…_FILE` and `…_FILES` settings name. */
export function listSettingFiles(settings: Settings, env: NodeJS.ProcessEnv): FileRule[] {
  return Object.values(settings).flatMap((one) => {
    const name = one.secret ? `${one.env}_FILE` : one.env;
    const text = env[name];
    if (!text || !/_FILES?$/u.test(name) || name === ONE_TIME) return [];
    const paths = one.secret ? [text] : [one.parse(text)].flat().map(String);
    return paths.map((path) => ({ path, check: IN_JSON.includes(name) ? checkJson : undefined }));
  });
}
