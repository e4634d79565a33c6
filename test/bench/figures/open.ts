import { randomBytes } from 'node:crypto';
import { against, type BenchOptions, type Figure, type Row } from '../figure.ts';
import { kekOf, makeEnvelope, openEnvelope } from '../floor/envelope.ts';
import { drive, interleave, loop, type Spread } from '../measure.ts';
import { BENCH_MINION, startBenchStack } from '../parts/bench-stack.ts';
import { startOpenBao } from '../parts/openbao.ts';
import { prepareOpening, SECRET } from '../parts/opening.ts';

const CONCURRENCY = 16;
/** The batch sizes of a typical merge and of a large one. */
const SMALL = 5;
const LARGE = 100;
const LOOP_IS = 'a bare `node:crypto` loop on one core, which parses nothing';
const BAO_IS = 'OpenBao transit, decrypt';
/** This reason applies to batches of 100 on one core. */
const BAO_REASON =
  'OpenBao needs one AES-GCM operation per item and uses every core. Colonnade needs two, because each value has its own key, and `node:crypto` takes 6 µs to set up each one. Run more crypto-kms processes to use more cores';
const BUNDLED_REASON = 'each batch waits for its synced audit record, and OpenBao writes none';
const LOOP_REASON =
  'the remaining time goes to strict parsing, checking each item, encrypting the response and writing the audit record';

/**
 * Decrypts secrets in both of the ways that a merger does: from their scope's bundle, and individually in crypto-kms,
 * as for a new bundle.
 */
export const open: Figure = {
  name: 'open',
  about: 'secrets decrypted per second, compared with a bare loop on one core and with OpenBao transit',
  async measure(options) {
    await using bench = await startBenchStack('sqlite');
    await using bao = await startOpenBao();
    const rows: Row[] = [];
    for (const size of [SMALL, LARGE]) {
      const ours = await prepareOpening(bench, size);
      const sealed = await bao.seal(
        Array.from({ length: size }, () => Buffer.from(SECRET).toString('base64')),
      );
      const found = await interleave(options.repeats, {
        bundled: () => itemsPerSecond(options, size, ours.openBundled),
        ours: () => itemsPerSecond(options, size, ours.open),
        bao: () => itemsPerSecond(options, size, () => bao.open(sealed)),
        bare: async () => ({ perSecond: bareLoop(options.trialMs) }),
      });
      rows.push(...rowsOf(size, found));
      await ours.bus[Symbol.asyncDispose]();
    }
    return rows;
  },
};

type Found = Record<'bundled' | 'ours' | 'bao' | 'bare', { perSecond: Spread }>;

function rowsOf(size: number, { bundled, ours, bao, bare }: Found): Row[] {
  const what = `open, batches of ${size}, ${CONCURRENCY} at once`;
  const row = { unit: 'items/s', better: 'higher', floor: bao.perSecond, floorIs: BAO_IS } as const;
  const goal = size === LARGE ? { called: 'level', atLeast: 0.9 } : { called: 'ahead', atLeast: 1 };
  const first = { ...row, ours: ours.perSecond };
  const loop = { ...first, what: `${what}, without a bundle`, floor: bare.perSecond, floorIs: LOOP_IS };
  return [
    against({ ...row, what: `${what}, and OpenBao`, ours: bundled.perSecond, reason: BUNDLED_REASON }, goal),
    against({ ...first, what: `${what}, without a bundle, and OpenBao`, reason: BAO_REASON }, goal),
    size === LARGE ? against({ ...loop, reason: LOOP_REASON }, { atLeast: 0.7 }) : loop,
  ];
}

async function itemsPerSecond({ trialMs }: BenchOptions, size: number, work: () => Promise<unknown>) {
  const { perSecond } = await drive({ concurrency: CONCURRENCY, ms: trialMs }, work);
  return { perSecond: perSecond * size };
}

function bareLoop(ms: number): number {
  const kek = kekOf(randomBytes(32).toString('base64'));
  const envelopes = Array.from({ length: 100 }, (_, i) =>
    makeEnvelope(kek, `minion:${BENCH_MINION}:secret_${i}`, SECRET),
  );
  return loop(ms, () => void envelopes.map((one) => openEnvelope(kek, one)), envelopes.length);
}
