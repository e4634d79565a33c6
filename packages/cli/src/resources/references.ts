import { defineApiCommand } from '../api-command.ts';
import { formatTarget } from '../terminal/results.ts';

export const usedByCommand = defineApiCommand('pillar used-by', {
  summary: 'list the pillars that refer to a name',
  args: { name: { help: 'name of the referenced pillar' } },
  examples: [['pillar used-by db', 'before you delete or rename it']],
  calls: 'GET /references',
  query: ({ args }) => ({ name: args.name }),
  mustBeComplete: true,
  columns: {
    TARGET: formatTarget,
    NAME: 'name',
    FIELDS: ({ references }) => [...new Set(references.map(({ field }) => field))].join(', '),
    'REFERS TO': ({ references }) => [...new Set(references.map(({ to }) => to))].join(', '),
  },
});
