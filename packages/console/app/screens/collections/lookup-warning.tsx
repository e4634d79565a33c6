import { describeLookupRisk } from '@colonnade/api-client/lookups';
import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts/lookup-names';
import { callApi } from '../../api/client.ts';
import { PAGE_SIZE, readPages, useLoad } from '../../api/load.ts';

/** Warns if the collections that minions are about to lose hold lookup secrets. */
export function LostLookupsWarning({ collections }: { collections: readonly string[] }) {
  const filter = {
    name_prefix: LOOKUP_PILLAR_PREFIX,
    tgt_type: 'collection',
    limit: BigInt(PAGE_SIZE),
  } as const;
  const { data = [] } = useLoad(
    (signal) =>
      readPages((cursor) =>
        callApi('POST /pillars/search', { body: { ...filter, ...(cursor && { cursor }) }, signal }),
      ),
    [],
  );
  const risk = describeLookupRisk(data.filter(({ tgt_id }) => collections.includes(tgt_id)));
  return risk === undefined ? null : <p class="alarm">{risk}</p>;
}
