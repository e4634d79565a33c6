import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BusSnapshot } from '@colonnade/bus';
import { classifyMasterReportReception } from './report-reception.ts';

test('reports get through only with a merger that can use Redis', () => {
  const services = [{ name: 'crypto-kms' }, { name: 'pillar-merger' }];
  const survey = (change = {}) =>
    ({ services, vitals: [{ service: 'pillar-merger' }], ...change }) as unknown as BusSnapshot;
  assert.equal(classifyMasterReportReception(survey()), 'yes');
  for (const vitals of [[], [{ service: 'pillar-merger', bridge_fault: 'refused' }]])
    assert.equal(classifyMasterReportReception(survey({ vitals })), 'no');
});
