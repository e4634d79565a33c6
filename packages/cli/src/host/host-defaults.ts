// Lets root examine a host that `deploy` installed, without any setup.
import { existsSync, readFileSync } from 'node:fs';
import { HOST_CLI_SETTINGS_FILE, HOST_FOLDER } from '@colonnade/contracts/host-folder';
import { chooseProfile, getEnvVariable, type ProfileSelection } from './profiles.ts';

/** The host's credentials allow nothing else, so other commands keep their advice to log in. */
const EXAMINING_COMMANDS = ['health', 'status'];
const CHOICES = ['URL', 'TOKEN', 'TOKEN_FILE', 'PROFILE', 'NATS_URL', 'NATS_NKEY_FILE'];

function readHostSettings(folder: string): NodeJS.ProcessEnv | undefined {
  try {
    return JSON.parse(readFileSync(`${folder}/${HOST_CLI_SETTINGS_FILE}`, 'utf8'));
  } catch {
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
  const settings = EXAMINING_COMMANDS.includes(command) && !hasChosen ? readHostSettings(folder) : undefined;
  return settings && chooseProfile(env, undefined).profile === undefined ? { ...env, ...settings } : env;
}

/** Returns the host's own colonnade.yaml, if root runs this on a host, and the current folder has none. */
export function findHostConfigFile(): string | undefined {
  const isOnHost = !existsSync('colonnade.yaml') && readHostSettings(HOST_FOLDER) !== undefined;
  return isOnHost ? `${HOST_FOLDER}/colonnade.yaml` : undefined;
}
