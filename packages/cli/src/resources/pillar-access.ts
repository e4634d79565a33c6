import { ACCESS_KIND_LABELS, ACCESS_LIST_TITLES } from '@colonnade/contracts/access-text';
import { defineApiCommand } from '../api-command.ts';
import { showTable } from '../terminal/results.ts';
import { PILLAR_LOOKUP } from './target.ts';

const MAX_ROWS_ON_TERMINAL = 20;

export const pillarAccessCommand = defineApiCommand('pillar access', {
  ...PILLAR_LOOKUP,
  summary: 'list who can read a secret, and why',
  details:
    'Lists who can reveal it, the minions and services that can request it, who could route it to a host, and the hosts that could get it by changing their own grains. Requires the auditor role, or a role in the team that owns it.',
  examples: [['pillar access motd --collection shop', 'people, tokens and hosts']],
  calls: 'GET /pillars/:pid/access',
  async print(session, access) {
    const { out, json, isHumanReadable } = session;
    for (const warning of access.warnings) out.note(`warning: ${warning}`);
    if (json) return await out.json(access);
    if (!isHumanReadable) {
      const rows = ACCESS_LIST_TITLES.flatMap(([list]) =>
        access[list].entries.map((row) => ({ list, ...row })),
      );
      await showTable(session, rows, {
        LIST: 'list',
        KIND: 'kind',
        NAME: 'name',
        TOKEN: 'token_id',
        TEAM: 'team',
        REASON: 'reason',
      });
    }
    for (const [list, title] of ACCESS_LIST_TITLES) {
      const { count, withheld, cut, entries } = access[list];
      const note = (text: string) => (isHumanReadable ? out.line(text) : out.note(`${list}: ${text}`));
      if (isHumanReadable) {
        await out.line(`${list === 'readers' ? '' : '\n'}${title}: ${count}`);
        if (entries.length > 0)
          await showTable(session, entries.slice(0, MAX_ROWS_ON_TERMINAL), {
            KIND: ({ kind }) => ACCESS_KIND_LABELS[kind],
            NAME: ({ name, team, token_id }) =>
              name + (team ? ` (team ${team})` : '') + (token_id ? ` (${token_id})` : ''),
            REASON: 'reason',
          });
        if (entries.length > MAX_ROWS_ON_TERMINAL)
          await note(`and ${entries.length - MAX_ROWS_ON_TERMINAL} more, which --json lists`);
      }
      if (cut > 0) await note(`and ${cut} more, because the list is cut after ${entries.length}`);
      if (withheld > 0) await note(`${withheld} outside your team, which only an auditor can list`);
    }
  },
});
