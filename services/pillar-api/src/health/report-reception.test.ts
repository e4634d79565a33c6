import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BusSnapshot } from '@colonnade/bus';
import { classifyMasterReportReception } from './report-reception.ts';

test('reports get through only with a current merger that can use Redis', () => {
  const service = (name: string, abilities = ['reports']) => ({ name, description: name, abilities });
  const services = [service('crypto-kms'), service('pillar-merger')];
  const survey = (change = {}) =>
    ({ services, vitals: [{ service: 'pillar-merger' }], ...change }) as unknown as BusSnapshot;
  assert.equal(classifyMasterReportReception(survey(), { kind: 'absent' }), 'yes');
  for (const vitals of [[], [{ service: 'pillar-merger', bridge_fault: 'refused' }]])
    assert.equal(classifyMasterReportReception(survey({ vitals }), undefined), 'no');
  for (const name of ['pillar-merger', 'pillar-api'])
    assert.equal(
      classifyMasterReportReception(
        survey({ services: [...services, service(name, ['outcomes'])] }),
        undefined,
      ),
      'older',
    );
});
