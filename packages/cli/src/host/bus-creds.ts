import { mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { BUS_USERS, type BusUser } from '@colonnade/contracts';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { readPrivate } from './profiles.ts';

type Creds = { user: BusUser; file: string; publicKey: string; made: boolean };
export const busCreds = defineCommand({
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
    const { publicKeysText } = await import('@colonnade/bus');
    const named = usersOf(args.user);
    if (options.new && named.length === 0)
      throw usageError('--new: name the users whose nkeys you want to replace');
    const dir = path.resolve(options.dir);
    await mkdir(dir, { recursive: true, mode: 0o700 });
    const wanted = named.length > 0 ? named : BUS_USERS;
    const creds: Creds[] = [];
    for (const user of wanted) creds.push(await credsOf(user, dir, options.new));
    const file = path.join(dir, 'nkeys.conf');
    await replaceFile(file, publicKeysText(await knownKeys(dir)), { mode: 0o644 });
    if (json) {
      const users = creds.map(({ publicKey, ...one }) => ({ ...one, public_key: publicKey }));
      return await out.json(fromPlain({ users, nkeys_conf: file }));
    }
    const table = out.table<Creds>([
      { title: 'USER', of: ({ user }) => user },
      { title: 'PUBLIC KEY', of: ({ publicKey }) => publicKey },
      { title: 'SEED', of: (one) => one.file },
      { title: 'MADE', of: ({ made }) => (made ? 'now' : 'before') },
    ]);
    await table.add(creds);
    out.note(`public keys for nats-server: ${file}`);
  },
});

function usersOf(names: readonly string[]): BusUser[] {
  for (const name of names) {
    if (!(BUS_USERS as readonly string[]).includes(name))
      throw usageError(`"${name}" is not a NATS user; the users are ${BUS_USERS.join(', ')}`);
  }
  return [...new Set(names)] as BusUser[];
}

async function credsOf(user: BusUser, dir: string, regenerate: boolean): Promise<Creds> {
  const { createUserNkey, readUserNkey } = await import('@colonnade/bus');
  const file = path.join(dir, `${user}.nk`);
  const kept = readPrivate(file, 'the nkey file')?.trim();
  if (kept !== undefined && !regenerate)
    return { user, file, publicKey: readUserNkey(kept).publicKey, made: false };
  const { seed, publicKey } = createUserNkey();
  await replaceFile(file, `${seed}\n`, { mode: 0o600 });
  return { user, file, publicKey, made: true };
}

/** Returns the public key of every user whose seed is in the folder. */
async function knownKeys(dir: string): Promise<Partial<Record<BusUser, string>>> {
  const { readUserNkey } = await import('@colonnade/bus');
  const files = new Set(await readdir(dir));
  const known: Partial<Record<BusUser, string>> = {};
  for (const user of BUS_USERS.filter((one) => files.has(`${one}.nk`))) {
    const seed = readPrivate(path.join(dir, `${user}.nk`), 'the nkey file') ?? '';
    known[user] = readUserNkey(seed.trim()).publicKey;
  }
  return known;
}
