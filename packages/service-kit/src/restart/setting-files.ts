import type { Settings } from '../config.ts';
import { checkJson, type NeededFileRule } from './file-copies.ts';

/** pillar-api starts without these files once they have been used, so they may have been deleted on purpose. */
const ONE_TIME_SETTINGS = ['CONSOLE_CODE_FILE', 'BOOTSTRAP_TOKEN_FILE'];
const CONTENT_CHECKS: Record<string, NeededFileRule['check']> = {
  // `TextDecoder` drops a byte order mark, as this file's reader does.
  SIGN_IN_FILE: (content) => void JSON.parse(new TextDecoder().decode(content)),
  OIDC_ROLES_FILE: checkJson,
};

/** Lists the files that a service's `…_FILE` and `…_FILES` settings name. */
export function listSettingFiles(settings: Settings, env: NodeJS.ProcessEnv): NeededFileRule[] {
  return Object.values(settings).flatMap((setting) => {
    const name = setting.secret ? `${setting.env}_FILE` : setting.env;
    const text = env[name];
    if (!text || !/_FILES?$/u.test(name) || ONE_TIME_SETTINGS.includes(name)) return [];
    const paths = setting.secret ? [text] : [setting.parse(text)].flat().map(String);
    return paths.map((path) => ({ path, check: CONTENT_CHECKS[name] }));
  });
}
