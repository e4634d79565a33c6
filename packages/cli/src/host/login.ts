import { realpathSync } from 'node:fs';
import path from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { createTypedApiClient, type NetworkOptions, type TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError, parseApiTokenId } from '@colonnade/contracts';
import { pauseProgress } from '@colonnade/service-kit/progress';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { escapeLine } from '../terminal/escape.ts';
import { parseIntegerOption } from '../terminal/option-values.ts';
import { ask, askHidden, canAsk, confirm, YES_OPTION } from '../terminal/prompt.ts';
import { readNetworkOptions } from './network.ts';
import {
  chooseProfile,
  getEnvVariable,
  getFallbackUrls,
  type Profile,
  parseApiUrl,
  readPrivateFile,
  readProfiles,
  resolveProfileToSave,
  saveProfile,
  writeProfiles,
} from './profiles.ts';
import {
  CALLBACK_PORT,
  describeSignIn,
  fetchGitHubActionsIdToken,
  type SignInResult,
  signInAsCiJob,
  signInByBrowser,
  signInByDevice,
} from './sign-in-flows.ts';

const TIMEOUT_MS = 30_000;
/** The length of a sign-in token's ID. API token IDs are shorter. */
const SIGN_IN_ID_LENGTH = 32;
const NO_GITHUB_TOKEN =
  "GitHub gave this job no ID token: it needs id-token: write, which pull requests from forks don't get";

