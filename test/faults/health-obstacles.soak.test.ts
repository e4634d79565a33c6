import { testSustainedFaults } from './sustained-faults.ts';

testSustainedFaults([
  { kind: 'obstruct', target: 'policies' },
  { kind: 'obstruct', target: 'audit-receiver' },
  { kind: 'lock', target: 'estate/estate.sqlite' },
  { kind: 'cut', target: 'pillar-api-nats' },
]);
