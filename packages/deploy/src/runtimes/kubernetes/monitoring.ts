import { readFileSync } from 'node:fs';
import path from 'node:path';
import { PACKAGE_ROOT } from '@colonnade/service-kit/programs';
import { parse } from 'yaml';
import { buildManifest, type KubernetesManifest } from './manifest.ts';

/** The alert rules for Prometheus Operator. The single-file CLI does not have them. */
export function buildPrometheusRule(): KubernetesManifest {
  const spec = parse(readFileSync(path.join(PACKAGE_ROOT, 'infra/monitoring/alerts.yaml'), 'utf8'));
  return buildManifest('monitoring.coreos.com/v1', 'PrometheusRule', 'colonnade', { spec });
}
