import { describeLookupRisk, isLostInRestore, type ScopeRestorePreview } from '@colonnade/api-client/lookups';
import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts/lookup-names';
import { callApi, type ListItem } from '../../api/client.ts';
import { PAGE_SIZE, readPages, useLoad } from '../../api/load.ts';

/** Warns if the collections that minions are about to lose hold lookup secrets. */
export function LostLookupsWarning({ collections }: { collections: readonly string[] }) {
  return useLookupWarning(
    ({ tgt_type, tgt_id }) => tgt_type === 'collection' && collections.includes(tgt_id),
  );
}

export function RestoreLookupsWarning({ preview }: { preview: ScopeRestorePreview }) {
  return useLookupWarning((pillar) => isLostInRestore(pillar, preview));
}

function useLookupWarning(isLost: (pillar: ListItem<'POST /pillars/search'>) => boolean) {
  const filter = { name_prefix: LOOKUP_PILLAR_PREFIX, limit: BigInt(PAGE_SIZE) };
  const { data = [] } = useLoad(
    (signal) =>
      readPages((cursor) =>
        callApi('POST /pillars/search', { body: { ...filter, ...(cursor && { cursor }) }, signal }),
      ),
    [],
  );
  const risk = describeLookupRisk(data.filter(isLost));
  return risk === undefined ? null : <p class="alarm">{risk}</p>;
}
