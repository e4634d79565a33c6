// Reads the estate through the running release's API, to find the values that the migration would change.
import { ENC_MARKER, joinOutline, LIMITS, type PillarView } from '@colonnade/contracts';
import { hasSecretsCollection, joinMemberships, type PillarRecord } from '@colonnade/estate-store';
import { describeRankChanges } from '@colonnade/merge';
import { parseValue, type Value } from '@colonnade/value';
import { isGeneratedPillarName } from '@colonnade/value/outline';
import type { Installation } from '../installation.ts';
import { callApi, fetchAllPages } from '../servers/http.ts';

type CollectionView = { id: string; parent_id: string | null; owner: string };
type MinionView = { master: string; id: string; collections: string[]; rule_collections?: string[] };
type PillarPage = { items: PillarView[]; next_cursor: string | null };

export async function findRankObstacles(site: Installation, api: string): Promise<string[]> {
  const masters = await fetchAllPages<{ id: string; envs: string[] }>(site, `${api}/masters`);
  const collections = (await fetchAllPages<CollectionView>(site, `${api}/collections`)).map(
    ({ id, parent_id, owner }) => ({ id, name: id, parentId: parent_id ?? undefined, owner, tick: 0 }),
  );
  if (!hasSecretsCollection({ collections, masters })) return [];
  const minions = (await fetchAllPages<MinionView>(site, `${api}/minions`)).map((minion) => ({
    master: minion.master,
    id: minion.id,
    ...joinMemberships(minion.collections, minion.rule_collections ?? []),
  }));
  return describeRankChanges({ collections, masters, minions, pillars: await fetchPillars(site, api) });
}

export async function fetchPillars(site: Installation, api: string, filter = {}): Promise<PillarRecord[]> {
  const pillars: PillarRecord[] = [];
  let cursor: string | undefined;
  do {
    const page = await callApi<PillarPage>(site, `${api}/pillars/search`, {
      ...filter,
      limit: LIMITS.pageRows,
      cursor,
    });
    pillars.push(...page.items.map(toPillarRecord));
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined);
  return pillars;
}

function toPillarRecord(view: PillarView): PillarRecord {
  const { pid, name, pillarenv, tgt_type: tgtType, tgt_id: tgtId, is_secret: isSecret } = view;
  const metadata = { createdBy: '', updatedBy: '', createdAtMs: 0, updatedAtMs: 0, tick: 0 };
  return { ...metadata, pid, name, pillarenv, tgtType, tgtId, isSecret, value: toStoredValue(view) };
}

function toStoredValue({
  pid,
  name,
  tgt_type,
  is_secret,
  value,
  outline,
  hidden = false,
}: PillarView): Value {
  // References tell integers from other numbers, which `JSON.parse` doesn't.
  const reparse = (plain: unknown) => parseValue(JSON.stringify(plain));
  const generated = tgt_type === 'minion' && isGeneratedPillarName(name);
  if (outline !== undefined) return joinOutline({}, { value: reparse(outline), hidden, generated });
  // The API masks a secret, so its pid stands for its ciphertext.
  return is_secret ? { [ENC_MARKER]: { ct_b64: pid } } : reparse(value);
}
