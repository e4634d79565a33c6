import { type BenchFigure, type BenchRow, tryMeasure } from '../figure.ts';
import { measureDeliveryScaling } from '../scale/delivery.ts';
import { measureBusyHooks, measureWaitingHooks } from '../scale/event-hooks.ts';
import {
  measureKmsScaling,
  measureMergeScaling,
  measureReadScaling,
  measureWriteScaling,
} from '../scale/requests.ts';
import { auditFileFigure } from './audit-file.ts';

const MEASUREMENTS: Readonly<Record<string, BenchFigure['measure']>> = {
  merges: measureMergeScaling,
  'API reads': measureReadScaling,
  'API writes': measureWriteScaling,
  'crypto-kms': measureKmsScaling,
  'event delivery': measureDeliveryScaling,
  'event hooks': measureBusyHooks,
  'event hooks that wait': measureWaitingHooks,
  'one audit-sink': auditFileFigure.measure,
};

/** Shows that work divides among instances. It says nothing about how fast a larger machine is. */
export const scaleFigure: BenchFigure = {
  name: 'scale',
  about: '1, 2 and 4 instances of a service, each limited to a tenth of a core; needs root',
  async measure(options) {
    const rows: BenchRow[] = [];
    for (const [name, measure] of Object.entries(MEASUREMENTS))
      rows.push(...(await tryMeasure(name, options, () => measure(options))));
    return rows;
  },
};
