import { hash } from 'node:crypto';
import { stringifyCanonical } from '@colonnade/value';
import type { InventoryRecord } from '../records/records.ts';

/** Masters keep this digest, so computing it differently would make them send every inventory again. */
export function digestInventory({ facts }: Pick<InventoryRecord, 'facts'>): string {
  return hash('sha256', stringifyCanonical(facts), 'base64url');
}
