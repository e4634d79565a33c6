import { z } from 'zod';
import { CA_ALLOWED_NAME_FIELDS, CA_ROTATION_STATES, zAuthorityName } from '../kms/authorities.ts';
import { pageSchema, zPageQuery, zTime } from './common.ts';
import { defineOperation } from './operation.ts';

const zAuthorityView = z.strictObject({
  name: z.string(),
  ...CA_ALLOWED_NAME_FIELDS,
  state: z.enum(CA_ROTATION_STATES),
  /** When the current signing root expires. */
  expires_at: zTime,
  /** The trusted roots as PEM. */
  bundle: z.string(),
});

export const AUTHORITY_OPERATIONS = [
  defineOperation('POST /authorities', {
    summary: 'Creates a certificate authority in crypto-kms',
    permission: 'key:write',
    scope: 'estate',
    team: 'never',
    body: z.strictObject({
      name: zAuthorityName,
      hosts: CA_ALLOWED_NAME_FIELDS.hosts.optional(),
      names: CA_ALLOWED_NAME_FIELDS.names.optional(),
    }),
    answer: zAuthorityView,
    status: 201,
    fields: {
      name: 'Name of the CA, which recipes refer to in `ca`.',
      hosts: 'Minions (`MASTER/ID`) that may use their own ID as a certificate name. `*` matches any string.',
      names: 'Names that any certificate may use. `*` matches any string.',
    },
    example: { body: { name: 'internal', hosts: ['salt-west/*.example'], names: ['*.svc.example'] } },
  }),
  defineOperation('GET /authorities', {
    summary: 'Lists the certificate authorities, with their root certificates',
    permission: 'estate:read',
    scope: 'estate',
    team: 'never',
    query: zPageQuery,
    answer: pageSchema(zAuthorityView),
  }),
  defineOperation('POST /authorities/:name/rotate', {
    summary: "Performs the next of the three steps that replace a certificate authority's root",
    permission: 'key:write',
    scope: 'estate',
    team: 'never',
    reviewable: true,
    answer: zAuthorityView,
    example: { params: { name: 'internal' } },
  }),
] as const;
