// A repository's files can move a secret field to another pillar. It keeps its ID there, so it can be followed.
import type { EstateStore } from '@colonnade/estate-store';
import { iterateRows } from '../estate/estate.ts';
import { type ExposureFinding, type ExposureReason, listPillarSecrets } from './secrets.ts';

/** Takes the reasons for each field that has left its pillar, by ID, and returns those fields that still exist. */
export type MovedFieldFinder = (
  removedFields: ReadonlyMap<string, Iterable<ExposureReason>>,
) => Promise<ExposureFinding[]>;

type SecretsByFieldId = Map<string, Omit<ExposureFinding, 'reasons'>[]>;
type Store = Pick<EstateStore, 'listOutlines'>;

/** The outlines are read at most once, when they are first needed. */
export function createMovedFieldFinder(store: Store): MovedFieldFinder {
  let secretsByFieldId: SecretsByFieldId | undefined;
  return async (removedFields) => {
    if (removedFields.size === 0) return [];
    secretsByFieldId ??= await indexSecretFields(store);
    return [...removedFields].flatMap(([id, reasons]) =>
      (secretsByFieldId?.get(id) ?? []).map((entry) => ({ ...entry, reasons: [...reasons] })),
    );
  };
}

async function indexSecretFields(store: Store): Promise<SecretsByFieldId> {
  const secretsByFieldId: SecretsByFieldId = new Map();
  for await (const pillar of iterateRows((page) => store.listOutlines(page)))
    for (const secret of listPillarSecrets(pillar))
      for (const id of secret.ids)
        secretsByFieldId.set(id, [...(secretsByFieldId.get(id) ?? []), { pillar, secret }]);
  return secretsByFieldId;
}