export const PROFILE_COMMANDS = [
  defineCommand({
    path: 'login',
    summary: 'sign in or enter an API token, and save it in a profile',
    details:
      'If the installation has sign-in enabled, this opens your browser. Otherwise, it asks for an API token. You can also pass a token on standard input or with --token-file. The profile is saved in a file with mode 0600. You can omit --url if the profile already has an address.',
    options: {
      device: { help: 'sign in with a code that you enter on another device' },
      port: {
        value: 'PORT',
        help: `sign in with the browser, which redirects back to this port (default: ${CALLBACK_PORT})`,
      },
      ci: {
        value: 'RULE',
        help: "sign in as a CI job, with the platform's token from GitHub Actions, standard input or --token-file",
      },
      token: { help: 'ask for an API token even if sign-in is enabled' },
      'token-file': { value: 'FILE', help: 'file (0600) that holds the token' },
      'ca-file': {
        value: 'FILE',
        help: 'CA certificate (PEM) for pillar-api, if the system does not trust it',
      },
      'nats-url': { value: 'URL', help: 'NATS servers, for "status" and "audit verify"' },
      'nats-nkey-file': {
        value: 'FILE',
        help: 'file (0600) with the nkey seed of the NATS user "operator"',
      },
      'nats-ca-file': { value: 'FILE', help: 'CA certificate for the NATS servers' },
    },
    examples: [
      ['login --url https://pillars.example:8080', 'opens the browser, or asks for a token'],
      ['colonnade login --url https://pillars.example:8080 < token', 'read the token from a file'],
      ['login --profile test --url http://127.0.0.1:8080 --token-file token', 'a second profile'],
    ],
    async run(session, { options }) {
      const { env, out } = session;
      const { name, existingProfile } = resolveProfileToSave(env, session.selection);
      const url = await resolveApiUrl(session, existingProfile);
      if (url.protocol === 'http:' && !/^(?:localhost|127\..*|\[::1\])$/u.test(url.hostname)) {
        out.note(
          `warning: ${url.origin} is not encrypted; the token and every secret can be read in transit`,
        );
      }
      const toAbsolutePath = (file: string | undefined) =>
        file === undefined ? undefined : path.resolve(file);
      const caFile = toAbsolutePath(options['ca-file']) ?? existingProfile?.ca_file;
      const network = readNetworkOptions(env, caFile, getEnvVariable(env, 'COLONNADE_CA_FILE'));
      const address = url.href.replace(/\/$/u, '');
      const signInResult = await signIn(
        session,
        createApiForUrl(session, address, '', network),
        options,
        network,
      );
      const token =
        signInResult?.token ??
        (await readToken(options['token-file'], 'To sign in without a terminal, use --device'));
      if (signInResult === undefined) await verifyToken(createApiForUrl(session, address, token, network));
      const profile: Profile = {
        url: address,
        token,
        ca_file: caFile,
        nats_url: options['nats-url'] ?? existingProfile?.nats_url,
        nats_nkey_file: toAbsolutePath(options['nats-nkey-file']) ?? existingProfile?.nats_nkey_file,
        nats_ca_file: toAbsolutePath(options['nats-ca-file']) ?? existingProfile?.nats_ca_file,
      };
      const file = await saveProfile(env, name, profile);
      const overridingVariable = ['COLONNADE_TOKEN_FILE', 'COLONNADE_TOKEN'].find((variableName) =>
        getEnvVariable(env, variableName),
      );
      if (signInResult !== undefined && overridingVariable !== undefined)
        out.note(
          `warning: commands will use ${overridingVariable} instead of this sign-in until you unset it`,
        );
      if (session.json) return await out.json({ profile: name, url: profile.url, file });
      if (signInResult !== undefined) return await out.line(escapeLine(describeSignIn(signInResult)));
      if (session.isHumanReadable)
        return await out.line(
          escapeLine(`Logged in to ${profile.url}, and saved profile ${name} in ${file}`),
        );
      await out.fields([
        ['profile', name],
        ['url', profile.url],
        ['kept in', realpathSync(file)],
      ]);
    },
  }),
  defineCommand({
    path: 'logout',
    summary: 'remove the token from a profile, but keep its address',
    details: 'This ends a sign-in. An API token stays valid until you revoke it with "token delete".',
    examples: [['logout', 'log out of the current profile']],
    async run(session) {
      const { env, selection, out, json } = session;
      const { name, profile } = chooseProfile(env, selection.profile);
      if (profile === undefined) throw usageError(`there is no profile "${name}"`);
      const profiles = readProfiles(env);
      const { token: _token, ...rest } = profile;
      await writeProfiles(env, { ...profiles, profiles: { ...profiles.profiles, [name]: rest } });
      await endSignIn(session, profile);
      if (json) return await out.json({ profile: name });
      out.note(`removed the token from profile "${name}"`);
    },
  }),
  defineCommand({
    path: 'profile delete',
    group: 'switch between the installations that you have logged in to',
    summary: 'remove a profile and its token',
    details: 'The token itself stays valid: revoke it with "token delete".',
    args: { name: { help: 'profile' } },
    options: YES_OPTION,
    examples: [['profile delete test --yes', 'without asking']],
    async run({ env, out, json }, { args, options }) {
      chooseProfile(env, args.name);
      await confirm(`remove profile ${args.name}`, options.yes);
      const profiles = readProfiles(env);
      const { [args.name]: _removed, ...rest } = profiles.profiles;
      await writeProfiles(env, { ...profiles, profiles: rest });
      if (json) return await out.json({ deleted: args.name });
      out.note(`removed profile "${args.name}"`);
    },
  }),
  defineCommand({
    path: 'profile list',
    summary: 'list the profiles saved on this host',
    examples: [['profile list', 'all of them; the current one is marked']],
    async run({ env, out, json }) {
      const { current, profiles } = readProfiles(env);
      const rows = Object.entries(profiles).map(([name, { url, token, nats_url }]) => ({
        name,
        url,
        current: name === current,
        has_token: token !== undefined,
        nats_url: nats_url ?? null,
      }));
      if (json) return await out.json({ items: rows });
      const table = out.table<(typeof rows)[number]>([
        { title: '', format: (row) => (row.current ? '*' : '') },
        { title: 'NAME', format: (row) => row.name },
        { title: 'URL', format: (row) => row.url },
        { title: 'TOKEN', format: (row) => (row.has_token ? 'yes' : 'no') },
        { title: 'NATS', format: (row) => row.nats_url ?? '-' },
      ]);
      await table.add(rows, { isComplete: true });
    },
  }),
  defineCommand({
    path: 'profile use',
    summary: 'make a profile the current one',
    args: { name: { help: 'profile' } },
    examples: [['profile use test', 'use it for later commands']],
    async run({ env, out, json }, { args }) {
      chooseProfile(env, args.name);
      await writeProfiles(env, { ...readProfiles(env), current: args.name });
      if (json) return await out.json({ current: args.name });
      out.note(`switched to profile "${args.name}"`);
    },
  }),
];

