import { lstatSync, readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { homedir } from 'node:os';
import path from 'node:path';
import { decode, int } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { keepFileOutOfGit } from '@colonnade/service-kit/git-ignore';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { fromPlain, stringifyCanonical } from '@colonnade/value';
import { z } from 'zod';
import { createFileErrorHandler, usageError } from '../errors.ts';

const zProfile = z.strictObject({
  url: z.string(),
  token: z.string().optional(),
  ca_file: z.string().optional(),
  nats_url: z.string().optional(),
  nats_nkey_file: z.string().optional(),
  nats_ca_file: z.string().optional(),
});
export type Profile = z.infer<typeof zProfile>;

const zProfiles = z.strictObject({
  version: int({ min: 1, max: 1 }),
  current: z.string(),
  profiles: z.record(z.string(), zProfile),
});
export type Profiles = z.infer<typeof zProfiles>;

const EMPTY_PROFILES: Profiles = { version: 1, current: 'default', profiles: {} };

/** `$XDG_CONFIG_HOME/colonnade/profiles.json` */
function getProfilesPath(env: NodeJS.ProcessEnv): string {
  const base = env.XDG_CONFIG_HOME;
  // The XDG specification says to ignore a relative path.
  const dir = base && path.isAbsolute(base) ? base : path.join(homedir(), '.config');
  return path.join(dir, 'colonnade', 'profiles.json');
}

/** @throws ColonnadeError `misconfigured` if the file is readable by others, owned by another user, or invalid */
export function readProfiles(env: NodeJS.ProcessEnv): Profiles {
  const file = getProfilesPath(env);
  const text = readPrivateFile(file, 'the profile file');
  if (text === undefined) return EMPTY_PROFILES;
  try {
    return decode(zProfiles, text);
  } catch (error) {
    const reason = error instanceof Error ? error.message : '';
    throw usageError(`${file} is broken (${reason}): correct it, or remove it and log in again`);
  }
}

/**
 * Writes the profiles atomically, readable only by their owner.
 * @returns the file's path
 */
export async function writeProfiles(env: NodeJS.ProcessEnv, profiles: Profiles): Promise<string> {
  const file = getProfilesPath(env);
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
  keepFileOutOfGit(file);
  await replaceFile(file, `${stringifyCanonical(fromPlain(JSON.parse(JSON.stringify(profiles))))}\n`, {
    mode: 0o600,
  });
  return file;
}

/**
 * Returns the name and current contents of the profile that a sign-in will be saved to.
 * @throws ColonnadeError `misconfigured`
 */
export function resolveProfileToSave(
  env: NodeJS.ProcessEnv,
  selection: ProfileSelection,
): { name: string; existingProfile: Profile | undefined } {
  const { current, profiles } = readProfiles(env);
  const name = selection.profile ?? getEnvVariable(env, 'COLONNADE_PROFILE') ?? current;
  if (!/^[A-Za-z0-9._-]{1,64}$/u.test(name))
    throw usageError(`"${name}" is not a valid profile name: use up to 64 characters from A–Z a–z 0–9 . _ -`);
  return { name, existingProfile: Object.hasOwn(profiles, name) ? profiles[name] : undefined };
}

/**
 * Saves a profile and makes it the current one.
 * @returns the file's path
 */
export function saveProfile(env: NodeJS.ProcessEnv, name: string, profile: Profile): Promise<string> {
  const profiles = { ...readProfiles(env).profiles, [name]: profile };
  return writeProfiles(env, { version: 1, current: name, profiles });
}

/**
 * Reads a file that must be readable only by its owner. Returns undefined if it doesn't exist.
 * @throws ColonnadeError `misconfigured` if others can read it, or if it cannot be read
 */
export function readPrivateFile(file: string, label: string): string | undefined {
  try {
    const { mode, uid } = lstatSync(file);
    const currentUid = process.getuid?.();
    if ((mode & 0o170000) === 0o100000) {
      if ((mode & 0o077) !== 0) {
        const octalMode = (mode & 0o777).toString(8).padStart(3, '0');
        throw usageError(`${label} ${file} has mode 0${octalMode}, so others can read it: chmod 600 ${file}`);
      }
      if (currentUid !== undefined && currentUid !== 0 && uid !== currentUid) {
        throw usageError(`${label} ${file} belongs to another user`);
      }
    }
    return decodeTextFile(readFileSync(file), `${label} ${file}`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    if (error instanceof Error && 'syscall' in error) {
      createFileErrorHandler(`${label} ${file}`)(error as NodeJS.ErrnoException);
    }
    throw error;
  }
}

/** The CLI's environment variables, which take precedence over the profile. */
export const ENVIRONMENT_VARIABLE_HELP: Readonly<Record<string, string>> = {
  COLONNADE_URL: 'address of pillar-api',
  COLONNADE_URLS:
    'comma-separated addresses of the same pillar-api. If the current address is listed and is unreachable, the others are tried',
  COLONNADE_TOKEN_FILE: 'file (0600) with the token; `COLONNADE_TOKEN` holds the token itself',
  COLONNADE_TOKEN: 'the token itself, if you cannot use a file; your other processes can see it',
  COLONNADE_CA_FILE: 'CA certificate (PEM) for pillar-api, if the system does not trust it',
  COLONNADE_PROFILE: 'profile to use, like `--profile`',
  COLONNADE_NATS_URL: 'NATS servers, for `status`, `audit verify`, `audit dead` and `tls`',
  COLONNADE_NATS_NKEY_FILE: 'file (0600) with the nkey seed or the `.creds` of the NATS user `operator`',
  COLONNADE_NATS_CA_FILE: 'CA certificate for the NATS servers',
  COLONNADE_NATS_CERT_FILE: 'client certificate, for NATS servers that require one',
  COLONNADE_NATS_KEY_FILE: 'private key for `COLONNADE_NATS_CERT_FILE`',
  COLONNADE_AUDIT_LOG: 'the audit log that `audit` reads, like `--log`',
  COLONNADE_EXPECT: 'optional services that `status` requires, like `--expect`',
  HTTPS_PROXY: 'proxy for requests to pillar-api; `HTTP_PROXY` and `NO_PROXY` also apply',
  BROWSER: 'program that `login` uses to open the issuer’s page',
  EDITOR: 'editor for `pillar edit`; `VISUAL` takes precedence',
  NO_COLOR: 'set to any value to turn off bold text',
};

export type ProfileSelection = { profile: string | undefined; url: string | undefined };

export type ApiSettings = { url: string; token: string; fallbackUrls?: string[]; caFile: string | undefined };
export type BusSettings = {
  url: string;
  nkeySeed: string;
  caFile: string | undefined;
  certFile: string | undefined;
  keyFile: string | undefined;
};

const LOGIN_ADVICE = 'log in with "colonnade login", or set COLONNADE_URL and COLONNADE_TOKEN_FILE';

/** Treats an empty variable as unset. */
export function getEnvVariable(env: NodeJS.ProcessEnv, name: string): string | undefined {
  return env[name] || undefined;
}

/**
 * Resolves the API's address and token. A profile's token is sent only to the profile's address, and to the other
 * addresses in COLONNADE_URLS if that list includes it.
 * @throws ColonnadeError `misconfigured`
 */
export function resolveApiSettings(env: NodeJS.ProcessEnv, selection: ProfileSelection): ApiSettings {
  const envToken = readEnvToken(env);
  const explicitUrl = selection.url ?? getEnvVariable(env, 'COLONNADE_URL');
  // Skip the profile when both the address and the token are given, so that it can be missing or unreadable.
  const { name, profile } =
    explicitUrl !== undefined && envToken !== undefined && selection.profile === undefined
      ? { name: '', profile: undefined }
      : chooseProfile(env, selection.profile);
  const url = explicitUrl ?? profile?.url;
  if (url === undefined) throw usageError(`there is no profile "${name}": ${LOGIN_ADVICE}`);
  parseApiUrl(url);
  const caFile = getEnvVariable(env, 'COLONNADE_CA_FILE') ?? profile?.ca_file;
  const fallbackUrls = selection.url === undefined ? getFallbackUrls(env, url) : [];
  const connection = { url, caFile, ...(fallbackUrls.length > 0 && { fallbackUrls }) };
  if (envToken !== undefined) return { ...connection, token: envToken };
  if (profile?.token === undefined) throw usageError(`there is no token for ${url}: ${LOGIN_ADVICE}`);
  if (new URL(profile.url).origin !== new URL(url).origin) {
    const reason = `the token in profile "${name}" is for ${profile.url} and will not be sent to ${url}`;
    throw usageError(`${reason}: set COLONNADE_TOKEN_FILE, or log in there under another profile`);
  }
  return { ...connection, token: profile.token };
}

/**
 * Ignores COLONNADE_URLS unless it includes the address in use. It may be left over from another installation, which
 * must not get this token.
 */
export function getFallbackUrls(env: NodeJS.ProcessEnv, currentUrl: string): string[] {
  const urls = getEnvVariable(env, 'COLONNADE_URLS')?.split(',') ?? [];
  if (!urls.includes(currentUrl)) return [];
  for (const url of urls) parseApiUrl(url);
  return urls.filter((url) => url !== currentUrl);
}

/** @throws ColonnadeError `misconfigured` */
export function resolveBusSettings(env: NodeJS.ProcessEnv, selection: ProfileSelection): BusSettings {
  const { profile } = chooseProfile(env, selection.profile);
  const url = getEnvVariable(env, 'COLONNADE_NATS_URL') ?? profile?.nats_url;
  const file = getEnvVariable(env, 'COLONNADE_NATS_NKEY_FILE') ?? profile?.nats_nkey_file;
  if (url === undefined || file === undefined) {
    const loginCommand = 'colonnade login --nats-url … --nats-nkey-file …';
    throw usageError(
      `this command needs NATS: set COLONNADE_NATS_URL and COLONNADE_NATS_NKEY_FILE, or save them in the profile with "${loginCommand}"; npm start writes them to .colonnade/data/cli.env`,
    );
  }
  const nkeySeed = readPrivateFile(file, 'the nkey file')?.trim();
  if (nkeySeed === undefined) throw usageError(`the nkey file ${file} does not exist`);
  return {
    url,
    nkeySeed,
    caFile: getEnvVariable(env, 'COLONNADE_NATS_CA_FILE') ?? profile?.nats_ca_file,
    certFile: getEnvVariable(env, 'COLONNADE_NATS_CERT_FILE'),
    keyFile: getEnvVariable(env, 'COLONNADE_NATS_KEY_FILE'),
  };
}

/**
 * Resolves the selected profile. `profile` is undefined if the current one doesn't exist, but an unknown explicit name
 * is an error.
 */
export function chooseProfile(
  env: NodeJS.ProcessEnv,
  requestedName: string | undefined,
): { name: string; profile: Profile | undefined } {
  const { current, profiles } = readProfiles(env);
  const explicitName = requestedName ?? getEnvVariable(env, 'COLONNADE_PROFILE');
  const name = explicitName ?? current;
  const profile = Object.hasOwn(profiles, name) ? profiles[name] : undefined;
  if (explicitName !== undefined && profile === undefined) {
    const availableNames = Object.keys(profiles).sort().join(', ') || 'none';
    throw usageError(`there is no profile "${name}" (available: ${availableNames})`);
  }
  return { name, profile };
}

function readEnvToken(env: NodeJS.ProcessEnv): string | undefined {
  const file = getEnvVariable(env, 'COLONNADE_TOKEN_FILE');
  if (!file) return getEnvVariable(env, 'COLONNADE_TOKEN');
  const token = readPrivateFile(file, 'the token file')?.trim();
  if (!token) throw usageError(`COLONNADE_TOKEN_FILE: ${file} does not exist, or is empty`);
  return token;
}

/** @throws ColonnadeError `misconfigured` */
export function parseApiUrl(text: string): URL {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/u.test(url.protocol)) {
    throw usageError(`"${text}" is not a valid pillar-api URL: it must begin with https:// or http://`);
  }
  if (url.username !== '' || url.password !== '') {
    throw usageError('the URL must not contain a user or a password: log in with a token');
  }
  return url;
}
