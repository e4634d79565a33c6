import type { Answer } from '@colonnade/api-client';
import { apiCommand } from '../api-command.ts';
import { allFields, show } from '../terminal/answers.ts';

type Authority = Answer<'POST /authorities'>;

const args = { name: { help: 'its name, which recipes give as "ca"' } } as const;

const NEXT: Record<Authority['state'], string> = {
  'trusting-new':
    'step 1 of 3: certificates now trust a new root too; back up crypto-kms, apply your states, then run this again',
  'signing-with-new': 'step 2 of 3: the new root now signs; apply your states, then run this again',
  steady: 'step 3 of 3: the old root is dropped; apply your states, and back up crypto-kms',
};

/** The certificate authorities of crypto-kms. */
export const AUTHORITIES = [
  apiCommand('ca create', {
    group: 'manage the authorities that sign generated certificates',
    summary: 'create a certificate authority',
    details:
      'Its key never leaves crypto-kms, so back up crypto-kms afterwards. A * stands for any text. You cannot change the allowed names later.',
    args,
    options: {
      hosts: { value: 'MASTER/ID', repeat: true, help: 'these minions may have their own ids as names' },
      names: { value: 'NAME', repeat: true, help: 'any certificate may have these names' },
    },
    examples: [
      [`ca create internal --hosts 'salt-east/*.example' --names '*.svc.example'`, 'for hosts and services'],
    ],
    calls: 'POST /authorities',
    body: ({ args: { name }, options: { hosts, names } }) => ({ name, hosts: [...hosts], names: [...names] }),
    fields: authorityFields,
  }),
  apiCommand('ca list', {
    summary: 'list the certificate authorities',
    details: 'With --json, "bundle" has the root certificates.',
    examples: [['ca list', 'all of them']],
    calls: 'GET /authorities',
    columns: { NAME: 'name', STATE: 'state', HOSTS: 'hosts', NAMES: 'names', EXPIRES: 'expires_at' },
  }),
  apiCommand('ca rotate', {
    summary: 'take the next of three steps that replace the root of a CA',
    details:
      'The steps are: trust a new root, sign with it, drop the old root. Each step issues all certificates again, and is refused until the last one is finished. Apply your states on all minions between the steps.',
    args,
    examples: [['ca rotate internal', 'the next step']],
    calls: 'POST /authorities/:name/rotate',
    async shows(session, authority) {
      await show(session, authority, authorityFields);
      session.out.note(NEXT[authority.state]);
    },
  }),
];

function authorityFields({ bundle: _, ...rest }: Authority) {
  return allFields(rest);
}
