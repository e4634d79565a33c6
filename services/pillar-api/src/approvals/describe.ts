import {
  type ChangeRow,
  formatFileScope,
  isServiceMember,
  type ProposalChangeRow,
  readOutline,
} from '@colonnade/contracts';
import { type EstateStore, getExplicitCollections, type PillarDraft } from '@colonnade/estate-store';
import { fromPlain, stringifyCanonical, type Value } from '@colonnade/value';
import { formatReference, parsePath, valueToOutline } from '@colonnade/value/outline';
import { describePillarenv } from '../estate/describe-pillarenv.ts';
import type { PillarRecordChange, RecordChange } from '../estate/pipeline-types.ts';
import { toComparableSchemaValue } from '../estate/schema-form.ts';
import { buildChangeRows, buildMoveRow, type ComparedRecord } from '../git/change-rows.ts';
import { toComparableCollectionValue, toPillarFileForm } from '../git/file-form.ts';
import { findReplacedSecrets, type ReplacedSecret } from '../git/replaced-secrets.ts';
import { formatMinionKey } from '../minions/reach.ts';

type Store = Pick<EstateStore, 'getVersion'>;

/** `isSecret` is true if the change may give the record's secrets new values. */
type DescribedChange = ComparedRecord & { isSecret?: boolean; replaced?: readonly ReplacedSecret[] };

/** Describes changed records. Values are shown in their file form, so they contain no secrets. */
export async function describeChanges(
  store: Store,
  records: readonly RecordChange[],
): Promise<ProposalChangeRow[]> {
  const rows: ProposalChangeRow[] = [];
  for (const record of records) {
    if (record.kind === 'pillar') rows.push(...(await describeWithVerb(store, record)));
    else if (record.kind !== 'history') rows.push(...buildRows(compareRecord(record)));
  }
  return rows;
}

/**
 * Builds the rows for one change. A secret's file form doesn't show a new value, so a changed secret gets an extra row.
 */
function buildRows(change: DescribedChange): ChangeRow[] {
  const { kind, scope, name, isSecret = false } = change;
  const rows = buildVisibleRows(change);
  const path = name === undefined ? '' : formatReference(name, []);
  const mayHideChange = isSecret && rows.every(({ secret }) => !secret);
  return rows.length === 0 || mayHideChange
    ? [...rows, { op: 'update', kind, scope, path, secret: isSecret }]
    : rows;
}

function buildVisibleRows({ replaced = [], ...compared }: DescribedChange): ChangeRow[] {
  const { kind, scope } = compared;
  return [
    ...buildChangeRows(compared),
    ...replaced.map(
      (replacement): ChangeRow => ({ op: 'update', kind, scope, ...replacement, secret: true }),
    ),
  ];
}

/** A purge, restore or unseal is named in the row's path, because `op` is only ever a creation, an update or a deletion. */
async function describeWithVerb(
  store: Store,
  { id, before, after, isPurged, isRestored, deferred }: PillarRecordChange & { id: string },
): Promise<ProposalChangeRow[]> {
  const withVerb = (verb: string) => (row: ProposalChangeRow) => ({ ...row, path: `${row.path} (${verb})` });
  // A deleted pillar can be purged too.
  if (isPurged)
    return describePillarChange(before ?? (await store.getVersion(id)), undefined).map(withVerb('purge'));
  if (isRestored) return describePillarChange(before, after).map(withVerb('restore'));
  if (deferred?.step !== 'unseal' || before === undefined) return describePillarChange(before, after);
  const path = `${formatReference(before.name, parsePath(deferred.field ?? ''))} (${deferred.step})`;
  return [{ op: 'update', kind: 'pillar', scope: describePillarenv(before.pillarenv), path, secret: true }];
}

