import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { LIMITS } from '../limits.ts';
import { zMasterId, zMinionId } from '../names.ts';
import { pageSchema, zCursor, zPageLimitText, zTime } from './common.ts';
import { defineOperation } from './operation.ts';

const CONTROL_CHARS = /[\u0000-\u001f\u007f-\u009f\u2028\u2029]/u;

/** Allows only a single line, because the value may be passed to a hook in an environment variable. */
function singleLineSchema(label: string) {
  return z
    .string(`${label} must be text`)
    .refine((text) => text.isWellFormed(), `${label} contains a lone surrogate`)
    .refine((text) => Buffer.byteLength(text) <= LIMITS.inventoryTextBytes, `${label} is too long`)
    .refine((text) => !CONTROL_CHARS.test(text), `${label} contains a control character`);
}

const zAddress = z.union([z.ipv4(), z.ipv6()], 'must be an IPv4 or IPv6 address');
const zAddresses = z.array(zAddress).max(LIMITS.inventoryItems, 'too many addresses');
const zRoles = z
  .array(singleLineSchema('a role').regex(/^[^,]+$/u, 'a role is empty or contains a comma'))
  .max(LIMITS.inventoryItems, 'too many roles');

/** The facts that a minion reports about itself. */
export const zInventoryFacts = z.strictObject({
  hostname: singleLineSchema('hostname').optional(),
  os: z
    .strictObject({
      name: singleLineSchema('os.name').optional(),
      version: singleLineSchema('os.version').optional(),
      service_pack: singleLineSchema('os.service_pack').optional(),
      string: singleLineSchema('os.string').optional(),
    })
    .optional(),
  ips: zAddresses.optional(),
  agent_type: singleLineSchema('agent_type').optional(),
  roles: zRoles.optional(),
  properties: zValue.optional(),
  /** The grains that the sender looked for, but that the minion doesn't have. */
  absent_grains: z.array(singleLineSchema('a grain')).optional(),
});
export type InventoryFacts = z.infer<typeof zInventoryFacts>;

/** `POST /inventories`. Contains a minion's facts and names its master (its policy server). */
export const zInventory = zInventoryFacts.extend({ master: zMasterId, minion_id: zMinionId });

export const INVENTORY_STATES = ['pending', 'accepted'] as const;
const zState = z.enum(INVENTORY_STATES, 'must be "pending" or "accepted"');

export const zInventoryView = z.strictObject({
  master: z.string(),
  minion_id: z.string(),
  /** `pending`: nobody has accepted the minion yet. */
  state: zState,
  facts: zInventoryFacts,
  received_by: z.string(),
  received_at: zTime,
  clock: int(),
  etag: z.string(),
});
/** A master sends `digest` with each pillar request, to make sure that this inventory is still the stored one. */
export const zInventoryStored = zInventoryView.extend({ digest: z.string().optional() });
export const zInventoryPage = pageSchema(zInventoryView);

export const zInventoryQuery = z.strictObject({
  master: zMasterId.optional(),
  state: zState.optional(),
  limit: zPageLimitText.optional(),
  cursor: zCursor.optional(),
});

export const zInventoryPathParams = z.strictObject({ master: zMasterId, id: zMinionId });

export const INVENTORY_OPERATIONS = [
  defineOperation('POST /inventories', {
    summary: 'Stores the inventory of a minion. An unknown minion becomes pending',
    permission: 'inventory:send',
    scope: 'target',
    team: 'never',
    query: z.strictObject({ only_new: z.enum(['true', 'false'], 'must be true or false').optional() }),
    body: zInventory,
    answer: zInventoryStored,
    status: 201,
    otherStatus: 200,
    fields: {
      hostname: 'Fully qualified host name.',
      os: 'Operating system: `name`, `version`, `service_pack`, `string`.',
      ips: 'IPv4 and IPv6 addresses.',
      agent_type: 'Type of agent. If omitted, hooks get `salt`.',
      only_new:
        'With `true`, the request fails with `already_exists` if it would add or change the inventory of a registered minion.',
      properties: 'Any other JSON data. Do not include secrets.',
      absent_grains:
        "Grains that the minion doesn't have. Rules treat any other grain that `properties.grains` lacks as unknown.",
      minion_id: 'The reporting minion.',
      roles: "The minion's roles. A role cannot contain a comma.",
    },
    example: {
      body: {
        master: 'salt-west',
        minion_id: 'web-1.example',
        hostname: 'web-1.example',
        os: { name: 'Debian', version: '13' },
        ips: ['192.0.2.7'],
        roles: ['web'],
      },
    },
    moreExamples: [{ body: { master: 'salt-west', minion_id: 'web-9.example' } }],
  }),
  defineOperation('GET /inventories', {
    summary: 'Lists inventories',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zInventoryQuery,
    answer: zInventoryPage,
    fields: {
      master: 'Only inventories of this master.',
      state: 'Only inventories in this state.',
    },
    example: { query: { master: 'salt-west', state: 'pending' } },
  }),
  defineOperation('GET /masters/:master/minions/:id/inventory', {
    summary: 'Shows one inventory',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    params: zInventoryPathParams,
    answer: zInventoryView,
    example: { params: { master: 'salt-west', id: 'web-1.example' } },
  }),
  defineOperation('DELETE /masters/:master/minions/:id/inventory', {
    summary: 'Deletes an inventory. If the minion is pending, this rejects it',
    permission: 'minion:write',
    scope: 'target',
    team: 'own',
    params: zInventoryPathParams,
    ifMatch: '/masters/:master/minions/:id/inventory',
    example: {
      params: { master: 'salt-west', id: 'web-9.example' },
    },
  }),
] as const;
