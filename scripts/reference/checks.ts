import { DOORS } from '../../services/pillar-api/src/change/doors.ts';
import { page, table } from './markdown.ts';

const WORDS = { refuse: 'refused', report: 'allowed', skip: 'not checked' } as const;

export function checksPage(): string {
  const rows = Object.entries(DOORS).map(([door, { changes, references, schemas, certificates }]) => [
    changes,
    ...[references, schemas, certificates].map((verdict) => WORDS[verdict]),
    door === 'automatic' ? 'no' : 'yes',
  ]);
  return page(
    'Which changes are checked',
    'Every change goes through the same steps, whichever command makes it. This table shows what happens to a change that would newly break a [reference](../pillars/effects.md#writes-that-break-references), break a [schema](../pillars/schemas.md), or ask for a [certificate](../pillars/generated.md#certificates) that its CA would not sign for one of its minions. Each check includes the memberships that rules give as a result.',
    table(['change', 'broken reference', 'broken schema', 'unsigned certificate', 'protections apply'], rows),
    'Some faults are allowed so that work can proceed in steps: a script can add a minion first and its pillars second, and an export imports again even if the estate had faults. `colonnade health` finds the broken references and missing certificates, and `colonnade plan --check` finds the broken schemas.',
    '`--force` allows broken references and unsigned certificates. It needs `pillar:write` for all names of the scope, because a failed merge takes away the whole pillar of a minion. `--emergency` also allows broken schemas. Neither lets a fault through `apply`. A proposal is checked like the change that it holds, both when it is proposed and when it is applied.',
    "Whatever the command, a user's change must have valid merge options and valid policies, can't raise a minion above [100 recipes](limits.md) with `per: minion`, and [needs a right to give a secret a new place](../pillars/values.md#who-may-write-what).",
  );
}
