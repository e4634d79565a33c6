import { randomUUID } from 'node:crypto';
import { auditSubject, startCall } from '@colonnade/contracts';
import { startApp } from '@colonnade/test-support/audit/app';
import { startRealBus } from '@colonnade/test-support/real-bus';
import type { BenchFigure } from '../figure.ts';
import { interleaveTrials, runLoad } from '../measure.ts';

/** `RequestReceived` and `ResponseComplete`. */
const STAGES = 2;
const RECORD_BYTES = 700;

/** Measures the latency that the audit middleware adds when a request waits for its records. */
export const auditHttpFigure: BenchFigure = {
  name: 'audit-http',
  about: 'how long a request waits for its audit records in blocking-strict, compared with bare publishes',
  async measure({ repeats, trialMs }) {
    await using bus = await startRealBus({ maxAuditBytes: 2 ** 30, maxFileBytes: 2 ** 32 });
    const publisher = await bus.connectAs('pillar-api');
    const start = (mode: 'batch' | 'blocking-strict') =>
      startApp({
        bus: publisher,
        mode,
        addRoutes: (app) => app.get('/thing', async () => ({ ok: true })),
      });
    await using strict = await start('blocking-strict');
    await using batch = await start('batch');
    const createRequester = (url: string) => async () => {
      const response = await fetch(`${url}/thing`);
      if (!response.ok) throw new Error(`the request returned status ${response.status}`);
      await response.arrayBuffer();
    };
    const payload = Buffer.alloc(RECORD_BYTES, 'x');
    const publish = () =>
      publisher.publishDurable(
        { subject: auditSubject('pillar-api'), msgId: randomUUID(), payload },
        startCall(5000),
      );
    const load = { concurrency: 1, ms: trialMs };
    const results = await interleaveTrials(repeats, {
      strict: () => runLoad(load, createRequester(strict.url)),
      batch: () => runLoad(load, createRequester(batch.url)),
      bare: () => runLoad(load, publish),
    });
    const computeOverhead = (key: 'min' | 'median' | 'max') =>
      results.strict.p50Ms[key] - results.batch.p50Ms.median;
    const ours = {
      min: computeOverhead('min'),
      median: computeOverhead('median'),
      max: computeOverhead('max'),
      runs: repeats,
    };
    const computeBaseline = (key: 'min' | 'median' | 'max') => STAGES * results.bare.p50Ms[key];
    const floor = {
      min: computeBaseline('min'),
      median: computeBaseline('median'),
      max: computeBaseline('max'),
      runs: repeats,
    };
    return [
      {
        what: 'audit middleware, blocking-strict: a request waits longer by',
        unit: 'ms',
        better: 'lower',
        ours,
        floor,
        floorIs: 'two bare publishes, one for each stage',
        note: `p50 of the request ${results.strict.p50Ms.median.toFixed(2)} ms; in batch mode ${results.batch.p50Ms.median.toFixed(2)} ms`,
      },
    ];
  },
};
