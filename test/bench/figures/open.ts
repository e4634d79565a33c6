import { randomBytes } from 'node:crypto';
import { startOpenBao } from '@colonnade/test-support/openbao';
import { decryptEnvelope, encryptEnvelope, parseKek } from '../baseline/envelope.ts';
import { type BenchFigure, type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveTrials, measureSyncRate, runLoad, type Spread } from '../measure.ts';
import { BENCH_MINION, startBenchStack } from '../support/bench-stack.ts';
import { prepareDecryption, SECRET } from '../support/decryption.ts';

const CONCURRENCY = 16;
/** The batch sizes of a typical merge and of a large one. */
const SMALL = 5;
const LARGE = 100;
const LOOP_LABEL = 'a bare `node:crypto` loop on one core, which parses nothing';
const BAO_LABEL = 'OpenBao transit, decrypt';

/**
 * Decrypts secrets in both of the ways that a merger does: from their scope's bundle, and individually in crypto-kms,
 * as for a new bundle.
 */
export const openFigure: BenchFigure = {
  name: 'open',
  about: 'secrets decrypted per second, compared with a bare loop on one core and with OpenBao transit',
  async measure(options) {
    await using bench = await startBenchStack('sqlite');
    await using bao = await startOpenBao();
    const rows: BenchRow[] = [];
    for (const size of [SMALL, LARGE]) {
      const ours = await prepareDecryption(bench, size);
      const sealed = await bao.encrypt(
        Array.from({ length: size }, () => Buffer.from(SECRET).toString('base64')),
      );
      const results = await interleaveTrials(options.repeats, {
        bundled: () => measureItemRate(options, size, ours.openBundled),
        ours: () => measureItemRate(options, size, ours.open),
        bao: () => measureItemRate(options, size, () => bao.decrypt(sealed)),
        bare: async () => ({ perSecond: measureBareDecryption(options.trialMs) }),
      });
      rows.push(...buildRows(size, results));
      await ours.bus[Symbol.asyncDispose]();
    }
    return rows;
  },
};

type Results = Record<'bundled' | 'ours' | 'bao' | 'bare', { perSecond: Spread }>;

function buildRows(size: number, { bundled, ours, bao, bare }: Results): BenchRow[] {
  const what = `open, batches of ${size}, ${CONCURRENCY} at once`;
  const row = { unit: 'items/s', better: 'higher', floor: bao.perSecond, floorIs: BAO_LABEL } as const;
  const goal = size === LARGE ? { label: 'level', atLeast: 0.9 } : { label: 'ahead', atLeast: 1 };
  const unbundledRow = { ...row, ours: ours.perSecond };
  const loopRow = {
    ...unbundledRow,
    what: `${what}, without a bundle`,
    floor: bare.perSecond,
    floorIs: LOOP_LABEL,
  };
  return [
    withRatioGoal({ ...row, what: `${what}, and OpenBao`, ours: bundled.perSecond }, goal),
    withRatioGoal({ ...unbundledRow, what: `${what}, without a bundle, and OpenBao` }, goal),
    size === LARGE ? withRatioGoal(loopRow, { atLeast: 0.7 }) : loopRow,
  ];
}

async function measureItemRate({ trialMs }: BenchOptions, size: number, work: () => Promise<unknown>) {
  const { perSecond } = await runLoad({ concurrency: CONCURRENCY, ms: trialMs }, work);
  return { perSecond: perSecond * size };
}

function measureBareDecryption(ms: number): number {
  const kek = parseKek(randomBytes(32).toString('base64'));
  const envelopes = Array.from({ length: 100 }, (_, i) =>
    encryptEnvelope(kek, `minion:${BENCH_MINION}:secret_${i}`, SECRET),
  );
  return measureSyncRate(
    ms,
    () => void envelopes.map((envelope) => decryptEnvelope(kek, envelope)),
    envelopes.length,
  );
}