async function resolveApiUrl(
  { selection, env }: Session,
  existingProfile: Profile | undefined,
): Promise<URL> {
  const configuredUrl = selection.url ?? getEnvVariable(env, 'COLONNADE_URL') ?? existingProfile?.url;
  if (configuredUrl !== undefined) return parseApiUrl(configuredUrl);
  if (!canAsk()) throw usageError('no address was specified: use --url');
  return parseApiUrl((await ask('Address of pillar-api: ')).trim());
}

/** Creates an API client for an address. It fails over to the others in COLONNADE_URLS unless `--url` was given. */
function createApiForUrl(
  { env, selection, signal }: Session,
  url: string,
  token: string,
  network: NetworkOptions,
): TypedApiClient {
  const fallbackUrls = selection.url === undefined ? getFallbackUrls(env, url) : [];
  return createTypedApiClient(url, token, { ...network, signal, timeoutMs: TIMEOUT_MS, fallbackUrls });
}

type SignInOptions = { device: boolean; token: boolean } & Record<
  'port' | 'ci' | 'token-file',
  string | undefined
>;

/** @returns undefined if the user supplies an API token instead */
async function signIn(
  session: Session,
  api: TypedApiClient,
  options: SignInOptions,
  network: NetworkOptions,
): Promise<SignInResult | undefined> {
  const { device, port, ci, 'token-file': file } = options;
  const hasOwnToken = options.token || file !== undefined;
  if ([device, port !== undefined, ci !== undefined || hasOwnToken].filter(Boolean).length > 1)
    throw usageError('choose one way to sign in: --device, --port, --ci, or a token');
  if (ci !== undefined) {
    const gitHubToken = hasOwnToken ? undefined : await fetchGitHubActionsIdToken(session, api, network);
    const hint = getEnvVariable(session.env, 'GITHUB_ACTIONS') && !hasOwnToken ? NO_GITHUB_TOKEN : undefined;
    return await signInAsCiJob(api, ci, gitHubToken ?? (await readToken(file, hint)));
  }
  if (device) return await signInByDevice(session, api);
  if (port !== undefined)
    return await signInByBrowser(session, api, parseIntegerOption('port', port, 1, 65_535));
  if (hasOwnToken || !canAsk()) return undefined;
  const signInInfo = await api.call('GET /sign-in');
  return signInInfo.methods.includes('browser')
    ? await signInByBrowser(session, api, CALLBACK_PORT)
    : undefined;
}

/**
 * Ends the sign-in on the server. A failure is only a warning, because the token has already been removed from this
 * host.
 */
async function endSignIn(session: Session, { url, token = '', ca_file }: Profile): Promise<void> {
  const { out, env } = session;
  if (parseApiTokenId(token)?.length !== SIGN_IN_ID_LENGTH) return;
  const network = readNetworkOptions(env, getEnvVariable(env, 'COLONNADE_CA_FILE') ?? ca_file);
  await createApiForUrl(session, url, token, network)
    .call('DELETE /sign-in')
    .catch((error: unknown) => {
      if (!(error instanceof ColonnadeError)) throw error;
      if (error.code !== 'unauthorized')
        out.note(`warning: the sign-in may last until it expires: ${error.message}`);
    });
}

/** @param noInputAdvice advice for when standard input is empty */
async function readToken(file: string | undefined, noInputAdvice: string | undefined): Promise<string> {
  using _pause = pauseProgress();
  const token =
    file !== undefined
      ? readPrivateFile(file, 'the token file')
      : canAsk()
        ? await askHidden('Token: ')
        : await readText(process.stdin);
  const trimmed = token?.trim() ?? '';
  if (trimmed === '') {
    const hint = noInputAdvice !== undefined && file === undefined && !canAsk() ? `. ${noInputAdvice}` : '';
    throw usageError(
      `no token was provided: type it, or pass it on standard input or with --token-file${hint}`,
    );
  }
  if (/[^\x21-\x7e]/u.test(trimmed))
    throw usageError('this is not a token: it contains spaces or other invalid characters');
  return trimmed;
}

/** Catches an invalid token right away. A token without permission to list collections is still valid. */
async function verifyToken(api: TypedApiClient): Promise<void> {
  await api.call('GET /collections', { query: { limit: '1' } }).catch((error: unknown) => {
    if (!(error instanceof ColonnadeError) || error.code !== 'forbidden') throw error;
  });
}
