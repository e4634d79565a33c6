import { mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { BUS_USERS, type BusUser } from '@colonnade/contracts';
import { keepFileOutOfGit } from '@colonnade/service-kit/git-ignore';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { createFileErrorHandler, usageError } from '../errors.ts';
import { readPrivateFile } from './profiles.ts';

type UserCredentials = { user: BusUser; file: string; publicKey: string; made: boolean };
export const busCredsCommand = defineCommand({
  path: 'bus creds',
  group: 'create the keys that services use to log in to NATS',
  summary: 'create keys for the NATS users, and a file of public keys for nats-server',
  details: `Writes a secret seed, USER.nk (0600), for each user that has none in the folder, and nkeys.conf, which infra/nats/colonnade.conf includes. Existing keys are kept unless you use --new. After --new, copy the key to its service, reload nats-server (SIGHUP), and restart the service. Users: ${BUS_USERS.join(', ')}.`,
  args: { user: { help: 'a NATS user (default: all of them)', optional: true, repeat: true } },
  options: {
    dir: { value: 'DIR', required: true, help: 'folder for the nkeys; created with mode 0700' },
    new: { help: 'replace the keys of the named users' },
  },
  examples: [
    ['bus creds --dir nats', 'everything a new installation needs'],
    ['bus creds hook-runner --new --dir nats', 'replace a stolen key'],
  ],
  async run({ out, json }, { args, options }) {
    const { renderPublicKeys } = await import('@colonnade/bus');
    const namedUsers = parseBusUsers(args.user);
    if (options.new && namedUsers.length === 0)
      throw usageError('--new: name the users whose nkeys you want to replace');
    const dir = path.resolve(options.dir);
    await mkdir(dir, { recursive: true, mode: 0o700 }).catch(
      createFileErrorHandler(dir, 'cannot be created'),
    );
    const selectedUsers = namedUsers.length > 0 ? namedUsers : BUS_USERS;
    const creds: UserCredentials[] = [];
    for (const user of selectedUsers) creds.push(await ensureCredentials(user, dir, options.new));
    const file = path.join(dir, 'nkeys.conf');
    await replaceFile(file, renderPublicKeys(await readPublicKeys(dir)), { mode: 0o644 });
    if (json) {
      const users = creds.map(({ publicKey, ...rest }) => ({ ...rest, public_key: publicKey }));
      return await out.json(fromPlain({ users, nkeys_conf: file }));
    }
    const table = out.table<UserCredentials>([
      { title: 'USER', format: ({ user }) => user },
      { title: 'PUBLIC KEY', format: ({ publicKey }) => publicKey },
      { title: 'SEED', format: (row) => row.file },
      { title: 'MADE', format: ({ made }) => (made ? 'now' : 'before') },
    ]);
    await table.add(creds);
    out.note(`public keys for nats-server: ${file}`);
  },
});

function parseBusUsers(names: readonly string[]): BusUser[] {
  for (const name of names) {
    if (!(BUS_USERS as readonly string[]).includes(name))
      throw usageError(`"${name}" is not a NATS user; the users are ${BUS_USERS.join(', ')}`);
  }
  return [...new Set(names)] as BusUser[];
}

async function ensureCredentials(user: BusUser, dir: string, regenerate: boolean): Promise<UserCredentials> {
  const { createUserNkey, parseUserNkey } = await import('@colonnade/bus');
  const file = path.join(dir, `${user}.nk`);
  const existingSeed = readPrivateFile(file, 'the nkey file')?.trim();
  if (existingSeed !== undefined && !regenerate)
    return { user, file, publicKey: parseUserNkey(existingSeed).publicKey, made: false };
  const { seed, publicKey } = createUserNkey();
  await replaceFile(file, `${seed}\n`, { mode: 0o600 });
  keepFileOutOfGit(file);
  return { user, file, publicKey, made: true };
}

/** Returns the public key of every user whose seed is in the folder. */
async function readPublicKeys(dir: string): Promise<Partial<Record<BusUser, string>>> {
  const { parseUserNkey } = await import('@colonnade/bus');
  const files = new Set(await readdir(dir));
  const publicKeys: Partial<Record<BusUser, string>> = {};
  for (const user of BUS_USERS.filter((candidate) => files.has(`${candidate}.nk`))) {
    const seed = readPrivateFile(path.join(dir, `${user}.nk`), 'the nkey file') ?? '';
    publicKeys[user] = parseUserNkey(seed.trim()).publicKey;
  }
  return publicKeys;
}
