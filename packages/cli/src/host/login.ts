import { realpathSync } from 'node:fs';
import path from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { createApi } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { type Session, trustAuthority } from '../session.ts';
import { ask, askHidden, canAsk, confirm, YES_OPTION } from '../terminal/prompt.ts';
import {
  checkUrl,
  chooseProfile,
  type Profile,
  readPrivate,
  readProfiles,
  variable,
  writeProfiles,
} from './profiles.ts';

/** Addresses and tokens kept on this host. */
export const PROFILES = [
  defineCommand({
    path: 'login',
    summary: 'save an address and a token in a profile',
    details:
      'The token comes from a hidden prompt, standard input or --token-file. The command checks it, and saves it in a file with mode 0600. You can leave out --url if the profile has an address.',
    options: {
      'token-file': { value: 'FILE', help: 'file (0600) that holds the token' },
      'ca-file': { value: 'FILE', help: 'CA of pillar-api, PEM, where the system does not know it' },
      'nats-url': { value: 'URL', help: 'NATS servers, for "status" and "audit verify"' },
      'nats-nkey-file': {
        value: 'FILE',
        help: 'file (0600) with the nkey seed of the NATS user "operator"',
      },
      'nats-ca-file': { value: 'FILE', help: 'CA of the NATS servers' },
    },
    examples: [
      ['login --url https://pillars.example:8080', 'asks for the token'],
      ['colonnade login --url https://pillars.example:8080 < token', 'the token from a file'],
      ['login --profile test --url http://127.0.0.1:8080 --token-file token', 'a second profile'],
    ],
    async run(session, { options }) {
      const { env, out } = session;
      const profiles = readProfiles(env);
      const name = session.chosen.profile ?? variable(env, 'COLONNADE_PROFILE') ?? profiles.current;
      if (!/^[A-Za-z0-9._-]{1,64}$/u.test(name))
        throw usageError(`a profile is named with A–Z a–z 0–9 . _ -, not "${name}"`);
      const before = Object.hasOwn(profiles.profiles, name) ? profiles.profiles[name] : undefined;
      const url = await addressOf(session, before);
      if (url.protocol === 'http:' && !/^(?:localhost|127\..*|\[::1\])$/u.test(url.hostname)) {
        out.note(
          `warning: ${url.origin} is not encrypted; the token and every secret can be read on the way`,
        );
      }
      const absolute = (file: string | undefined) => (file === undefined ? undefined : path.resolve(file));
      const caFile = absolute(options['ca-file']) ?? before?.ca_file;
      trustAuthority(caFile);
      const token = await tokenFrom(options['token-file']);
      await tryToken(session, url.href, token);
      const profile: Profile = {
        url: url.href.replace(/\/$/u, ''),
        token,
        ca_file: caFile,
        nats_url: options['nats-url'] ?? before?.nats_url,
        nats_nkey_file: absolute(options['nats-nkey-file']) ?? before?.nats_nkey_file,
        nats_ca_file: absolute(options['nats-ca-file']) ?? before?.nats_ca_file,
      };
      const all = { ...profiles.profiles, [name]: profile };
      const file = await writeProfiles(env, { version: 1, current: name, profiles: all });
      if (session.json) return await out.json({ profile: name, url: profile.url, file });
      await out.fields([
        ['profile', name],
        ['url', profile.url],
        ['kept in', realpathSync(file)],
      ]);
    },
  }),
  defineCommand({
    path: 'logout',
    summary: 'delete the token of a profile; its address stays',
    details: 'The token itself stays valid: revoke it with "token delete".',
    examples: [['logout', 'of the current profile']],
    async run({ env, chosen, out, json }) {
      const { name, profile } = chooseProfile(env, chosen.profile);
      if (profile === undefined) throw usageError(`there is no profile "${name}"`);
      const profiles = readProfiles(env);
      const { token: _token, ...rest } = profile;
      await writeProfiles(env, { ...profiles, profiles: { ...profiles.profiles, [name]: rest } });
      if (json) return await out.json({ profile: name });
      out.note(`the token of profile "${name}" is removed`);
    },
  }),
  defineCommand({
    path: 'profile delete',
    group: 'addresses and tokens kept on this host',
    summary: 'remove a profile with its token',
    details: 'The token itself stays valid: revoke it with "token delete".',
    args: { name: { help: 'profile' } },
    options: YES_OPTION,
    examples: [['profile delete test --yes', 'without asking']],
    async run({ env, out, json }, { args, options }) {
      chooseProfile(env, args.name);
      await confirm(`remove profile ${args.name}`, options.yes);
      const profiles = readProfiles(env);
      const { [args.name]: _gone, ...rest } = profiles.profiles;
      await writeProfiles(env, { ...profiles, profiles: rest });
      if (json) return await out.json({ deleted: args.name });
      out.note(`profile "${args.name}" is removed`);
    },
  }),
  defineCommand({
    path: 'profile list',
    summary: 'list the profiles kept on this host',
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
        { title: '', of: (row) => (row.current ? '*' : '') },
        { title: 'NAME', of: (row) => row.name },
        { title: 'URL', of: (row) => row.url },
        { title: 'TOKEN', of: (row) => (row.has_token ? 'yes' : 'no') },
        { title: 'NATS', of: (row) => row.nats_url ?? '-' },
      ]);
      await table.add(rows);
    },
  }),
  defineCommand({
    path: 'profile use',
    summary: 'make a profile the current one',
    args: { name: { help: 'profile' } },
    examples: [['profile use test', 'from now on']],
    async run({ env, out, json }, { args }) {
      chooseProfile(env, args.name);
      await writeProfiles(env, { ...readProfiles(env), current: args.name });
      if (json) return await out.json({ current: args.name });
      out.note(`profile "${args.name}" is the current one`);
    },
  }),
];

async function addressOf({ chosen, env }: Session, before: Profile | undefined): Promise<URL> {
  const known = chosen.url ?? variable(env, 'COLONNADE_URL') ?? before?.url;
  if (known !== undefined) return checkUrl(known);
  if (!canAsk()) throw usageError('there is no address: give --url');
  return checkUrl((await ask('Address of pillar-api: ')).trim());
}

async function tokenFrom(file: string | undefined): Promise<string> {
  const token =
    file !== undefined
      ? readPrivate(file, 'the token file')
      : canAsk()
        ? await askHidden('Token: ')
        : await readText(process.stdin);
  const trimmed = token?.trim() ?? '';
  if (trimmed === '')
    throw usageError('there is no token: type it, or give it on standard input or with --token-file');
  if (/[^\x21-\x7e]/u.test(trimmed))
    throw usageError('this is not a token: it contains blanks or other characters');
  return trimmed;
}

/** Finds a wrong token at once. A token that may not list collections is still valid. */
async function tryToken({ signal }: Session, url: string, token: string): Promise<void> {
  const api = createApi(url, token, { signal, timeoutMs: 30_000 });
  await api.call('GET /collections', { query: { limit: '1' } }).catch((thrown: unknown) => {
    if (!(thrown instanceof ColonnadeError) || thrown.code !== 'forbidden') throw thrown;
  });
}
