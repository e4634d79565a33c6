import { writeFileSync } from 'node:fs';
import { renderProductionNatsConfig } from '../packages/bus/src/index.ts';

/** Regenerates infra/nats/colonnade.conf from the contracts. */
writeFileSync(new URL('../infra/nats/colonnade.conf', import.meta.url), renderProductionNatsConfig());
