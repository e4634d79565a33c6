import type { Bus } from '@colonnade/bus';
import { encodeTree, kmsDecryptForMerger, kmsSeal, startCall, zEnc } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { createBundledSecretDecryptor } from '../../../services/pillar-merger/src/bundles/open.ts';
import { BENCH_MINION, type BenchStack, connectAs } from './bench-stack.ts';

const BUNDLE_BYTES = 1024 * 1024;
export const SECRET = 'a password of forty characters, or nearly';

/** Connects to crypto-kms as a merger would, and prepares encrypted values to decrypt. */
export async function prepareDecryption(
  { stack, addMaster }: BenchStack,
  size: number,
): Promise<{ bus: Bus } & Record<'open' | 'openBundled', () => Promise<void>>> {
  const master = `open-${size}`;
  const { token } = await addMaster(master);
  const contexts = Array.from({ length: size }, (_, i) => ({
    tgt_type: 'minion' as const,
    tgt_id: BENCH_MINION,
    name: `secret_${i}`,
    pillarenv: `minion_id:${BENCH_MINION};master:${master}`,
  }));
  const api = await connectAs(stack, 'pillar-api');
  const request = { items: contexts.map((context) => ({ context, value: SECRET })) };
  const { items: sealed } = await api.request(kmsSeal, request, startCall(5000));
  await api[Symbol.asyncDispose]();
  const items = sealed.map((item, i) => {
    if (!item.ok) throw new Error(item.error.message);
    return { context: contexts[i] as (typeof contexts)[number], enc: encodeTree(zEnc, item.result) as Value };
  });
  const bus = await connectAs(stack, 'pillar-merger');
  const decryptFromBundles = createBundledSecretDecryptor(bus, BUNDLE_BYTES);
  const records = items.map(({ context: { tgt_type, tgt_id, ...fields }, enc }) => ({
    ...fields,
    tgtType: tgt_type,
    tgtId: tgt_id,
    value: enc,
  })) as PillarRecord[];
  const merge = { token, master, minionId: BENCH_MINION, pillarenv: 'auto', clock: 1 };
  return {
    bus,
    async openBundled() {
      const plaintexts = await decryptFromBundles(records, merge, startCall(10_000));
      if (plaintexts?.get(records[size - 1] as PillarRecord) !== SECRET)
        throw new Error('could not decrypt a bundle');
    },
    async open() {
      const message = { token, master, minion_id: BENCH_MINION, items };
      const reply = await bus.request(kmsDecryptForMerger, message, startCall(10_000));
      for (const item of reply.items)
        if (!item.ok) throw new Error(`could not decrypt an item: ${item.error.code}`);
    },
  };
}
