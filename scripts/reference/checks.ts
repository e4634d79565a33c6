import { DOORS } from '../../services/pillar-api/src/pipeline/doors.ts';
import { page, table } from './markdown.ts';

const WORDS = { refuse: 'refused', report: 'allowed', skip: 'not checked' } as const;

const PROTECTED: Readonly<Record<string, string>> = {
  task: 'to live tasks, and to the defaults of users who are trusted with tasks',
  settings:
    'only to a protection and its `--via` repository. Purging waits until emergency changes to the pillar are acknowledged',
  automatic: 'no',
};

export function checksPage(): string {
  const rows = Object.entries(DOORS).map(([door, { changes, references, schemas, certificates }]) => [
    changes,
    ...[references, schemas, certificates].map((verdict) => WORDS[verdict]),
    PROTECTED[door] ?? 'yes',
  ]);
  return page(
    'Which changes are checked',
    'Every change goes through the same checks, whichever command makes it. This table shows what happens when a change would break a [reference](../pillars/effects.md#writes-that-break-references), violate a [schema](../pillars/schemas.md), or request a [certificate](../pillars/generated.md#certificates) that the CA would not sign for one of the affected minions. Only new problems count. The checks also take into account any memberships that rules would assign as a result of the change.',
    table(
      ['change', 'broken reference', 'broken schema', 'certificate that the CA refuses', 'protections apply'],
      rows,
    ),
    "No change can give a minion outside a protection [a protected minion's certificate name](../pillars/generated.md#certificates).",
    'Some problems are allowed so that you can work in steps. For example, a script can add a minion before its pillars, and you can import an exported estate even if it already had problems. Use `colonnade health` to find broken references and missing certificates, and `colonnade plan --check` to find schema violations.',
    '`--force` allows broken references and certificates that the CA refuses. It requires `pillar:write` for every name in the scope, because a minion whose merge fails gets no pillar at all. `--emergency` also allows schema violations. Neither option overrides the checks in `apply`. A proposal is checked like the change it contains, once when it is proposed and again when it is applied.',
    'Every command also refuses invalid merge options, invalid policies, and more than [1,000 recipes](limits.md) with `per: minion` for one minion. Only an import can exceed that limit, with a warning. In addition, [putting a secret in a new place requires permission](../pillars/values.md#who-may-write-what).',
  );
}
