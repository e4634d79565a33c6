import { setTimeout as delay } from 'node:timers/promises';
import type { Answer } from '@colonnade/api-client';
import { apiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import type { Session } from '../session.ts';
import { allFields, show } from '../terminal/answers.ts';
import { countOf } from '../terminal/option-values.ts';
import { createProgress } from '../terminal/output.ts';

const args = { name: { help: 'key: pillars or identity' } } as const;
const version = { help: 'its number' } as const;
const versionBody = (given: { args: { version: string } }) => ({
  version: BigInt(countOf('version', given.args.version)),
});

/** Keys of crypto-kms, in the order in which one needs the commands. */
export const KEYS = [
  apiCommand('key list', {
    group: 'rotate the keys that encrypt secrets and sign identities',
    summary: 'list the keys of crypto-kms and their versions',
    details:
      'The key "pillars" encrypts secrets; its retired versions only decrypt. The key "identity" signs tokens of workloads; its retired versions only verify. VALUES counts the stored secrets of a version, with their history. ENCRYPTIONS is an upper bound of its uses, which must stay below 2^32. The list is empty if crypto-kms has no keyring.',
    examples: [['key list', 'all versions']],
    calls: 'GET /keys',
    columns: {
      KEY: 'name',
      VERSION: 'version',
      KID: 'kid',
      FOR: 'purpose',
      STATE: 'state',
      OPENS: 'opens',
      VALUES: { right: 'values' },
      ENCRYPTIONS: { right: 'encryptions' },
      'ACTIVE FROM': 'active_from',
      'ERASED AFTER': 'erased_after',
    },
  }),
  apiCommand('key rotate', {
    summary: 'create the next version of a key',
    details:
      'The new version is used after a minute, when every replica has it. Existing secrets stay readable, and are rewrapped in the background. Existing tokens stay valid until they expire. Back up the state folder of crypto-kms afterwards.',
    args,
    examples: [
      ['key rotate pillars', 'a new key for secrets'],
      ['key rotate identity', 'a new key for the identities of workloads'],
    ],
    calls: 'POST /keys/:name/rotate',
  }),
  defineCommand({
    path: 'key rewrap',
    summary: 'encrypt all stored secrets under the active version of a key',
    details:
      'A rewrap changes only the encryption. It causes no new version, event, ETag or refresh. It runs in the background, and starts by itself after a rotation. Exit code 8 if a secret cannot be decrypted.',
    args: { name: { help: 'key: pillars' } },
    options: {
      wait: { help: 'wait for the end, and show the progress' },
      status: { help: 'only show the progress' },
    },
    examples: [
      ['key rewrap pillars --wait', 'until nothing is left under older versions'],
      ['key rewrap pillars --status', 'how much is left'],
    ],
    async run(session, { args: { name }, options: { wait, status } }) {
      let now = await session
        .api()
        .call(status ? 'GET /keys/:name/rewrap' : 'POST /keys/:name/rewrap', { params: { name } });
      if (wait && !status) now = await waitForEnd(session, name, now);
      await show(session, now, rewrapFields);
      return wait && now.state === 'idle' && now.left !== 0n ? EXIT.differs : EXIT.ok;
    },
  }),
  apiCommand('key min-version', {
    summary: 'bar older versions of a key, or allow them again',
    details:
      'It is refused while a stored secret uses an older version: run "key rewrap" first. Secrets in older backups and exports cannot be decrypted until you lower the minimum again. For the key "identity", older tokens are refused within a minute, and their hosts must enrol again.',
    args: { ...args, version: { help: 'the oldest version to allow' } },
    examples: [
      ['key min-version pillars 3 --yes', 'versions 1 and 2 no longer decrypt'],
      ['key min-version identity 3 --yes', 'refuse tokens that versions 1 and 2 signed'],
    ],
    asks: (of) => `bar the versions of ${of.name} below ${of.version}, and allow all later versions`,
    calls: 'POST /keys/:name/min-version',
    body: versionBody,
    shows: (session, _, given) =>
      show(session, { name: given.args.name, min_version: versionBody(given).version }, allFields),
  }),
  apiCommand('key destroy', {
    summary: 'destroy a version of a key; it is erased a week later',
    details:
      'The version must be below the minimum version, and no stored secret may use it. "key undestroy" restores it until it is erased. After that, backups that use this version need a backup of the keyring.',
    args: { ...args, version },
    examples: [['key destroy pillars 1 --yes', 'without asking']],
    asks: (of) =>
      `destroy version ${of.version} of ${of.name}: backups that use it can no longer be decrypted`,
    calls: 'POST /keys/:name/destroy',
    body: versionBody,
  }),
  apiCommand('key undestroy', {
    summary: 'restore a destroyed version of a key that is not erased yet',
    details: 'The version stays barred until you lower the minimum with "key min-version".',
    args: { ...args, version },
    examples: [['key undestroy pillars 1', 'before it is erased']],
    calls: 'POST /keys/:name/undestroy',
    body: versionBody,
  }),
];

type Rewrap = Answer<'GET /keys/:name/rewrap'>;

const EVERY_MS = 1000;

async function waitForEnd(session: Session, name: string, begun: Rewrap): Promise<Rewrap> {
  using progress = createProgress();
  let now = begun;
  while (now.state === 'running') {
    progress.say(`${now.run?.rewrapped ?? 0} rewrapped, ${now.left} left`);
    await delay(EVERY_MS, undefined, { signal: session.signal });
    now = await session.api().call('GET /keys/:name/rewrap', { params: { name } });
  }
  return now;
}

function rewrapFields({ run, ...rest }: Rewrap) {
  return allFields({ ...rest, ...run, kid: rest.kid });
}
