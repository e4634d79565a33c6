import { z } from 'zod';
import { operation } from './operation.ts';
import { zPillarView } from './pillars.ts';

export const ROTATION_OPERATIONS = [
  operation('POST /pillars/:pid/rotate', {
    summary: 'Replaces a generated value. The values of all minions are replaced in the background',
    permission: 'pillar:write',
    scope: 'target',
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
    conditions: { 'If-Match': 'The ETag that was read. Without it, any version of the pillar is rotated.' },
    fields: {
      field: 'The path of the `!generate`. Default: the only one of the pillar.',
      minion: 'For `per: minion`: replace only the value of this minion, as `MASTER/ID`.',
      drop_previous: 'Do not keep the replaced value as `previous`. Default: `false`.',
    },
    example: { params: { pid: '$generated' }, body: { field: 'password' } },
  }),
] as const;
