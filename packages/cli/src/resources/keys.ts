import { setTimeout as delay } from 'node:timers/promises';
import type { OperationResponse } from '@colonnade/api-client';
import { createProgress } from '@colonnade/service-kit/progress';
import { defineApiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { describeRewrap } from '../descriptions/access.ts';
import { EXIT } from '../errors.ts';
import type { Session } from '../session.ts';
import { parseIntegerOption } from '../terminal/option-values.ts';
import { getAllFields, showResult } from '../terminal/results.ts';

const args = { name: { help: 'key: pillars or identity' } } as const;
const version = { help: 'version number' } as const;
const buildVersionBody = (input: { args: { version: string } }) => ({
  version: BigInt(parseIntegerOption('VERSION', input.args.version)),
});

const RELOAD_KEYS_WARNING =
  'warning: other systems that verify identities, such as OpenBao, may keep accepting the blocked versions. Make them reload their keys, or restart them.';

/** The key commands, listed in the order they are typically used. */
export const KEY_COMMANDS = [
  defineApiCommand('key list', {
    group: 'rotate the keys that encrypt secrets and sign identities',
    summary: 'list the keys of crypto-kms and their versions',
    details:
      'The "pillars" key encrypts secrets, and its retired versions can only decrypt. The "identity" key signs workload tokens, and its retired versions can only verify. VALUES is the number of stored secrets that use a version, including their history. ENCRYPTIONS is an upper bound on how often the version was used, which must stay below 2^32. The list is empty if crypto-kms has no keyring.',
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
    terminalColumns: {
      KEY: 'name',
      VERSION: 'version',
      ID: 'kid',
      STATE: ({ state, opens, destroyed_at }) =>
        opens || destroyed_at !== null ? state : `${state}, blocked`,
      VALUES: { right: 'values' },
      ENCRYPTIONS: { right: 'encryptions' },
      ACTIVATION: 'active_from',
      ERASURE: 'erased_after',
    },
  }),
  defineApiCommand('key rotate', {
    summary: 'create the next version of a key',
    details:
      'The new version takes effect after a minute, once every replica has it. Existing secrets stay readable and are rewrapped in the background. Existing tokens stay valid until they expire. Back up the crypto-kms state folder afterward.',
    args,
    examples: [
      ['key rotate pillars', 'a new key for secrets'],
      ['key rotate identity', 'a new key for workload identities'],
    ],
    calls: 'POST /keys/:name/rotate',
  }),
  defineCommand({
    path: 'key rewrap',
    summary: 're-encrypt all stored secrets with the newest version of a key',
    details:
      'A rewrap changes only the encryption, so it causes no new version, event, ETag or refresh. It runs in the background and starts automatically after a rotation. If a new version is not active yet, it waits for that version. Exits with code 8 if a secret cannot be decrypted.',
    args: { name: { help: 'key: pillars' } },
    options: {
      wait: { help: 'wait for it to finish, showing progress' },
      status: { help: 'only show the progress' },
    },
    examples: [
      ['key rewrap pillars --wait', 'wait until no secret uses an older version'],
      ['key rewrap pillars --status', 'how much is left'],
    ],
    calls: ['POST /keys/:name/rewrap'],
    async run(session, { args: { name }, options: { wait, status } }) {
      let rewrap = await session
        .api()
        .call(status ? 'GET /keys/:name/rewrap' : 'POST /keys/:name/rewrap', { params: { name } });
      if (rewrap.pending !== undefined)
        session.out.note(
          `The rewrap can start once ${rewrap.pending.kid} is active, at ${rewrap.pending.active_from}.`,
        );
      if (wait && !status) rewrap = await waitForRewrap(session, name, rewrap);
      await showResult(session, rewrap, getRewrapFields, describeRewrap);
      return wait && rewrap.state === 'idle' && rewrap.left !== 0n ? EXIT.differs : EXIT.ok;
    },
  }),
  defineApiCommand('key min-version', {
    summary: 'block older versions of a key, or allow them again',
    details:
      'Fails while any stored secret uses an older version, so run "key rewrap" first. Secrets in older backups and exports cannot be decrypted until you lower the minimum again. For the "identity" key, older tokens are refused within a minute, and their hosts must enroll again.',
    args: { ...args, version: { help: 'the oldest version to allow' } },
    examples: [
      ['key min-version pillars 3 --yes', 'versions 1 and 2 no longer decrypt'],
      ['key min-version identity 3 --yes', 'refuse tokens that versions 1 and 2 signed'],
    ],
    confirmation: (key) =>
      `block the versions of ${key.name} below ${key.version}, and allow all later versions`,
    calls: 'POST /keys/:name/min-version',
    body: buildVersionBody,
    async print(session, { items }, input) {
      await showResult(
        session,
        { name: input.args.name, min_version: buildVersionBody(input).version },
        getAllFields,
      );
      if (items.some(({ purpose, opens }) => purpose === 'sign' && !opens))
        session.out.note(RELOAD_KEYS_WARNING);
    },
  }),
  defineApiCommand('key destroy', {
    summary: 'destroy a version of a key; it is erased a week later',
    details:
      'The version must be below the minimum, and no stored secret may use it. Until it is erased, "key undestroy" can restore it. After that, you need a backup of the keyring to read backups that use this version.',
    args: { ...args, version },
    examples: [['key destroy pillars 1 --yes', 'without asking']],
    confirmation: (key) =>
      `destroy version ${key.version} of ${key.name}: backups that use it can no longer be decrypted`,
    calls: 'POST /keys/:name/destroy',
    body: buildVersionBody,
  }),
  defineApiCommand('key undestroy', {
    summary: 'restore a destroyed key version that has not been erased yet',
    details: 'The version stays blocked until you lower the minimum with "key min-version".',
    args: { ...args, version },
    examples: [['key undestroy pillars 1', 'before it is erased']],
    calls: 'POST /keys/:name/undestroy',
    body: buildVersionBody,
  }),
];

type Rewrap = OperationResponse<'GET /keys/:name/rewrap'>;

const POLL_INTERVAL_MS = 1000;

async function waitForRewrap(session: Session, name: string, initial: Rewrap): Promise<Rewrap> {
  using progress = createProgress();
  let rewrap = initial;
  while (rewrap.state === 'running') {
    progress.update(`${rewrap.run?.rewrapped ?? 0} rewrapped, ${rewrap.left} left`);
    await delay(POLL_INTERVAL_MS, undefined, { signal: session.signal });
    rewrap = await session.api().call('GET /keys/:name/rewrap', { params: { name } });
  }
  return rewrap;
}

function getRewrapFields({ run, pending: _, ...rest }: Rewrap) {
  return getAllFields({ ...rest, ...run, kid: rest.kid });
}
