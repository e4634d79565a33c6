import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BusSurvey } from '@colonnade/bus/health-checks';
import { classifyReportReception } from './report-reception.ts';

test('reports get through only with a current merger that can use Redis', () => {
  const service = (name: string, abilities = ['reports']) => ({ name, description: name, abilities });
  const services = [service('crypto-kms'), service('pillar-merger')];
  const survey = (change = {}) =>
    ({ services, vitals: [{ service: 'pillar-merger' }], ...change }) as unknown as BusSurvey;
  assert.equal(classifyReportReception(survey(), { kind: 'absent' }), 'yes');
  assert.equal(classifyReportReception(survey(), { kind: 'nats' }), 'no');
  for (const vitals of [[], [{ service: 'pillar-merger', bridge_fault: 'refused' }]])
    assert.equal(classifyReportReception(survey({ vitals }), undefined), 'no');
  for (const name of ['pillar-merger', 'pillar-api'])
    assert.equal(
      classifyReportReception(survey({ services: [...services, service(name, ['outcomes'])] }), undefined),
      'older',
    );
});
