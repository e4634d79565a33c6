// Lets root examine a host that `deploy` installed, without any setup.
import { existsSync, readFileSync } from 'node:fs';
import { HOST_CLI_SETTINGS_FILE, HOST_FOLDER } from '@colonnade/contracts/host-folder';
import { usageError } from '../errors.ts';
import { chooseProfile, getEnvVariable, type ProfileSelection } from './profiles.ts';

/** The host's credentials allow nothing else, so other commands keep their advice to log in. */
const EXAMINING_COMMANDS = ['health', 'status'];
const CHOICES = ['URL', 'TOKEN', 'TOKEN_FILE', 'PROFILE', 'NATS_URL', 'NATS_NKEY_FILE'];

/** @param alternative what a user other than root can do */
function readHostSettings(folder: string, alternative: string): NodeJS.ProcessEnv | undefined {
  try {
    return JSON.parse(readFileSync(`${folder}/${HOST_CLI_SETTINGS_FILE}`, 'utf8'));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EACCES')
      throw usageError(`to examine this host, run this as root. Otherwise, ${alternative}`);
    return undefined;
  }
}

/** Adds the host's settings, unless the user has any. A mix could send a credential to another installation. */
export function withHostDefaults(
  env: NodeJS.ProcessEnv,
  command: string,
  { url, profile }: ProfileSelection,
  folder = HOST_FOLDER,
): NodeJS.ProcessEnv {
  const hasChosen =
    (url ?? profile) !== undefined || CHOICES.some((name) => getEnvVariable(env, `COLONNADE_${name}`));
  if (!EXAMINING_COMMANDS.includes(command) || hasChosen || chooseProfile(env, undefined).profile) return env;
  const settings = readHostSettings(folder, 'log in with "colonnade login"');
  return settings ? { ...env, ...settings } : env;
}

/** Returns the host's own colonnade.yaml, if root runs this on a host, and the current folder has none. */
export function findHostConfigFile(): string | undefined {
  const isOnHost =
    !existsSync('colonnade.yaml') &&
    readHostSettings(HOST_FOLDER, 'run it in the folder that has colonnade.yaml') !== undefined;
  return isOnHost ? `${HOST_FOLDER}/colonnade.yaml` : undefined;
}
