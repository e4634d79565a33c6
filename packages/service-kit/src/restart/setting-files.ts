import { decodeTextFile } from '@colonnade/contracts/text-file';
import type { Settings } from '../config.ts';
import type { NeededFileRule } from './file-copies.ts';

/** pillar-api starts without these files once they have been used, so they may have been deleted on purpose. */
const ONE_TIME_SETTINGS = ['CONSOLE_CODE_FILE', 'BOOTSTRAP_TOKEN_FILE'];
const JSON_SETTINGS = ['SIGN_IN_FILE', 'OIDC_ROLES_FILE'];

/** Lists the files that a service's `…_FILE` and `…_FILES` settings name. */
export function listSettingFiles(settings: Settings, env: NodeJS.ProcessEnv): NeededFileRule[] {
  return Object.values(settings).flatMap((setting) => {
    const name = setting.secret ? `${setting.env}_FILE` : setting.env;
    const text = env[name];
    if (!text || !/_FILES?$/u.test(name) || ONE_TIME_SETTINGS.includes(name)) return [];
    const paths = setting.secret ? [text] : [setting.parse(text)].flat().map(String);
    const checkJson = (content: Buffer): undefined => void JSON.parse(decodeTextFile(content, name));
    return paths.map((path) => ({ path, check: JSON_SETTINGS.includes(name) ? checkJson : undefined }));
  });
}
