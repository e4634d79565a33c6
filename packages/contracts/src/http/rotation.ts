import { z } from 'zod';
import { defineOperation } from './operation.ts';
import { zPillarView } from './pillars.ts';

export const ROTATION_OPERATIONS = [
  defineOperation('POST /pillars/:pid/rotate', {
    summary: 'Replaces a generated value. Per-minion values are replaced in the background',
    permission: 'pillar:write',
    scope: 'target',
    team: 'own',
    reviewable: true,
    body: z.strictObject({
      field: z.string().max(4096).optional(),
      minion: z
        .string()
        .max(1024)
        .regex(/^[^/]+\/[^/]+$/u, 'must be MASTER/ID')
        .optional(),
      drop_previous: z.boolean('must be true or false').optional(),
    }),
    answer: zPillarView,
    ifMatch: '/pillars/:pid',
    conditions: { 'If-Match': "The pillar's ETag. If omitted, the pillar is rotated whatever its version." },
    fields: {
      field: 'Path of the `!generate` marker. Optional if the pillar has only one.',
      minion: "With `per: minion`, replace only this minion's value, given as `MASTER/ID`.",
      drop_previous: 'Do not keep the replaced value as `previous`. Default: `false`.',
    },
    example: { params: { pid: '$generated' }, body: { field: 'password' } },
  }),
] as const;
