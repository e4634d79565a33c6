// Hands npm's settings to pnpm, which ignores npm's variables, command line and global file.
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { readNpmrc, toVariableName } from './npm-settings.mjs';

const DAY_MS = 86_400_000;

/**
 * Writes a file that pnpm reads instead of the user's `.npmrc`, so that pnpm's own configuration still overrides it.
 * The file only refers to variables, which keeps credentials off the disk. The caller must hold the install lock.
 * @param {string} root the checkout
 * @param {import('./npm-settings.mjs').NpmSettings} settings
 * @param {NodeJS.ProcessEnv} installEnv
 * @returns {Promise<{ args: string[], env: NodeJS.ProcessEnv }>} what to run pnpm with
 */
export async function writePnpmSettings(root, settings, installEnv) {
  const env = { ...installEnv };
  const setDefault = (/** @type {string} */ key, /** @type {string} */ value) => {
    const name = toVariableName('pnpm', key);
    if (!env[name] && !env[name.toUpperCase()]) env[name] = value;
  };
  const project = await readNpmrc(path.join(root, '.npmrc'));
  const args = [];
  let text = '';
  for (const [index, [key, setting]] of Object.entries(settings).entries()) {
    // A credential whose variable is unset would stop pnpm, even if it belongs to another registry.
    if (key.startsWith('//') && /\$\{.+\}/u.test(setting)) continue;
    const value = toPnpmValue(key, setting);
    env[`NPM_SETTING_${index}`] = value;
    text += `${key}=\${NPM_SETTING_${index}}\n`;
    // pnpm would prefer the project's file to ours, and it reads retries and timeouts from neither.
    const needsOverride = key.startsWith('fetch-') || (key in project && project[key] !== setting);
    if (!needsOverride) continue;
    // pnpm has no variables for these.
    if (/^(?:ca|@)/u.test(key)) args.push(`--config.${key}=${value}`);
    else setDefault(key, value);
  }
  const file = path.join(root, '.colonnade', 'install.npmrc');
  await writeFile(file, text);
  setDefault('userconfig', file);
  return { args, env };
}

/**
 * @param {string} key
 * @param {string} value
 */
function toPnpmValue(key, value) {
  if (key === 'noproxy') return value.replaceAll('\n\n', ',');
  // Zero turns npm's timeout off, but makes pnpm time out immediately.
  if (key === 'fetch-timeout' && value === '0') return String(DAY_MS);
  return value;
}