/** `before` is undefined for a new pillar, and `after` for a deleted one. */
export function describePillarChange(
  before: PillarDraft | undefined,
  after: PillarDraft | undefined,
): ProposalChangeRow[] {
  const pillar = after ?? before;
  if (pillar === undefined) return [];
  const previous = before && toPillarFileForm(before);
  const current = after && toPillarFileForm(after);
  const isSecret = before !== undefined && after !== undefined && hasChangedSecrets(before, after);
  const change: DescribedChange = {
    kind: 'pillar',
    scope: describePillarenv(pillar.pillarenv),
    name: pillar.name,
    before: previous?.form,
    after: current?.form,
    hidden: [previous?.hidden ?? false, current?.hidden ?? false],
    replaced: isSecret ? findReplacedSecrets(pillar.name, before.value, after.value) : [],
  };
  if (before === undefined || !isMoved(before, pillar)) return buildRows({ ...change, isSecret });
  // A move encrypts a whole secret again, so another ciphertext doesn't mean another value.
  const from = { scope: describePillarenv(before.pillarenv), name: before.name };
  return [buildMoveRow(change, from), ...buildVisibleRows(change)];
}

function isMoved(before: PillarDraft, after: PillarDraft): boolean {
  return before.pillarenv !== after.pillarenv || before.name !== after.name;
}

/** Whether the pillar's secrets have changed. Fields are compared by ID, which changes whenever the value does. */
export function hasChangedSecrets(before: PillarDraft | undefined, after: PillarDraft): boolean {
  const fingerprintSecrets = ({ value, isSecret }: PillarDraft) =>
    readOutline(value)
      ?.sealed.map(({ id }) => id)
      .sort()
      .join() ?? (isSecret ? stringifyCanonical(value) : '');
  return (before === undefined ? '' : fingerprintSecrets(before)) !== fingerprintSecrets(after);
}

function compareRecord(record: RecordChange): DescribedChange {
  const { kind, id, master } = record;
  const noun = kind === 'inventory' ? 'inventory of' : kind;
  const scope = isServiceMember(record)
    ? `service ${id}`
    : `${noun} ${master === undefined ? id : formatMinionKey({ master, id })}`;
  const compareWith = <R>(
    { before, after }: { before: R | undefined; after: R | undefined },
    toValue: (side: R) => Value,
  ) => ({
    kind,
    scope,
    before: before && toValue(before),
    after: after && toValue(after),
  });
  const compareFields = (...names: string[]) =>
    compareWith<object>(record, (side) => pickFields(side, names));
  switch (record.kind) {
    case 'schema': {
      const { collectionId, name } = record.after ?? record.before ?? {};
      const schemaScope =
        collectionId === undefined ? 'base' : formatFileScope({ kind: 'collection', id: collectionId });
      return {
        ...compareWith(record, (side) => valueToOutline(toComparableSchemaValue(side))),
        scope: schemaScope,
        name,
      };
    }
    case 'collection':
      return compareWith(record, toComparableCollectionValue);
    case 'minion':
      return compareWith(record, (side) => [...getExplicitCollections(side)]);
    case 'repository':
      return compareFields('owns', 'trusts', 'team');
    case 'protection':
      return compareFields(...PROTECTION_FIELDS);
    case 'authority':
      return compareFields('step');
  }
  if (record.kind === 'inventory' && record.after) return compareWith(record, ({ facts }) => facts);
  if (record.kind === 'master' && record.after) return compareFields('envs', 'onUnknownMinion', 'serve');
  // The rest are only named. Templates, tasks and services get here through an emergency import.
  return { kind, scope, before: null, after: null };
}

const PROTECTION_FIELDS = [
  'collection',
  'approvers',
  'approverGroups',
  'approvals',
  'via',
  'trusted',
  'onCall',
  'tokens',
];

/** Picks the named fields from a record and converts their names to the API's snake case. */
function pickFields(record: object, names: readonly string[]): Value {
  const entries = names.flatMap((name) => {
    const field = (record as Record<string, unknown>)[name];
    return field === undefined
      ? []
      : [[name.replace(/[A-Z]/gu, (letter) => `_${letter.toLowerCase()}`), field]];
  });
  return fromPlain(Object.fromEntries(entries));
}
