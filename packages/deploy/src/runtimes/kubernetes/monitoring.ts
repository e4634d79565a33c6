import { readFileSync } from 'node:fs';
import path from 'node:path';
import { PACKAGE_ROOT } from '@colonnade/service-kit/programs';
import { parse } from 'yaml';
import { type Manifest, manifest } from './manifest.ts';

/** The alert rules for Prometheus Operator. The single-file CLI does not have them. */
export function prometheusRule(): Manifest {
  const spec = parse(readFileSync(path.join(PACKAGE_ROOT, 'infra/monitoring/alerts.yaml'), 'utf8'));
  return manifest('monitoring.coreos.com/v1', 'PrometheusRule', 'colonnade', { spec });
}
