import type { OperationResponse } from '@colonnade/api-client';
import { defineApiCommand } from '../api-command.ts';
import { getAllFields, showResult } from '../terminal/results.ts';

type Authority = OperationResponse<'POST /authorities'>;

const args = { name: { help: 'the CA’s name, which recipes refer to as "ca"' } } as const;

const NEXT_STEP_BY_STATE: Record<Authority['state'], string> = {
  'trusting-new':
    'step 1 of 3: certificates now trust a new root too; back up crypto-kms, apply your states, then run this again',
  'signing-with-new': 'step 2 of 3: the new root now signs; apply your states, then run this again',
  steady: 'step 3 of 3: the old root is dropped; apply your states, and back up crypto-kms',
};

export const CERTIFICATE_AUTHORITY_COMMANDS = [
  defineApiCommand('ca create', {
    group: 'manage the authorities that sign generated certificates',
    summary: 'create a certificate authority',
    details:
      'The private key never leaves crypto-kms, so back up crypto-kms afterward. A * matches any string. You cannot change the allowed names later.',
    args,
    options: {
      hosts: {
        value: 'MASTER/ID',
        repeat: true,
        help: 'minions that may use their own IDs as certificate names',
      },
      names: { value: 'NAME', repeat: true, help: 'names that any certificate may use' },
    },
    examples: [
      [`ca create internal --hosts 'salt-east/*.example' --names '*.svc.example'`, 'for hosts and services'],
    ],
    calls: 'POST /authorities',
    body: ({ args: { name }, options: { hosts, names } }) => ({ name, hosts: [...hosts], names: [...names] }),
    fields: getAuthorityFields,
  }),
  defineApiCommand('ca list', {
    summary: 'list the certificate authorities',
    details: 'With --json, "bundle" contains the root certificates.',
    examples: [['ca list', 'all of them']],
    calls: 'GET /authorities',
    columns: { NAME: 'name', STATE: 'state', HOSTS: 'hosts', NAMES: 'names', EXPIRES: 'expires_at' },
  }),
  defineApiCommand('ca rotate', {
    summary: 'perform the next of the three steps that replace a CA’s root',
    details:
      'The steps are: trust a new root, sign with it, and drop the old root. Each step reissues all certificates and cannot start until the previous one has finished. Apply your states on all minions between steps.',
    args,
    examples: [['ca rotate internal', 'the next step']],
    calls: 'POST /authorities/:name/rotate',
    async print(session, authority) {
      await showResult(session, authority, getAuthorityFields);
      session.out.note(NEXT_STEP_BY_STATE[authority.state]);
    },
  }),
];

function getAuthorityFields({ bundle: _, ...rest }: Authority) {
  return getAllFields(rest);
}
